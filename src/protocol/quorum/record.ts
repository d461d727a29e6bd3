/**
 * The record that a member's store keeps for each slot. The member never trusts its store: generation and counters
 * come from the token, and a record counts only if it agrees with them and its signatures verify. After a rollback
 * of the disk the member only has to catch up.
 */
import type { Id } from '../base/bytes.ts';
import type { SlotAddress } from '../registration/slot.ts';
import type { Signed } from '../statements/signed.ts';

/**
 * A registration with the proof that it is active: the votes of a quorum, and the depositor's activation.
 */
export interface ProvenRegistration {
  /** An encoded registration (registration/registration.ts). */
  readonly registration: Uint8Array;
  readonly votes: readonly Signed[];
  readonly activation: Signed;
}

/** An attempt that a quorum counted. `votes` are node/attempt-vote statements. */
export interface Certified {
  readonly votes: readonly Signed[];
}

export interface Confirmed extends Certified {
  readonly confirm: Signed;
  /**
   * `node/confirmation-ack` statements of a quorum. A member that has signed a lock statement accepts the
   * confirmation only with them.
   */
  readonly acks?: readonly Signed[];
}

/** A point in time, by both clocks. */
export interface Moment {
  /** Wall clock, in milliseconds since 1970. It can be set forward and back. */
  readonly wallMs: number;
  /** Identifies the period in which `steadyMs` values are comparable: until the machine restarts. */
  readonly run: string;
  /** Steady clock, in milliseconds. Nobody can set it. */
  readonly steadyMs: number;
}

/** Progress of a waiting time (member/cooling-off.ts). */
export interface WaitProgress {
  /** Time that had passed at `noted`. */
  readonly passedMs: number;
  readonly noted: Moment;
}

/** An announced registration that no owner key approved. */
export interface Announcement {
  readonly digest: Id;
  readonly generation: number;
  readonly waited: WaitProgress;
  /**
   * Identifies the owner keys that can cancel it (`objectorsId` in member/authority.ts). Missing in records
   * of earlier releases.
   */
  readonly objectors?: Id;
  /**
   * The waiting time when the change was announced. Without it, a recovery method with a longer wait would
   * make an expired announcement valid again, unnoticed. Missing in records of earlier releases.
   */
  readonly waitMs?: number;
}

/**
 * The owner's cancellation of an announced registration, signed by a key of the active registration at `by`,
 * which is a recovery method of the same account.
 */
export interface Cancelled {
  readonly by: SlotAddress;
  readonly cancel: Signed;
}

/** The parts of a slot's record that members exchange to catch up. Each part is signed, so anyone can verify it. */
export interface Proof {
  readonly activeRegistration?: ProvenRegistration;
  readonly attempt?: Certified;
  readonly confirmation?: Confirmed;
  /** node/lock-statement statements of a quorum. */
  readonly lock?: readonly Signed[];
  readonly cancels?: readonly Cancelled[];
  /** Copies of the shares of `activeRegistration` for spare tokens (copies.ts). */
  readonly copies?: readonly Signed[];
}

/** The token's counters of a slot whose record is lost. */
export interface LostSlot {
  readonly slot: Id;
  readonly generation: number;
  readonly wrongGuesses: number;
}

/** The latest proof of one slot. If the slot changes again, only the later change is kept. */
export interface Change {
  /** A safe integer above 0. It rises with every change at this member. */
  readonly cursor: number;
  readonly slot: Id;
  /** Empty if the page was requested with `brief`. */
  readonly proof: Proof;
  /** Present only if the page was requested with `brief`. */
  readonly summary?: Summary;
}

/** A short summary of a proof, from which another member can tell whether it lacks any part. */
export interface Summary {
  /** The numbers of the certified attempt and of the confirmed one; 0 for none. */
  readonly attempt: number;
  readonly confirmed: number;
  /** Whether the confirmation has acknowledgements. */
  readonly acks: boolean;
  /** A hash of all other parts, 16 bytes. */
  readonly rest: Uint8Array;
}

export interface ChangePage {
  /** In ascending order of their cursors. */
  readonly changes: readonly Change[];
  /** Cursor for the next request. */
  readonly next: number;
  /**
   * The latest cursor of this store. If it is below the reader's own, the store was rolled back, and the
   * reader starts again from 0.
   */
  readonly head: number;
}

