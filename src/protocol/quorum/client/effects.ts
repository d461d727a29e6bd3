/**
 * The effects (I/O requests) that the client's state machines yield: cryptography, a durable record of unfinished
 * work, and one call to the fleet at a time. The same machines run in browsers, in Node.js and in the simulator.
 */
import type { Id } from '../../base/bytes.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import type { Spares } from '../../fleet/spares.ts';
import type { Registration } from '../../registration/registration.ts';
import type { RecoveryMethodId, SlotAddress } from '../../registration/slot.ts';
import type { Operation } from '../../statements/message.ts';
import type { Sign, Signed, Verify } from '../../statements/signed.ts';
import type { Assertion } from '../assertion.ts';
import type { Replies } from '../coordinator/gather.ts';
import type { AccountEvent, Cancelled, Confirmed, ProvenRegistration } from '../record.ts';
import type { SiteToken } from '../restore-order.ts';

/**
 * The digest of a slot's active registration or tombstone. It is `unused` if the slot has never had one, and `lost`
 * if the nodes have lost its record. A generation would not do, because a restored fleet uses it again.
 */
export type SlotVersion = Id | 'unused' | 'lost';

/** Constants of a client. Time and randomness are effects. */
export interface Client {
  readonly fleet: Fleet;
  readonly place: SlotAddress;
  readonly verify: Verify;
}

/** The secret and the keys that the right passcode decrypts. */
export interface Opened {
  /** Signs with the registration's unlock key. */
  readonly sign: Sign;
  /** The secret, 32 bytes. */
  readonly secret: Uint8Array;
  /** The owner key that is derived from this secret. */
  readonly owner: Owner;
}

/**
 * The account's owner key, which outranks every login. It is derived from the backup key
 * (registration/owner-key.ts).
 */
export interface Owner {
  /** 33 bytes, a compressed point. */
  readonly publicKey: Uint8Array;
  readonly sign: Sign;
}

/** A new registration, with its unlock key. */
export interface NewRegistration {
  /** The encoded registration, with the sealed shares. */
  readonly registration: Uint8Array;
  readonly sign: Sign;
  /** The unlock/copies statement, if nodes have spares. */
  readonly copies?: readonly Signed[];
  /**
   * The owner key that is derived from the secret in it. It approves the registration if it is the account's
   * owner key.
   */
  readonly owner?: Owner;
  /**
   * Public text that `deposit` returns once this registration is active, even if that is much later. For
   * example, what the secret is for.
   */
  readonly note?: string;
}

export interface PendingDeposit {
  readonly registration: Uint8Array;
  /** The signed activation. It has no effect without the votes of a quorum. */
  readonly activation: Signed;
  /** owner/approve, if the device had the owner key. */
  readonly approval?: Signed;
  /** The tenant's reset order. Apps store this object as it is, so the field keeps its old name. */
  readonly freed?: readonly Signed[];
  /** The unlock/copies statement, if nodes have spares. */
  readonly copies?: readonly Signed[];
  readonly note?: string;
  /**
   * The slot version that the caller saw. The deposit replaces only that version. Releases up to 0.7 did not save
   * it.
   */
  readonly replaces?: SlotVersion;
  /** Set when nodes have announced this deposit. A new deposit would have to start the wait again. */
  readonly announced?: true;
  /**
   * The votes of a quorum. If set, nodes may have seen the activation, so this registration must be finished,
   * not replaced.
   */
  readonly votes?: readonly Signed[];
  /**
   * True if `deposit` has reported that the registration is active. The deposit is then kept only to resend it to
   * nodes that were down.
   */
  readonly told?: true;
}

export interface PendingAttempt {
  readonly generation: number;
  readonly digest: Id;
  readonly attempt: number;
  /** The blinded element with its check and proof, 162 bytes. */
  readonly element: Uint8Array;
  /** 32-byte scalar. With the passcode it turns the nodes' answers into the secret. */
  readonly blind: Uint8Array;
}

