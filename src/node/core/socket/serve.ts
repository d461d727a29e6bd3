/**
 * The core's side of the socket: everything that a server can make the core do. The channel has parsed each
 * body. A caller exists only if the core itself has checked the access token, and the member checks the rest.
 */

import type { Duplex } from 'node:stream';
import { stackOf } from '#platform/output';
import { oneAtATime } from '#platform/system';
import { fail } from '#protocol/base';
import type { Fleet } from '#protocol/fleet';
import type { Core } from '../core.ts';
import type { Publication } from '../fleet/publication.ts';
import type { KnownWithdrawals } from '../fleet/withdrawals.ts';
import type { snapshotOperations } from '../fleet-snapshots/api.ts';
import type { Log } from '../log.ts';
import type { AccessTokenVerifier } from '../login/access-token.ts';
import { authenticateCaller, authenticateRequest } from '../login/request-codec.ts';
import type { NoticesPort } from '../ports.ts';
import { Channel, type Handlers, type Result } from './channel.ts';
import {
  CORE_LINE_BYTES_MAX,
  type CoreOperations,
  coreOperations,
  SOCKET_VERSION,
  serverOperations,
} from './protocol.ts';
import { NO_SERVER, type ServerLink } from './server-link.ts';

/** A core whose token is open, and which has read the server's store. */
export interface OpenCore
  extends Pick<Handlers<CoreOperations>, 'certificate' | 'certificateRequest' | 'handshake' | 'support'> {
  readonly fleet: Fleet;
  readonly core: Core;
  readonly accessTokens: AccessTokenVerifier;
  readonly publication: Pick<Publication, 'served' | 'offer' | 'signEntry' | 'live'>;
  readonly notices: NoticesPort;
  readonly spare?: () => Result<CoreOperations, 'spare'>;
  readonly withdrawals?: KnownWithdrawals['learn'];
  describe(): Omit<Result<CoreOperations, 'open'>, 'served'>;
  health(): Omit<Result<CoreOperations, 'health'>, 'member'>;
}

export interface Serving {
  readonly link: ServerLink;
  /** Called once for each server, when its rows can be read through `link`. */
  readonly open: (heal: boolean) => Promise<OpenCore>;
  readonly waits?: () => Result<CoreOperations, 'waits'>;
  readonly log: Pick<Log, 'warn' | 'error'>;
}

export interface Session {
  /** Whether the server's call of `start` has succeeded. */
  readonly hasStarted: boolean;
  /** Resolves when the connection has ended, and the core is ready for another server. */
  readonly ended: Promise<void>;
  /** Asks the server to finish its requests and to end. */
  stop(): void;
  close(): void;
}

/** Serves one server. Only one session may run at a time. */
export function serve(stream: Duplex, { link, open, waits = () => undefined, log }: Serving): Session {
  let opening: Promise<OpenCore> | undefined;
  let opened: OpenCore | undefined;
  let hasStarted = false;
  const current = () => opened ?? fail('not-allowed', 'the first call must be "open"');
  const channel = new Channel(stream, {
    ours: coreOperations,
    theirs: serverOperations,
    lineBytesMax: CORE_LINE_BYTES_MAX,
    gone: NO_SERVER,
    onBug: (error) => log.error({ bug: stackOf(error) }, 'an error of this program'),
    handlers: {
      ...handlersOf(current),
      waits,
      open: async ({ version, heal }) => {
        if (version !== SOCKET_VERSION)
          fail('configuration', 'core and server are of releases that do not fit: restart the older one');
        if (opening !== undefined) fail('not-allowed', 'the core is open already');
        link.call = channel.call;
        opening = open(heal);
        opened = await opening;
        return { ...opened.describe(), served: opened.publication.served };
      },
      start: async ({ isHealing }) => {
        await current().core.start(isHealing);
        hasStarted = true;
      },
    },
  });
  const ended = channel.closed.then(async (why) => {
    if (why !== undefined) log.warn({ why }, 'the server broke the protocol, and was cut off');
    link.call = undefined;
    await (await opening?.catch(() => undefined))?.core.stop();
  });
  return {
    get hasStarted() {
      return hasStarted;
    },
    ended,
    stop: () => void channel.call('stop', undefined).catch(() => undefined),
    close: () => channel.close(),
  };
}

function handlersOf(current: () => OpenCore): Omit<Handlers<CoreOperations>, 'waits' | 'open' | 'start'> {
  const member = () => current().core.member;
  // Run only one request of each kind at a time. A page has up to a thousand records, which the core holds in
  // memory.
  const feedTurn = oneAtATime();
  const inventoryTurn = oneAtATime();
  return {
    ...snapshotHandlers(() => current().core),
    restored: () => current().core.restored(),
    imported: () => current().core.imported(),
    healed: () => current().core.healed(),
    health: async () => ({ member: await current().core.health(), ...current().health() }),
    login: async ({ accessToken, method, clientKey }) => {
      const { place, clientKeyId } = await current().accessTokens.check(accessToken, method, clientKey);
      return { place, clientKeyId };
    },
    ask: async (body) =>
      member().ask(await authenticateRequest(body, current().fleet, current().accessTokens)),
    events: async (body) => member().events(await authenticateCaller(body, current().accessTokens)),
    cancel: ({ place, cancelled }) => member().cancel(place, cancelled),
    learn: (proof) => member().learn(proof),
    lacking: (summaries) => member().lacking(summaries),
    proof: (slot) => member().proofOf(slot),
    changes: async ({ after, limit, brief }) => {
      const { changes, ...rest } = await feedTurn(() => member().changes(after, limit, brief));
      return { changes: [...changes], ...rest };
    },
    inventory: async ({ after, limit }) => {
      const { holdings, ...rest } = await inventoryTurn(() => member().inventory(after, limit));
      return { holdings: [...holdings], ...rest };
    },
    counters: ({ hello, page }) => member().counters(hello, page),
    sequences: () => current().core.sequences(),
    cursor: (peer) => current().core.cursor(peer),
    keepCursor: ({ peer, cursor }) => current().core.keepCursor(peer, cursor),
    offerBundle: async (text) => {
      const { publication } = current();
      return (await publication.offer(text)) ? publication.served : undefined;
    },
    signEntry: (candidate) => current().publication.signEntry(candidate),
    live: (nonce) => current().publication.live(nonce),
    spare: async () => current().spare?.(),
    withdrawals: async (received) => current().withdrawals?.(received) ?? [],
    voteWithdrawal: (request) => current().core.voteWithdrawal(request),
    certificate: () => current().certificate(),
    certificateRequest: (request) => current().certificateRequest(request),
    handshake: (bytes) => current().handshake(bytes),
    notices: ({ tenant, limit }) => current().notices.next(tenant, limit),
    removeNotices: ({ tenant, numbers, isLost }) => current().notices.remove(tenant, numbers, isLost),
    support: (request) => current().support(request),
  };
}

export function snapshotHandlers(core: () => Core): Handlers<typeof snapshotOperations> {
  const empty = () => ({});
  return {
    beginSnapshot: ({ spares }) => core().snapshots.begin(spares),
    snapshotPage: ({ digest }) => core().snapshots.next(digest),
    readmission: async () => ({ entry: core().readmitted }),
    restoreState: () => core().restoreState(),
    beginRestore: ({ parts }) => core().importer.begin(parts).then(empty),
    restorePage: (page) => core().importer.add(page).then(empty),
    endRestore: () => core().importer.end().then(empty),
  };
}