export interface SlotRecord extends Proof {
  readonly place: SlotAddress;
  /** This member's own statements. It repeats them instead of signing again. */
  readonly registerVote?: Signed;
  /** Owner key of the registration that `registerVote` is for. Missing for a deletion. */
  readonly votedOwner?: Uint8Array;
  /**
   * Set if the voted registration hands the account over to another backup key. It has the account's owner
   * keys after that, and the time since the vote (`successorKeys` in member/authority.ts).
   */
  readonly heirs?: { readonly owners: readonly Uint8Array[]; readonly waited: WaitProgress };
  readonly attemptVote?: Signed;
  /**
   * The signed statuses that a client showed to justify this member's last attempt number, if the member had no
   * certificate of the number before (member/next-number.ts).
   */
  readonly shown?: readonly Signed[];
  readonly activationAck?: Signed;
  readonly lockStatement?: Signed;
  /**
   * Progress of the grace time, since this member first held the lock's certificate. For a deletion: since
   * the last event in the slot.
   */
  readonly grace?: WaitProgress;
  /** True once the shares were erased, after a lock's certificate and its grace time. */
  readonly erased?: boolean;
  readonly announcements?: readonly Announcement[];
  /**
   * Only in the passcode's slot: the tenant resets the account (member/tenant-reset.ts). `digest` identifies
   * the tenant's statements, `for` the registration for which this member voted because of them.
   */
  readonly pendingReset?: { readonly digest: Id; readonly waited: WaitProgress; readonly for?: Id };
  /**
   * Set if a readmission raised the counters (member/readmission.ts): for which fleet entry, to which number,
   * and how many numbers it skipped.
   */
  readonly raised?: {
    readonly entry: number;
    readonly generation: number;
    readonly tried: number;
    readonly skipped: number;
  };
  /** The time since the token has held this generation and attempt number (member/guess-delay.ts). */
  readonly guessDelay?: {
    readonly generation: number;
    readonly tried: number;
    readonly waited: WaitProgress;
  };
  /** Use of the active passkey. */
  readonly passkey?: PasskeyUse;
  /** Newest first. The driver keeps it through all changes of the record. */
  readonly history?: readonly SlotEvent[];
}

/** What a member records about the use of a passkey (member/passkey.ts). */
export interface PasskeyUse {
  /** The last element that was answered. */
  readonly element: Id;
  /** Highest signature counter of the authenticator. */
  readonly signCount: number;
  /** Number of uses. */
  readonly used: number;
  /** Number of uses in which the signature counter did not rise. */
  readonly copied: number;
}

/** A signed statement by which a member proves that its token had reached this sequence (rollback-evidence.ts). */
export interface Evidence {
  /** Key in the store: the member's id, or the id of its starts. */
  readonly node: Id;
  readonly signer: Id;
  readonly sequence: bigint;
  readonly kind: 'vote' | 'start';
  readonly by: Signed;
}

export type EventKind =
  | 'registered'
  | 'replaced'
  | 'deleted'
  | 'guess'
  | 'success'
  | 'locked'
  | 'erased'
  | 'announced'
  | 'cancelled'
  /**
   * The tenant announced that it resets the account (`freeing`), and a new registration replaced the old one
   * because of that (`freed`).
   */
  | 'freeing'
  | 'freed'
  /** The signature counter of a passkey did not rise: somebody may have copied it. */
  | 'copied';

/**
 * The kind of change that an announcement requests. A `deletion` removes a recovery method, as a reset does. A
 * `replacement` sets one, also where none was. A `recovery` asks for the key with the codes of contacts.
 */
export type ChangeKind = 'deletion' | 'replacement' | 'recovery';

/** The time recorded for an event that a member only learned of later, from another member's proof. */
export const UNKNOWN_TIME = 0;

/** One line of a slot's history, as this member recorded it (member/slot-events.ts). */
export interface SlotEvent {
  /** What happened. */
  readonly kind: EventKind;
  /** Generation of the registration. */
  readonly generation: number;
  /** Digest of the registration. To cancel an announced registration, the owner needs its digest. */
  readonly digest: Id;
  /**
   * For guesses: the first number after the last success. All guesses until the next success are one line.
   */
  readonly attempt: number;
  /** How often it happened. */
  readonly count: number;
  /** When it happened first, in milliseconds since 1970 by this member's clock; 0 if unknown. */
  readonly firstTime: number;
  /** When it happened last; 0 if unknown. */
  readonly time: number;
  /** For an announcement: what it asks for. Missing if an earlier release recorded it. */
  readonly change?: ChangeKind;
}

/** One line of an account's event feed. Only a detailed feed has the optional members. */
export interface AccountEvent extends SlotEvent {
  readonly slot: Id;
  /** For an announcement: when its wait ends at the earliest, or has ended, by this member's clock. */
  readonly readyTime?: number;
  /** For an announcement: it has expired, so sending it again would restart its wait. */
  readonly expired?: true;
}

/** Maximum number of lines in an account's event feed. Clients refuse a longer one. */
export const FEED_LINES_MAX = 512;

/**
 * A client sends this as the generation of its events request to get a detailed feed. With 0 it gets only the
 * basic members of each event (docs/spec/formats.md).
 */
export const DETAILED_FEED = 1;