/** The client's unfinished operations. Each is saved before it is sent, so that it survives a crash. */
export interface PendingOperations {
  readonly deposit?: PendingDeposit;
  readonly attempt?: PendingAttempt;
  readonly confirmation?: Confirmed;
  /** The `node/spare` statements that this device has seen. Set only in a separate record for each fleet. */
  readonly spares?: readonly Signed[];
  /**
   * The certificates of the withdrawn spares that this device has seen. Set only in a separate record for
   * each fleet.
   */
  readonly withdrawals?: readonly (readonly Signed[])[];
  /**
   * The operation that a `Vault` started in a slot, and has not yet reported as finished. Set only in a separate
   * record for each slot.
   */
  readonly begun?: Begun;
  /**
   * The result of comparing this device's records with the fleet's after HSM tokens were replaced. Set only in a
   * separate record for each account.
   */
  readonly reconciled?: Reconciled;
  /** The time from which this device can finish a reset. Set only in a separate record for each account. */
  readonly untilMs?: number;
  /**
   * The handle of the reset that this device has requested. Set only in a separate record for each account.
   */
  readonly resetHandle?: string;
  /** The digests of the last registrations that this device has made. Set only in a separate record for each slot. */
  readonly written?: readonly Id[];
}

export interface Reconciled {
  /** The successors with which this device has compared all its records. */
  readonly tokens: readonly SiteToken[];
  readonly conflicts: readonly Conflict[];
}

/** A change that this device knows of, and that a fleet lacks since it was restored from a snapshot. */
export interface Conflict {
  /** The id of the slot. */
  readonly slot: Id;
  /** The kind of slot that was set, replaced or removed. */
  readonly kind: RecoveryMethodId['kind'];
  /** `missing`: the fleet has an earlier state, and the device keeps trying. `replaced`: another change took its place. */
  readonly state: 'missing' | 'replaced';
}

/**
 * The private owner key of a backup key that a `store` call tried to deposit under this generation before it
 * threw.
 */
export interface UnreportedOwner {
  readonly scalar: Uint8Array;
  readonly generation: number;
}

export interface Begun {
  /** The generation that was active when the operation started. Missing if none has started. */
  readonly before?: number;
  readonly owners?: readonly UnreportedOwner[];
  /** The OPRF blind of a recovery by contacts that is still in its waiting time. */
  readonly blind?: Uint8Array;
}

export type Call =
  | { readonly op: 'status'; readonly request: Signed }
  | {
      readonly op: 'register';
      readonly request: Signed;
      readonly registration: Uint8Array;
      readonly approval?: Signed;
      readonly owners?: readonly Signed[];
      readonly resetOrder?: readonly Signed[];
      readonly copies?: readonly Signed[];
    }
  | {
      readonly op: 'activate';
      readonly activeRegistration: ProvenRegistration;
      readonly copies?: readonly Signed[];
    }
  | {
      readonly op: 'attempt';
      readonly request: Signed;
      readonly element: Uint8Array;
      readonly shown: readonly Signed[];
    }
  | { readonly op: 'confirm'; readonly confirmed: Confirmed }
  | { readonly op: 'cancel'; readonly cancelled: Cancelled }
  | { readonly op: 'events'; readonly request: Signed }
  | { readonly op: 'wait'; readonly request: Signed }
  | { readonly op: 'owners'; readonly request: Signed }
  | { readonly op: 'nonce'; readonly request: Signed }
  | {
      readonly op: 'assert';
      readonly request: Signed;
      readonly element: Uint8Array;
      readonly assertion: Assertion;
    };

/** The events of an account, as one node recorded them. */
export interface Feed {
  readonly node: Id;
  /** The text whose SHA-256 the node signed. */
  readonly text: string;
  /** The events that the driver read from the text. */
  readonly events: readonly AccountEvent[];
}

