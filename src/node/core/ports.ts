/**
 * What the core and the server of a node ask of each other. Between processes these calls go over a socket
 * (socket/protocol.ts). The simulation makes them directly.
 *
 * The core assumes that the server is hostile: it checks every argument of `CorePort` and every result of
 * `ServerPort`.
 */

import type { Id } from '#protocol/base';
import type { EventKind, Proof, Replies, Summary } from '#protocol/member';
import type { SlotAddress } from '#protocol/registration';
import type { CountersReply, Obstacle } from '#protocol/resync';
import type { Signed } from '#protocol/statements';
import type { MemberPort } from './member/ports.ts';
import type { Repair } from './tasks/repair-progress.ts';

export interface OwnMember extends MemberPort {
  /** As `teach`. @returns whether the member learned something */
  learn(proof: Proof): Promise<boolean>;
  /** Returns the slots whose proofs may have something new for this member. */
  lacking(summaries: ReadonlyMap<Id, Summary>): Promise<readonly Id[]>;
}

export interface CorePort {
  readonly member: OwnMember;
  /** How many requests for statements the member has got. They take priority over repairs. */
  readonly requests: number;
  /**
   * Starts the core's tasks. Call it once the server can reach its peers.
   * @param isHealing the store lacks records, so the member must not vote until `healed`
   */
  start(isHealing: boolean): Promise<void>;
  healed(): Promise<void>;
  /** Returns the highest known sequence of each member's votes, and of its starts (quorum/rollback-evidence.ts). */
  sequences(): Promise<ReadonlyMap<Id, bigint>>;
  /** Returns this member's `node/restored`, if the fleet was restored. */
  restored(): Promise<Signed | undefined>;
  /** Returns this member's `node/imported`, if it has imported the snapshot of that restore. */
  imported(): Promise<Signed | undefined>;
  /** Returns how far this node has read a peer's change feed; 0 for the start. */
  cursor(peer: Id): Promise<number>;
  keepCursor(peer: Id, cursor: number): Promise<void>;
  health(): Promise<MemberHealth>;
}

/** The core reaches other nodes only through the server. */
export interface ServerPort {
  /** Sends a hello to all others. @returns their answers */
  greet(hello: Signed, memory: readonly Signed[]): Promise<Replies['said']>;
  /**
   * Fetches the others' proofs of a slot, and has the member learn them.
   * @returns how many answered. A server that lies here gains no more than by withholding rows.
   */
  pull(slot: Id): Promise<number>;
  /** Sends the member's proof of a slot to all others. */
  push(slot: Id): Promise<void>;
  /** Asks a peer for a page of its counters (tasks/resync.ts). */
  counters(peer: Id, hello: Signed, page: number): Promise<CountersReply>;
  /**
   * Collects a quorum's votes to lock a passcode.
   * @returns the certificate; undefined if none can be formed now
   */
  seekLock(place: SlotAddress): Promise<readonly Signed[] | undefined>;
}

export interface MemberHealth {
  /** `starting` until the node knows whether its token was rolled back (quorum/member/rollback.ts). */
  readonly membership: 'voting' | 'starting' | 'quarantined' | 'replaced';
  /** The token's last durable commit sequence. */
  readonly sequence: bigint;
  /** When this node found that its token had forgotten a start, in milliseconds since 1970. */
  readonly startLostMs?: number;
  /** How many shares an earlier token of this member had, and this one lacks. */
  readonly lostShares?: number;
  /** Of those, how many n-q+1 other sites lack too. */
  readonly lostKeys?: number;
  /** Slots whose record is missing, or behind the token. */
  readonly lostRecords?: number;
  /** Members with a token that has certified two different successors, as far as this process has seen. */
  readonly forked?: Id[];
  /** Present while the token resynchronises: why a peer's counters are missing. */
  readonly resync?: ReadonlyMap<Id, Obstacle>;
  /** The steps of a repair that are under way. */
  readonly repairs?: readonly Repair[];
  /** Whether the token takes new slots. */
  readonly hasRoom: boolean;
  /** How much of the token's room for slots is used. 0 if the counters are on disk. */
  readonly fillPercent?: number;
  /** The measurement of the running code; zeros if it was started from source (measurement.ts). */
  readonly measurement: Id;
  /** The measurement in each other node's last hello. */
  readonly peerMeasurements: ReadonlyMap<Id, Id>;
  /** Calls that are waiting for a slot now. */
  readonly waiting: number;
  /** How often each kind of event happened here since the start, over all accounts. */
  readonly happened: ReadonlyMap<EventKind, number>;
  /** Whether the store answers. */
  readonly store: boolean;
  /** Whether the disk of the store is full. */
  readonly isFull: boolean;
  readonly slots: number;
  /** Accounts of each tenant, if a tenant has a limit and they are counted. */
  readonly accounts?: ReadonlyMap<string, number>;
  /** Slots that wait for a lock's certificate, or for the end of its grace time. */
  readonly due: number;
}

export interface AccountServiceHealth {
  readonly issuer: string;
  /** Why the account service is unreachable; undefined if it answers. */
  readonly trouble?: string | undefined;
  /** When its keys were fetched, in milliseconds since 1970; undefined if they are in a file. */
  readonly fetchedMs?: number | undefined;
}

/** A message for a tenant's service, which the core composed and signed (docs/integrate/support.md). */
export interface NoticeMessage {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  /** The numbers of its notices, in ascending order. */
  readonly numbers: readonly number[];
}

export interface NoticesPort {
  /**
   * Returns a message with the oldest pending notices, or undefined if none is pending.
   * @param limit 0 for an empty message, with which the server tests the service
   */
  next(tenant: string, limit: number): Promise<NoticeMessage | undefined>;
  /** @param isLost true if they were never delivered */
  remove(tenant: string, numbers: readonly number[], isLost: boolean): Promise<void>;
}
