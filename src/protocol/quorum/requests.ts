/**
 * The requests that a member answers, and its replies. A refusal is an expected reply, so it is a value. It
 * never changes the member's state. Data that does not verify throws an error.
 */
import type { Id } from '../base/bytes.ts';
import type { Code, Evidence } from '../base/errors.ts';
import type { Secret } from '../base/secret.ts';
import type { Restored } from '../fleet/entry-fields.ts';
import type { Fleet } from '../fleet/fleet.ts';
import type { ProvenElement } from '../oprf/checked.ts';
import type { Registration } from '../registration/registration.ts';
import type { SlotAddress } from '../registration/slot.ts';
import type { Signed, Verify } from '../statements/signed.ts';
import type { Assertion } from './assertion.ts';
import type { Cancelled, Confirmed, Moment, ProvenRegistration } from './record.ts';

/**
 * The sender of a request. The access token proves their identity, and `verifyRequest` checks the request's
 * signature with the key that the access token names.
 */
export interface Caller {
  readonly place: SlotAddress;
  /** 33 bytes, a compressed point. The access token contains its thumbprint (`cnf.jkt`). */
  readonly clientKey: Uint8Array;
  /** RFC 7638 thumbprint of the client key. */
  readonly clientKeyId: Id;
  /** The access token itself. Every member checks it. */
  readonly accessToken: Secret<string>;
  /** The access token is that of a guest who may not create an account. */
  readonly existingAccountOnly?: true;
}

/** A client/request statement, and the caller who signed it. */
export interface SignedRequest {
  readonly caller: Caller;
  readonly request: Signed;
}

export type MemberRequest =
  | ({ readonly op: 'status' } & SignedRequest)
  /** Asks how long the next guess must wait. */
  | ({ readonly op: 'wait' } & SignedRequest)
  /** Asks for a signed list of the account's owner keys, to show to the members of another fleet. */
  | ({ readonly op: 'owners' } & SignedRequest)
  /**
   * `owners`: for an account that is new in this fleet, other fleets' statements of who owns it there
   * (member/admission.ts). `resetOrder`: statements of the tenant that reset the account (member/tenant-reset.ts).
   */
  | ({
      readonly op: 'register-vote';
      readonly registration: Registration;
      readonly approval?: Signed;
      readonly owners?: readonly Signed[];
      readonly resetOrder?: readonly Signed[];
      readonly copies?: readonly Signed[];
    } & SignedRequest)
  /** `shown`: statuses of members that have counted the previous number (member/next-number.ts). */
  | ({
      readonly op: 'attempt-vote';
      readonly element: Uint8Array;
      readonly shown: readonly Signed[];
    } & SignedRequest)
  | ({
      readonly op: 'answer';
      readonly element: Uint8Array;
      readonly votes: readonly Signed[];
    } & SignedRequest)
  /** Asks for the member's nonce for the next passkey challenge. */
  | ({ readonly op: 'nonce' } & SignedRequest)
  /**
   * Asks the member to evaluate the element, authorised by a passkey's assertion. Counts no guess
   * (member/passkey.ts).
   */
  | ({ readonly op: 'assert'; readonly element: Uint8Array; readonly assertion: Assertion } & SignedRequest)
  | {
      readonly op: 'activate';
      readonly activeRegistration: ProvenRegistration;
      readonly copies?: readonly Signed[];
    }
  | { readonly op: 'confirm'; readonly confirmed: Confirmed }
  | { readonly op: 'cancel'; readonly place: SlotAddress; readonly cancelled: Cancelled }
  | { readonly op: 'lock'; readonly place: SlotAddress }
  /** Asks for a digest of the account's state. It names no caller, because the reply contains no record or event. */
  | { readonly op: 'poll'; readonly place: SlotAddress; readonly nonce: Uint8Array }
  /** `memory`: all statements that the sender remembers of the others (member/rollback.ts). */
  | { readonly op: 'hello'; readonly hello: Signed; readonly memory: readonly Signed[] };

