/**
 * The interface through which the rest of the program uses a node's HSM token: three public keys, signatures,
 * shares to open and evaluate, and counters. All details of PKCS#11 stay in this folder. Nothing here blocks,
 * because calls wait in a bounded queue for the threads of another process.
 *
 * Every call may fail with `overloaded`, `timeout` or `token-unavailable`, even while the HSM is unavailable.
 */

import { assert, type HoldfastError, type Id, type Secret } from '#protocol/base';
import type { Copy, CopyBinding, SealedShare } from '#protocol/registration';
import type { Counters } from '#protocol/votes';
import { CounterCache } from '../counters/cache.ts';
import type { Unlisted } from '../counters/census.ts';
import type { CounterState } from '../counters/counter-store.ts';
import type { CountersFolder } from '../counters/open-counters.ts';
import { slotMessage } from '../counters/slot-keys.ts';
import type { Claims } from './capabilities/claims.ts';
import { type KeySpec, NODE_KEYS } from './keys/roles.ts';
import { Pool } from './pool/pool.ts';
import type { FailingCall } from './pool/retry.ts';
import type { OpenCall, ShareSuite } from './shares/share.ts';

export interface TokenConfig {
  /** Path of the PKCS#11 module. */
  readonly module: string;
  /** The label of the token. */
  readonly label: string;
  /** The serial number of the token, if several have the label. */
  readonly serial?: string | undefined;
  readonly pin: Secret<string>;
  /** A name from src/hsm/pkcs11/profiles.ts. By default the HSM is recognised. */
  readonly profile?: string | undefined;
  /** `pReserved` of C_Initialize, for modules that need it. */
  readonly initString?: string | undefined;
  /** Number of threads that sign and evaluate, besides the one that writes counters. */
  readonly workers?: number;
  /** Keeps the counters in a folder, outside of the token. By default they are in the token. */
  readonly outside?: CountersFolder;
  readonly queueMax?: number;
  /** How long a caller waits. A PKCS#11 call that takes longer ends the module's process. */
  readonly deadlineMs?: number;
  /** The interval between health checks of the HSM. By default there are none. */
  readonly heartbeatMs?: number;
  /** Called when the state becomes `away`. */
  readonly onAway?: (cause: HoldfastError) => void;
  /**
   * While this returns false, the state becomes `dead` at once if the token becomes unavailable, or if its
   * counters change unexpectedly.
   */
  readonly mayReconnect?: () => boolean;
  /**
   * Returns the sealing suite that the token must still support after an outage. By default it must support
   * all that it had at first.
   */
  readonly sealingInUse?: () => string | undefined;
  /** Replaces `reloadAfter` of the profile. */
  readonly reloadAfter?: number;
}

export interface TokenDescription extends Claims {
  readonly model: string;
  readonly manufacturer: string;
  readonly serial: string;
  readonly profile: string;
  /** The sealing suites whose shares it opens. */
  readonly sealings: ShareSuite['sealings'];
}

export interface TokenCounters {
  /** @returns the counters in the token; `NEW_COUNTERS` for an unknown slot */
  read(slot: Id): Promise<Counters>;
  /**
   * Stores counters. After `timeout` or `token-unavailable` the token may have them or not.
   * @returns the commit sequence, when the token has it: u32 start | u32 commit, which counts from a random
   * number
   * @throws `alarm` if a counter would decrease, other than to `NEW_COUNTERS` in quarantine; `token-full`, `malformed`
   */
  commit(slot: Id, counters: Counters): Promise<bigint>;
  /** The last durable sequence. */
  readonly sequence: bigint;
  /** The sequence in the token when this process opened it, before the new start. */
  readonly foundSequence: bigint;
  /**
   * The sequence that the token held when the other members last vouched for it, or `foundSequence` if they have
   * done so since this start (`vouch`).
   */
  readonly vouchedSequence: bigint;
  vouch(): Promise<void>;
  /** True after `quarantine`, until `endQuarantine`, or until a fleet entry readmits this node. */
  readonly quarantined: boolean;
  quarantine(): Promise<void>;
  endQuarantine(): Promise<void>;
  /** Begins a census (counters/census.ts), in place of an earlier one of this name. */
  beginCensus(census: Id): Promise<void>;
  /** Reads slots, and notes in the census that they are listed. */
  list(census: Id, slots: readonly Id[]): Promise<readonly Counters[]>;
  /**
   * Does one step of the census's search for unlisted entries.
   * @returns undefined until the search is finished
   */
  unlisted(census: Id): Promise<Unlisted | undefined>;
  /** Number of the latest fleet entry that readmitted members; 0 for none (quorum/member/readmission.ts). */
  readonly readmitted: number;
  /**
   * Records a fleet entry that readmits members. Each entry counts once. Durable when it resolves.
   * @param lifts whether the entry readmits this node, which ends a quarantine
   */
  readmit(entry: number, lifts: boolean): Promise<void>;
  /**
   * Records a new start (epoch) later than `above`. Used if the token has lost a start that other members know of.
   * Durable when it resolves.
   * @returns the sequence of the new start
   */
  restart(above: bigint): Promise<bigint>;
  /**
   * Whether the token has space for new slots. If not, refuse registrations (`token-full`), but never votes.
   */
  readonly hasRoom: boolean;
  /** How much of that space is used, from 0 to 1. Absent if the counters are on disk. */
  readonly fillRatio?: number | undefined;
  /** Number of slots that have counters. */
  readonly slots: number;
}

