/**
 * The core's access to the currently connected server: its database rows and its peers. The server can change
 * while the core runs.
 */
import { HoldfastError } from '#protocol/base';
import type { ServerPort } from '../ports.ts';
import type { Rows } from '../store/tables.ts';
import type { Call } from './channel.ts';
import { ROWS_MAX, type ServerOperations, SMALL_ROWS_MAX } from './protocol.ts';

export const NO_SERVER = new HoldfastError('store-unavailable', 'the core of this node has no server');

export interface ServerLink {
  /** Calls the server that opened the core last. Undefined while there is none. */
  call: Call<ServerOperations> | undefined;
  readonly rows: Rows;
  readonly peers: ServerPort;
}

export function serverLink(): ServerLink {
  const call: Call<ServerOperations> = (op, body) => link.call?.(op, body) ?? Promise.reject(NO_SERVER);
  const link: ServerLink = {
    call: undefined,
    rows: rowsOver(call),
    peers: {
      greet: (hello, memory) => call('greet', { hello, memory }),
      pull: (slot) => call('pull', slot),
      push: (slot) => call('push', slot),
      counters: (peer, hello, page) => call('peerCounters', { peer, hello, page }),
      seekLock: (place) => call('seekLock', place),
    },
  };
  return link;
}

/** Reads long listings in pages, so that the core never has to accept a long line. */
function rowsOver(call: Call<ServerOperations>): Rows {
  async function* due() {
    for (let isFirst = true, isFull = true; isFull; isFirst = false) {
      const page = await call('due', isFirst);
      isFull = page.length === SMALL_ROWS_MAX;
      yield* page;
    }
  }
  return {
    // Constants, because the server knows the real values and checks them before it calls the core
    // (core-socket/core-client.ts).
    isCurrent: true,
    isFull: false,
    slots: async (names) => {
      const starts = Array.from({ length: Math.ceil(names.length / ROWS_MAX) }, (_, i) => i * ROWS_MAX);
      return (await Promise.all(starts.map((at) => call('slots', names.slice(at, at + ROWS_MAX))))).flat();
    },
    changes: async (after, limit) => (await call('changes', { after, limit })).slice(0, limit),
    due: async () => due(),
    latest: () => call('latest', undefined),
    names: (after, limit) => call('names', { after, limit }),
    members: () => call('members', undefined),
    rings: () => call('rings', undefined),
    notices: (queue, after, limit) => call('notices', { queue, after, limit }),
    bundle: () => call('bundle', undefined),
    mark: () => call('mark', undefined),
    count: () => call('count', undefined),
    write: (writes) => call('write', writes),
    close: async () => undefined,
  };
}