/** The coordinating node's response to a call. Nothing in it is verified yet, unless a field says so. */
export interface CallResult extends Replies {
  /** For a status: the active registration at the coordinator, with its proof. */
  readonly activeRegistration?: ProvenRegistration;
  /**
   * For a status, instead of `activeRegistration`: a registration of format version 1, which the driver has verified.
   */
  readonly version1?: Registration;
  /** For a status: the lock certificate of the active registration, if the node has one. */
  readonly lock?: readonly Signed[];
  /** For a status: the active registration's share copies for spare tokens. */
  readonly copies?: readonly Signed[];
  /** For a status: the coordinator's `node/restored`. */
  readonly restored?: Signed;
  /** For the status of a passcode: the coordinator's `node/imported` statement. */
  readonly imported?: Signed;
  /** For a status: the `node/spare` statements that the coordinator knows. */
  readonly spares?: readonly Signed[];
  /** For an attempt: its quorum certificate. */
  readonly votes?: readonly Signed[];
  /** For events: the nodes' feeds. Texts that cannot be read are left out. */
  readonly feeds?: readonly Feed[];
}

export interface Answer {
  /** Number of the share, from 1. */
  readonly index: number;
  /** The evaluated element and its proof, 64 bytes. */
  readonly evaluated: Uint8Array;
}

export interface OpenResult {
  readonly opened?: Opened;
  /** True if at least t answers were right. If nothing was opened then, the passcode is wrong. */
  readonly sure: boolean;
  /** Numbers of the shares whose answers were wrong. */
  readonly liars: readonly number[];
}

interface Effects {
  /** Loads the pending operations. */
  recall: { result: PendingOperations };
  /** Saves the pending operations. Resumes once it is durable. `acknowledged`: a deposit that is active now. */
  keep: { pending: PendingOperations; acknowledged?: PendingDeposit; result: undefined };
  /** Signs a client/request with the client key. The driver chooses the nonce (32 bytes) and the expiry. */
  request: {
    operation: Operation;
    slot: Id;
    generation: number;
    digest: Id;
    attempt: number;
    body: Id;
    result: { readonly request: Signed; readonly nonce: Uint8Array };
  };
  /** Makes one call through one node. The result is empty if no node can be reached. */
  call: { call: Call; result: CallResult };
  /**
   * Asks the namespace's other fleets which owner the account has there (client/owners.ts). The result is
   * empty if there is no other fleet.
   */
  owners: { result: readonly Signed[] };
  /** Sends the following calls through another node. */
  turn: { result: undefined };
  /** Makes a registration of this generation: the secret under the passcode, or a tombstone. */
  deal: { generation: number; spares: Spares; result: NewRegistration };
  /** Asks the caller, between the votes and the activation, whether the registration is still wanted. */
  precondition: { result: boolean };
  /** Blinds the passcode. The same blind gives the same element again. */
  blind: { blind?: Uint8Array; result: { readonly blind: Uint8Array; readonly element: Uint8Array } };
  /** Checks each answer, combines t right ones and tries to open the secret. */
  open: { registration: Registration; blind: Uint8Array; answers: readonly Answer[]; result: OpenResult };
}

export type ClientEffect = {
  [K in keyof Effects]: { readonly kind: K } & Omit<Effects[K], 'result'>;
}[keyof Effects];
export type ClientMachine<T> = Generator<ClientEffect, T, unknown>;

export function* perform<K extends keyof Effects>(
  kind: K,
  input: Omit<Effects[K], 'result'>,
): ClientMachine<Effects[K]['result']> {
  return (yield { kind, ...input } as unknown as ClientEffect) as Effects[K]['result'];
}

export const loadPending = (): ClientMachine<PendingOperations> => perform('recall', {});

/** Replaces parts of the record durably. A part that is given as undefined is removed. */
export function* updatePending(
  changes: { readonly [Part in keyof PendingOperations]?: PendingOperations[Part] | undefined },
  acknowledged?: PendingDeposit,
): ClientMachine<void> {
  const parts = Object.entries({ ...(yield* loadPending()), ...changes });
  const pending = Object.fromEntries(parts.filter(([, part]) => part !== undefined));
  yield* perform('keep', { pending, ...(acknowledged && { acknowledged }) });
}

export const switchCoordinator = (): ClientMachine<void> => perform('turn', {});