export interface Token {
  /** Compressed points, 33 bytes. */
  readonly identityKey: Uint8Array;
  readonly sealingKey: Uint8Array;
  readonly tlsKey: Uint8Array;
  readonly description: TokenDescription;
  readonly counters: TokenCounters;
  /**
   * `up`: calls are served. `away`: the HSM failed, and the pool tries to open it again. `dead`: the process
   * must be replaced.
   */
  readonly state: 'up' | 'away' | 'dead';
  /** Resolves with the cause when the state becomes `dead`. */
  readonly died: Promise<HoldfastError>;
  /** The function of the HSM that answers every call with an error, if there is one. */
  readonly failing: FailingCall | undefined;
  /** Whether the token is unavailable because the disk with its files, or with the counters, is full. */
  readonly isDiskFull?: boolean;
  /** Number of calls to the token by this process, without heartbeats. */
  readonly calls: number;
  /** Number of calls that wait or run now. */
  readonly waiting: number;
  /** Total time that callers waited for the token. */
  readonly spentMs: number;
  /** How long a signature or an evaluation that is asked for now would wait for its turn. */
  readonly waitMs: number;
  /** Signs SHA-256(bytes) with the identity key (ECDSA P-256). @returns r || s, 64 bytes */
  sign(bytes: Uint8Array): Promise<Uint8Array>;
  signWith(signingKey: KeySpec, bytes: Uint8Array): Promise<Uint8Array>;
  /** Signs with the TLS key. It has its own lane, so it does not queue behind evaluations. */
  signHandshake(bytes: Uint8Array): Promise<Uint8Array>;
  /**
   * HMAC-SHA256 under the tag secret, 32 bytes. The input must begin with a label for its purpose,
   * "holdfast/v1/token/...".
   */
  tag(bytes: Uint8Array): Promise<Uint8Array>;
  /**
   * Whether the share opens in this context to the private key of the public share. Compares x only.
   * @param copy for a share that is sealed to an earlier token of this member
   */
  open(sealed: SealedShare, context: Uint8Array, publicShare: Uint8Array, copy?: Copy): Promise<boolean>;
  /**
   * Wraps the share's key-encryption key for the spare.
   * @returns 40 bytes; undefined if the share does not open here
   * @throws `token-unsuitable` naming what the token refuses
   */
  copy(share: OpenCall, next: CopyBinding): Promise<Uint8Array | undefined>;
  /**
   * Evaluates a blinded element in the token.
   * @param element B and B', 33 bytes each; further bytes are ignored (oprf/checked.ts)
   * @returns x(k*B) and x(k*B'), 64 bytes
   * @throws `share-refused` if the share does not open; `malformed` for points off the curve;
   * `token-unavailable`
   */
  evaluate(sealed: SealedShare, context: Uint8Array, element: Uint8Array, copy?: Copy): Promise<Uint8Array>;
  close(): Promise<void>;
}

export const POOL_DEFAULTS = { workers: 2, queueMax: 1024, deadlineMs: 10_000 };

/**
 * Starts the threads, logs in, probes the HSM, and proves the counters.
 * @throws `token-unsuitable` naming what is missing; `token-unavailable`, `configuration`
 */
