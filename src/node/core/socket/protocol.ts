/**
 * Every operation on the socket between core and server, with the schemas of its body and its result
 * (channel.ts). No operation signs bytes that the server chose, except `handshake`, and none returns a key.
 */

import {
  binary,
  candidate,
  helloReply,
  id,
  memory,
  NODES_MAX,
  place,
  point,
  proof,
  signedStatement,
  votes,
  withdrawals,
} from '#protocol/api';
import type { EventKind } from '#protocol/member';
import { CHANGES_MAX, credentials, peerOperations, summary } from '#protocol/peers';
import { OBSTACLES } from '#protocol/resync';
import * as v from '#protocol/schema';
import { BUNDLE_BYTES_MAX } from '#protocol/trust';
import { certificateRequest, snapshotOperations } from '../fleet-snapshots/api.ts';
import type { MemberHealth, NoticeMessage } from '../ports.ts';
import type { Write } from '../store/tables.ts';
import { repairs } from '../tasks/repair-progress.ts';

/** Raise it when an operation changes. A core refuses a server of another version. */
export const SOCKET_VERSION = 4;
/** The environment variable that names the descriptor of the socket, for a server that its core started. */
export const SOCKET_VARIABLE = 'HOLDFAST_CORE_FD';
/** The longest line that the core reads. It holds `ROWS_MAX` records of the largest size. */
export const CORE_LINE_BYTES_MAX = 4 * 1024 * 1024;
/** The longest line that the server reads: one page of the change feed. */
export const SERVER_LINE_BYTES_MAX = 40 * 1024 * 1024;
/** Records in one result. */
export const ROWS_MAX = 16;
/** Names, due times or notices in one result. */
export const SMALL_ROWS_MAX = 1000;

const operation = <Body extends v.Schema, Result extends v.Schema>(request: Body, reply: Result) => ({
  request,
  reply,
});
const list = <T>(item: v.Schema<T>, max: number): v.Schema<readonly T[]> =>
  v.pipe(v.array(item), v.maxLength(max));

/** JSON has no `undefined`, so it travels as null. */
function maybe<T>(schema: v.Schema<T>): v.Schema<T | undefined> {
  const absent = v.codec(
    v.custom<null>((value) => value === null),
    v.transform(() => undefined),
    () => null,
  );
  return v.oneOf([absent, schema], (value) => (value === undefined ? absent : schema));
}

function orNull<T>(schema: v.Schema<T>): v.Schema<T | null> {
  return v.codec(
    maybe(schema),
    v.transform((value: T | undefined) => value ?? null),
    (value) => value ?? undefined,
  );
}

function map<K, V>(key: v.Schema<K>, value: v.Schema<V>, max: number): v.Schema<ReadonlyMap<K, V>> {
  type Pairs = readonly { key: K; value: V }[];
  return v.codec(
    list(v.strictObject({ key, value }), max) as v.Schema<Pairs>,
    v.transform((pairs: Pairs): ReadonlyMap<K, V> => new Map(pairs.map((pair) => [pair.key, pair.value]))),
    (entries) => [...entries].map(([key, value]) => ({ key, value })),
  );
}

const nothing = v.codec(
  v.custom<null>((value) => value === null),
  v.transform((): void => undefined),
  () => null,
);
const count = v.int(0);
const flag = v.boolean();
const word = v.text(255);
const tenant = v.text(64);
const u64 = v.codec(
  v.pipe(v.string(), v.regex(/^\d{1,20}$/)),
  v.transform((digits: string) => BigInt(digits)),
  String,
);
const exactly = (bytes: number) =>
  v.pipe(
    binary(bytes),
    v.check((read) => read.length === bytes, `expected ${bytes} bytes`),
  );
/** A sealed value. The seal authenticates its bytes, so the fast and lenient decoder of Node will do. */
const sealed: v.Schema<Uint8Array> = v.codec(
  v.string(),
  v.transform((text: string): Uint8Array => Buffer.from(text, 'base64url')),
  (bytes) => bytes.toBase64({ alphabet: 'base64url', omitPadding: true }),
);

