/** The real cores of a fleet, each in its own process, with the test in place of all their servers. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { vi } from 'vitest';
import { SOCKET_VERSION } from '../../../../src/node/core/socket/protocol.ts';
import type { SealedRecord, Tables } from '../../../../src/node/core/store/tables.ts';
import { type CoreChannel, coreChannel } from '../../../../src/node/server/core-socket/connect.ts';
import { sqliteTables } from '../../../../src/node/server/store/sqlite.ts';
import { logFile, pidOf, start, stop } from '../../../../src/operator/dev/fleet/processes.ts';
import { type Member, requireLayout } from '../../../../src/operator/local/layout.ts';
import { toHex } from '../../../../src/protocol/base/bytes.ts';
import { decodeMessage } from '../../../../src/protocol/statements/message.ts';
import type { Signed } from '../../../../src/protocol/statements/signed.ts';
import type { TestFleet } from '../../../e2e/fleet.ts';

const ignore = () => undefined;

export class HostileServer {
  readonly #member: Member;
  readonly #path: string;
  readonly #tables: Tables;
  readonly #all: readonly HostileServer[];
  /** The rows as they were before the attack. */
  readonly #firstRows = new Map<string, SealedRecord | undefined>();
  #channel: CoreChannel | undefined;
  socket!: Socket;
  /** Every line that the core sent, and that it was sent. */
  received = '';
  sent = '';
  rows: 'honest' | 'rolled back' | 'withheld' = 'honest';
  /** Changes each line on its way to the core. */
  alter = (line: string): string | Uint8Array => line;

  private constructor(member: Member, path: string, tables: Tables, all: readonly HostileServer[]) {
    [this.#member, this.#path, this.#tables, this.#all] = [member, path, tables, all];
  }

  /** Stops the fleet's nodes, and starts only their cores. Resolves when these vote. */
  static async takeOver(fleet: TestFleet): Promise<readonly HostileServer[]> {
    const all: HostileServer[] = [];
    for (const node of requireLayout(fleet.folder).nodes) {
      await stop(node);
      const core = { socket: join(node.folder, 'core.sock'), dataDir: join(node.folder, 'core') };
      writeFileSync(node.config, JSON.stringify({ ...fleet.config(node.name), core }));
      start({ ...node, command: ['node', 'core', '--config', node.config] });
      all.push(new HostileServer(node, core.socket, await sqliteTables(join(node.folder, 'data')), all));
    }
    await Promise.all(all.map((server) => server.restart()));
    for (const server of all)
      await vi.waitUntil(
        async () => (await server.call('health', undefined)).member.membership === 'voting',
        120_000,
      );
    return all;
  }

  readonly call: CoreChannel['call'] = (op, body) => this.#channel!.call(op, body);

  get pid(): number | undefined {
    return pidOf(this.#member);
  }

  get log(): string {
    return readFileSync(logFile(this.#member), 'utf8');
  }

  /** Connects as a new server. */
  async restart(): Promise<void> {
    await vi.waitFor(async () => {
      this.#channel?.close();
      this.socket = connect(this.#path);
      await once(this.socket, 'connect');
      this.#channel = this.#channelOver(this.socket);
      await this.call('open', { version: SOCKET_VERSION, heal: false });
    }, 120_000);
    await this.call('start', { isHealing: false });
  }

  async close(): Promise<void> {
    this.#channel?.close();
    await this.#tables.close();
  }

  #channelOver(socket: Socket): CoreChannel {
    const write = socket.write.bind(socket);
    socket.write = (line: string) => {
      this.sent += line;
      return write(this.alter(line));
    };
    socket.on('data', (chunk) => {
      this.received += chunk;
    });
    const tables = new Proxy(this.#tables, {
      get: (real, name: keyof Tables) => {
        const value = name === 'slots' ? this.#slots : real[name];
        return typeof value === 'function' ? value.bind(real) : value;
      },
    });
    const peers = {
      greet: (hello: Signed, memory: readonly Signed[]) => this.#greet(hello, memory),
      // It claims that all others were asked, and that none of them knows anything.
      pull: async () => this.#all.length - 1,
      push: async () => undefined,
      counters: async () => ({ obstacle: 'unreachable' as const }),
      seekLock: async () => undefined,
    };
    const served = { tables: () => tables, peers: () => peers, onNotice: ignore, onStop: ignore };
    return coreChannel(socket, served, { error: ignore });
  }

  readonly #slots: Tables['slots'] = async (names) =>
    (await this.#tables.slots(names)).map((row, i) => {
      const name = toHex(names[i]!);
      if (!this.#firstRows.has(name)) this.#firstRows.set(name, row);
      return { honest: row, 'rolled back': this.#firstRows.get(name), withheld: undefined }[this.rows];
    });

  async #greet(hello: Signed, memory: readonly Signed[]) {
    const others = this.#all.filter((server) => server !== this);
    const replies = await Promise.allSettled(
      others.map(async (server) => server.call('ask', { op: 'hello', hello, memory })),
    );
    return replies.flatMap((reply) =>
      reply.status === 'fulfilled' && 'bytes' in reply.value
        ? [{ node: decodeMessage('node/hello-answer', reply.value.bytes).signer, signed: reply.value }]
        : [],
    );
  }
}