export async function openToken(config: TokenConfig): Promise<Token> {
  const pool = await Pool.open({
    ...POOL_DEFAULTS,
    ...config,
    keys: [NODE_KEYS.identity, NODE_KEYS.sealing, NODE_KEYS.tls],
    node: true,
  });
  const { publicKeys = {}, findings } = pool.first;
  assert(findings !== undefined, 'the first thread probed');
  const key = ({ label }: KeySpec): Uint8Array => publicKeys[label] as Uint8Array;
  const sign = async (spec: KeySpec, bytes: Uint8Array) =>
    (await pool.call('compute', { op: 'sign', spec, bytes })) as Uint8Array;
  const tag = (bytes: Uint8Array) => sign(NODE_KEYS.tags, bytes);
  return {
    identityKey: key(NODE_KEYS.identity),
    sealingKey: key(NODE_KEYS.sealing),
    tlsKey: key(NODE_KEYS.tls),
    description: {
      model: findings.model,
      manufacturer: findings.manufacturer,
      serial: findings.serial,
      profile: findings.profile,
      class: findings.class,
      simulated: findings.simulated,
      sealings: findings.suite.sealings,
    },
    counters: countersOf(pool, tag),
    died: pool.died,
    get state() {
      return pool.state;
    },
    get isDiskFull() {
      return pool.isDiskFull;
    },
    get failing() {
      return pool.failing;
    },
    get calls() {
      return pool.calls;
    },
    get waiting() {
      return pool.waiting;
    },
    get waitMs() {
      return pool.waitMs;
    },
    get spentMs() {
      return pool.spentMs;
    },
    sign: (bytes) => sign(NODE_KEYS.identity, bytes),
    signWith: sign,
    signHandshake: async (bytes) =>
      (await pool.call('handshakes', { op: 'sign', spec: NODE_KEYS.tls, bytes })) as Uint8Array,
    tag,
    open: async (sealed, context, publicShare, copy) =>
      (await pool.call('compute', { op: 'open', share: { sealed, context, publicShare, copy } })) as boolean,
    evaluate: async (sealed, context, element, copy) =>
      (await pool.call('compute', {
        op: 'evaluate',
        share: { sealed, context, copy },
        element,
      })) as Uint8Array,
    copy: async (share, next) =>
      ((await pool.call('compute', { op: 'copy', share, next })) as Uint8Array | false) || undefined,
    close: () => pool.close(),
  };
}

function countersOf(pool: Pool, tag: Token['tag']): TokenCounters {
  const state = (): CounterState => {
    assert(pool.counters !== undefined, 'the writer proved the counters');
    return pool.counters;
  };
  const cache = new CounterCache();
  const read = async (slot: Id): Promise<Counters> => {
    // Compute the slot's MAC on a compute thread, to relieve the one session that serves all counters.
    const storeId = state().macsSlotsWith;
    const mac = storeId && (await tag(slotMessage(storeId, slot)));
    return (await pool.call('reads', { op: 'read', slot, mac })) as Counters;
  };
  return {
    read: async (slot) =>
      (pool.state === 'up' ? cache.get(slot) : undefined) ?? cache.reading(slot, () => read(slot)),
    commit: (slot, counters) =>
      cache.writing(
        slot,
        counters,
        async () => (await pool.call('counters', { op: 'commit', slot, counters })) as bigint,
      ),
    vouch: async () => {
      await pool.call('counters', { op: 'vouch' });
    },
    restart: async (above) => (await pool.call('counters', { op: 'restart', above })) as bigint,
    quarantine: async () => {
      await pool.call('counters', { op: 'quarantine' });
    },
    endQuarantine: async () => {
      await pool.call('counters', { op: 'endQuarantine' });
    },
    beginCensus: async (census) => {
      await pool.call('reads', { op: 'beginCensus', census });
    },
    list: async (census, slots) => (await pool.call('reads', { op: 'list', census, slots })) as Counters[],
    unlisted: async (census) =>
      ((await pool.call('reads', { op: 'unlisted', census })) as Unlisted | false) || undefined,
    readmit: async (entry, lifts) => {
      await pool.call('counters', { op: 'readmit', entry, lifts });
    },
    get readmitted() {
      return state().readmitted;
    },
    get sequence() {
      return state().sequence;
    },
    get foundSequence() {
      return state().foundSequence;
    },
    get vouchedSequence() {
      return state().vouchedSequence;
    },
    get quarantined() {
      return state().quarantined;
    },
    get hasRoom() {
      return state().hasRoom;
    },
    get fillRatio() {
      return state().fillRatio;
    },
    get slots() {
      return state().slots;
    },
  };
}