const bundle = v.text(BUNDLE_BYTES_MAX);
const served = v.strictObject({ text: bundle, digest: id, freshUntilMs: v.number() });

const memberHealth: v.Schema<MemberHealth> = v.strictObject({
  membership: v.picklist(['voting', 'starting', 'quarantined', 'replaced']),
  sequence: u64,
  startLostMs: v.exactOptional(v.number()),
  lostShares: v.exactOptional(count),
  lostKeys: v.exactOptional(count),
  lostRecords: v.exactOptional(count),
  forked: v.exactOptional(v.list(id, 1, NODES_MAX)),
  resync: v.exactOptional(map(id, v.picklist(OBSTACLES), NODES_MAX)),
  repairs: v.exactOptional(repairs),
  hasRoom: flag,
  fillPercent: v.exactOptional(count),
  measurement: id,
  peerMeasurements: map(id, id, NODES_MAX),
  waiting: count,
  happened: map(word as v.Schema<EventKind>, count, 64),
  store: flag,
  isFull: flag,
  slots: count,
  accounts: v.exactOptional(map(tenant, count, SMALL_ROWS_MAX)),
  due: count,
});

const health = v.strictObject({
  member: memberHealth,
  token: v.strictObject({
    state: v.picklist(['up', 'away', 'dead']),
    failing: v.optional(v.strictObject({ call: word, returned: word })),
    isDiskFull: flag,
    pinNotStored: v.optional(v.string()),
    calls: count,
    waiting: count,
    spentMs: v.number(),
  }),
  accountServices: list(
    v.strictObject({ issuer: word, trouble: v.optional(v.string()), fetchedMs: v.optional(v.number()) }),
    1024,
  ),
  notices: map(tenant, v.strictObject({ waiting: count, lost: count }), 64),
  droppedLogLines: count,
});

const headers = v.record(word, v.text(16_384));
const noticeMessage: v.Schema<NoticeMessage> = v.strictObject({
  headers,
  body: v.string(),
  numbers: list(count, SMALL_ROWS_MAX),
});

const coreWait = v.strictObject({ for: v.picklist(['token', 'custodians']), why: v.text(512) });
export type CoreWait = v.Output<typeof coreWait>;

/** What the server asks of the core. */
export const coreOperations = {
  /** Returns what the core waits for before it can open its token. */
  waits: operation(nothing, maybe(coreWait)),
  /**
   * The server calls this once it has the store, before all the operations below. The first such call makes
   * the core open the token.
   */
  open: operation(
    v.strictObject({ version: count, heal: flag }),
    v.strictObject({
      self: id,
      tlsKey: point,
      slots: count,
      quarantined: flag,
      /**
       * Whether the token is a successor that has counted nothing yet. Its empty store then heals without
       * --heal.
       */
      takesOver: v.optional(flag),
      served: v.optional(served),
    }),
  ),
  start: operation(v.strictObject({ isHealing: flag }), nothing),
  healed: operation(nothing, nothing),
  health: operation(nothing, health),
  /** Says whose access token this is. It grants nothing: `ask` and `events` check the access token again. */
  login: operation(credentials, v.strictObject({ place, clientKeyId: id })),

  ask: peerOperations.ask,
  cancel: peerOperations.cancel,
  events: peerOperations.events,
  learn: operation(proof, flag),
  lacking: operation(map(id, summary, CHANGES_MAX), list(id, CHANGES_MAX)),
  proof: operation(id, maybe(proof)),
  changes: peerOperations.changes,
  inventory: peerOperations.inventory,
  counters: peerOperations.counters,
  sequences: operation(nothing, map(id, u64, 2 * NODES_MAX)),
  cursor: operation(id, count),
  keepCursor: operation(v.strictObject({ peer: id, cursor: count }), nothing),

  ...snapshotOperations,
  restored: operation(nothing, maybe(signedStatement)),
  imported: operation(nothing, maybe(signedStatement)),

  /** The result is the served bundle if the offer replaced it. */
  offerBundle: operation(bundle, maybe(served)),
  signEntry: operation(candidate, signedStatement),
  live: operation(exactly(32), signedStatement),
  /** This member's `node/spare`, from its succession file. */
  spare: operation(nothing, maybe(signedStatement)),
  /** Each side gives all certificates of withdrawn spares that it knows. */
  withdrawals: operation(withdrawals, withdrawals),
  voteWithdrawal: operation(signedStatement, signedStatement),

  /**
   * Returns a new TLS certificate for peers, in PEM. A successor's is followed by the certificates of its
   * succession chain.
   */
  certificate: operation(nothing, v.string()),
  handshake: operation(binary(256), exactly(64)),
  certificateRequest,

  notices: operation(v.strictObject({ tenant, limit: v.int(0, 100) }), maybe(noticeMessage)),
  removeNotices: operation(v.strictObject({ tenant, numbers: list(count, 100), isLost: flag }), nothing),
  support: operation(
    v.strictObject({ headers, body: v.text(4096) }),
    v.strictObject({ status: count, text: v.string() }),
  ),
} as const;