export interface Refusal {
  readonly refused: Code;
  readonly message: string;
  readonly evidence?: Evidence;
  /**
   * Signed form of the refusal of an attempt: node/refusal or node/wait. A client gives up a number, or
   * waits, only if members signed this.
   */
  readonly statement?: Signed;
}

/** A node/hello-answer, with all statements that its member remembers of the others. */
export interface HelloReply extends Signed {
  readonly memory: readonly Signed[];
}

/** A member's reply: one signed statement, or a refusal. */
export type Reply = Signed | HelloReply | Refusal;

/** An account's history as one member recorded it (member/status.ts). */
export interface EventsReply {
  /** JSON text of an AccountEvent[]. The statement contains its SHA-256. */
  readonly events: string;
  readonly signed: Signed;
}

export function refuse(refused: Code, message: string, evidence?: Evidence): Refusal {
  return evidence === undefined ? { refused, message } : { refused, message, evidence };
}

export function isRefusal(reply: object): reply is Refusal {
  return 'refused' in reply;
}

/** The settings that a tenant chooses for its accounts. */
export interface TenantRules {
  /** The tenant's bounds for how long a registration that the owner did not approve waits. */
  readonly coolingOff: {
    readonly minSeconds: number;
    readonly maxSeconds: number;
    /** How long after the end of its wait an announcement expires. */
    readonly expirySeconds: number;
  };
  /** Maximum number of accounts that members take on. By default there is no limit. */
  readonly accountsMax?: number | undefined;
  /** Compressed points, 33 bytes each. Two of these keys together can reset an account. */
  readonly tenantKeys: readonly Uint8Array[];
  /**
   * Delay before the next guess is counted, after one wrong guess, after two, and so on. The last value holds
   * for all further ones.
   */
  readonly guessDelaysMs: readonly number[];
}

/** The limits on voting that resynchronisations have stored in a member's token (resync/limits.ts). */
export interface Limits {
  /** An earlier token of this member may have voted for any registration up to this generation. */
  readonly floor: number;
  /** For each member that resynchronised, the first epoch whose votes count. */
  readonly fences: ReadonlyMap<Id, number>;
}

/**
 * A member's identity and configuration, with the rules of the request's tenant. The time is an input
 * as well.
 */
export interface Member extends TenantRules {
  readonly fleet: Fleet;
  /** The other fleets of the namespace that may hold keys, from the active fleet entry. */
  readonly elsewhere: readonly Fleet[];
  readonly self: Id;
  /** The chain of keys that is attached to each statement, if this member's token is a successor. */
  readonly chain?: Uint8Array | undefined;
  readonly verify: Verify;
  /**
   * Tells whether the check of a blinded element was proven, so that the element cannot hide a second guess
   * (oprf/checked.ts).
   */
  readonly isProven: (element: Uint8Array) => element is ProvenElement;
  readonly now: Moment;
  /** When the member's process began. */
  readonly began: Moment;
  /**
   * How long the member waits for the confirmation of the last guess before it states that the guesses are
   * used up.
   */
  readonly lockDelayMs: number;
  readonly limits?: Limits | undefined;
  /**
   * `recorded`: the latest readmission that the token has recorded. `announced`: the latest that the other
   * members know it has recorded (member/readmission.ts). Each is the number of a fleet entry.
   */
  readonly readmission?: { readonly recorded: number; readonly announced: number };
  /**
   * Set if this member's token is one of those that restored a fleet snapshot. `passedMs` counts from its first
   * vote (member/restored.ts).
   */
  readonly restore?: (Pick<Restored, 'tokens'> & { readonly passedMs: number }) | undefined;
}

/**
 * A client sends this as the generation of a status request if the reports of a quorum that agrees are enough
 * for it (coordinator/quorum-first.ts).
 */
export const FROM_QUORUM = 0xffff_fffe;
/** A client sends this as the generation of a status request to get each member's `node/poll` (coordinator/poll.ts). */
export const FOR_POLL = 0xffff_fffd;
