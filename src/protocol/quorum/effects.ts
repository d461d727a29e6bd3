/**
 * Effects of the members' protocol machines. A machine is a generator: it yields an effect and is resumed
 * with the result. A node performs the effects with its token and store. A test simulates them and can crash
 * the member at any yield. The driver runs at most one machine on a slot at a time.
 */
import type { Id } from '../base/bytes.ts';
import type { PasskeyCredential } from '../registration/passkey-credential.ts';
import type { Registration } from '../registration/registration.ts';
import type { Signed } from '../statements/signed.ts';
import type { Assertion } from './assertion.ts';
import type { Counters } from './counters.ts';
import type { NewEvent } from './member/slot-events.ts';
import type { Evidence, SlotEvent, SlotRecord } from './record.ts';

/**
 * Whether this member may vote (member/rollback.ts). `full`: without restriction. `none`: it has started and does
 * not know yet whether its token was rolled back. Otherwise the token was rolled back, and the member votes only on
 * generations that got their votes after these sequences of the other members: for those its counters are complete.
 */
export type Membership = 'full' | 'none' | { readonly newSince: ReadonlyMap<Id, bigint> };

/** What a member knows of a slot at one moment. */
export interface SlotState {
  readonly counters: Counters;
  readonly record: SlotRecord | undefined;
  /** The last durable commit sequence. */
  readonly sequence: bigint;
  readonly membership: Membership;
  /**
   * Minimum time since this member last counted a guess in this slot, by a clock that nobody can set
   * (member/guess-delay.ts). A guess from before the process started is treated as made at its start.
   */
  readonly sinceCountedMs: number;
  /** True if the token has room for another slot. */
  readonly hasRoom: boolean;
  /**
   * True if the token's remaining room is reserved for accounts that already exist, here or in another fleet.
   */
  readonly isInReserve?: boolean;
}

interface Effects {
  /** Reads the slot from token and store. */
  load: { slot: Id; result: SlotState };
  /** Writes the counters to the token. Resumes once they are durable, with the commit sequence. */
  commit: { slot: Id; counters: Counters; result: bigint };
  /** Writes record and event to the store. Resumes once they are durable. */
  save: { slot: Id; record: SlotRecord; event?: NewEvent; result: undefined };
  /**
   * Returns a 64-bit mark that tells this guess from any other without revealing it: a MAC with a secret of
   * the token. Without a key, a client could find two guesses with the same mark.
   */
  mark: { slot: Id; element: Id; result: bigint };
  /** Returns how many of this tenant's accounts have ever had a passcode in this store. */
  accounts: { tenant: string; result: number };
  /**
   * Counts a request against the device's rate limit, for recovery codes and passkeys, which never lock. Returns how many
   * milliseconds the device must wait, or 0.
   */
  rateLimit: { slot: Id; device: Id; result: number };
  /**
   * Makes a nonce, 32 bytes. This device can use it once, within minutes, in an assertion by a passkey of the
   * account.
   */
  nonce: { account: Id; device: Id; result: Uint8Array };
  /**
   * Uses up a nonce for this element. `again`: it was used for the same element, so a reply was lost.
   * `refused`: it is too old, was used for another element, or was not made for this device and account by
   * this process.
   */
  spend: { account: Id; device: Id; nonce: Uint8Array; element: Id; result: 'first' | 'again' | 'refused' };
  /** Verifies an assertion of this passkey for this challenge (WebAuthn, section 7.2). */
  verify: {
    credential: PasskeyCredential;
    assertion: Assertion;
    challenge: Uint8Array;
    result: { readonly signCount: number } | { readonly why: string };
  };
  /** Opens this member's share in the token and compares it with its public share. */
  open: { registration: Registration; copies?: readonly Signed[] | undefined; result: boolean };
  /** Multiplies the element by this member's share in the token. Returns two x coordinates, 64 bytes. */
  evaluate: { registration: Registration; element: Uint8Array; result: Uint8Array };
  /** Signs with this member's identity key in the token. */
  sign: { bytes: Uint8Array; result: Uint8Array };
  /** Reads the slot's history from this member's store, newest first. */
  history: { slot: Id; result: readonly SlotEvent[] };
  /** Reads the counters of `slot`, and a digest of the stored records of `slots`. It opens and changes no record. */
  peek: { slot: Id; slots: readonly Id[]; result: { readonly counters: Counters; readonly records: Id } };
  /**
   * Returns the highest commit sequence that this member has seen in another member's votes. With the id from
   * `startsId`, returns the highest one in that member's starts.
   */
  lastSequence: { node: Id; result: bigint };
  /**
   * Stores the highest sequence of each member's votes and starts, with the statement that proves it. Resumes once
   * this is durable.
   */
  saveEvidence: { evidence: readonly Evidence[]; result: undefined };
  /** Returns all statements that `saveEvidence` has stored. */
  memory: { result: readonly Signed[] };
}

export type EffectKind = keyof Effects;
export type Effect = { [K in EffectKind]: { readonly kind: K } & Omit<Effects[K], 'result'> }[EffectKind];
export type ResultOf<K extends EffectKind> = Effects[K]['result'];

/** A protocol machine that returns T. */
export type Machine<T> = Generator<Effect, T, unknown>;

export function* perform<K extends EffectKind>(
  kind: K,
  input: Omit<Effects[K], 'result'>,
): Machine<ResultOf<K>> {
  return (yield { kind, ...input } as unknown as Effect) as ResultOf<K>;
}