const record = { proof: sealed, own: sealed, guesses: v.exactOptional(orNull(sealed)) };
const slotRow = { name: sealed, ...record, changed: count, due: orNull(sealed) };
const member = { node: exactly(32), sequence: exactly(8) };
const position = { place: count, number: count };
const write: v.Schema<Write> = v.variant('kind', [
  v.strictObject({ kind: v.literal('slot'), ...slotRow }),
  v.strictObject({ kind: v.literal('saw'), ...member, signed: sealed }),
  v.strictObject({ kind: v.literal('cursor'), node: member.node, cursor: count }),
  v.strictObject({ kind: v.literal('bundle'), bundle }),
  v.strictObject({ kind: v.literal('mark'), mark: sealed }),
  v.strictObject({ kind: v.literal('notice'), queue: sealed, ...position, notice: orNull(sealed) }),
]);
const limit = v.int(1, SMALL_ROWS_MAX);
const helloAnswer = v.oneOf([signedStatement, helloReply], (reply) =>
  'memory' in reply ? helloReply : signedStatement,
);

/** What the core asks of the server: sealed rows (store/tables.ts), and calls to peers (ports.ts). */
export const serverOperations = {
  slots: operation(list(sealed, ROWS_MAX), list(maybe(v.object(record)), ROWS_MAX)),
  latest: operation(nothing, count),
  changes: operation(
    v.strictObject({ after: count, limit }),
    list(v.object({ name: sealed, changed: count }), SMALL_ROWS_MAX),
  ),
  names: operation(v.strictObject({ after: sealed, limit }), list(sealed, SMALL_ROWS_MAX)),
  /** Returns the next page of due slots. If the body is true, the listing starts again from the beginning. */
  due: operation(flag, list(v.object({ name: sealed, due: orNull(sealed) }), SMALL_ROWS_MAX)),
  members: operation(
    nothing,
    list(v.object({ ...member, signed: orNull(sealed), cursor: count }), 2 * NODES_MAX),
  ),
  rings: operation(
    nothing,
    list(v.object({ queue: sealed, latest: count, waiting: orNull(count) }), SMALL_ROWS_MAX),
  ),
  notices: operation(
    v.strictObject({ queue: sealed, after: count, limit }),
    list(v.object({ ...position, notice: sealed }), SMALL_ROWS_MAX),
  ),
  bundle: operation(nothing, maybe(bundle)),
  mark: operation(nothing, maybe(sealed)),
  count: operation(nothing, count),
  write: operation(list(write, SMALL_ROWS_MAX), nothing),

  greet: operation(
    v.strictObject({ hello: signedStatement, memory }),
    list(v.strictObject({ node: id, signed: helloAnswer }), NODES_MAX),
  ),
  pull: operation(id, v.int(0, NODES_MAX)),
  push: operation(id, nothing),
  peerCounters: operation(
    v.strictObject({ peer: id, ...peerOperations.counters.request.entries }),
    peerOperations.counters.reply,
  ),
  seekLock: operation(place, maybe(votes)),

  /** Asks the server to finish its requests and to end. */
  stop: operation(nothing, nothing),
} as const;

export type CoreOperations = typeof coreOperations;
export type ServerOperations = typeof serverOperations;
