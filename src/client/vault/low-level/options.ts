/** The options of a client: its fleet, its session, and how it deposits. */
import type { Clock, Id, Random, Secret } from '#protocol/base';
import type { Argon2id, Authority, FromSnapshot, Owner, SlotVersion } from '#protocol/client';
import type { FleetEntry } from '#protocol/fleet';
import { type KdfParameters, PASSCODE_GUESSES_MAX, type Policy } from '#protocol/registration';
import type { Fork, Signed, Verify } from '#protocol/statements';
import type { PendingStore } from '../device-state/pending-store.ts';
import type { LearnedFleet } from '../fleet-keys/learn.ts';
import type { ClientKey } from '../login/client-key.ts';
import type { Fetch } from '../transport/fleet-http.ts';

/** A fleet from a pinned entry. The party that gave you the entry decides which fleet the client trusts. */
export interface PinnedFleet {
  readonly entry: FleetEntry;
  /**
   * The id of the fleet that a backup names, or that `findFleet` returns. By default the first active one.
   */
  readonly fleet?: Id;
  /** Accepts software tokens, whose keys can be copied with their hosts' disks. */
  readonly allowSimulated?: boolean;
}

/** A fleet whose keys were downloaded and verified by `learnFleet`. */
export interface FleetOverTheAir {
  readonly learned: LearnedFleet;
  /** The id of another fleet in the same entry, as `findFleet` returns it. */
  readonly fleet?: Id;
}

/** The fleet, pinned or learned, and the session. */
export type VaultClientOptions = (PinnedFleet | FleetOverTheAir) & ClientSessionOptions;

/**
 * The login, the client key and the stores of a session, and replacements for the clock, the network and the
 * cryptography.
 */
export interface ClientSessionOptions {
  /** The organisation whose account service issued the access token. */
  readonly tenant: string;
  /** The access token: a JWT that names the client key by its thumbprint. */
  readonly accessToken: Secret<string>;
  /**
   * Returns a new access token of the same account. The client calls it shortly before the access token
   * expires, and when the nodes refuse it.
   */
  readonly renewAccessToken?: (refused: Secret<string>) => Promise<Secret<string>>;
  /** The claim of the access token that names the account, as in the nodes' configuration. Default `sub`. */
  readonly subjectClaim?: string;
  /** The key of this device, with which it signs its requests. The access token must name it. */
  readonly clientKey: ClientKey;
  /** Where the client saves unfinished operations, so that it can continue them after a crash. */
  readonly pendingStore: PendingStore;
  /** Replaces the global `fetch`. */
  readonly fetch?: Fetch;
  /** Replaces the system clock. */
  readonly clock?: Clock;
  /** Replaces the system's source of random bytes. */
  readonly random?: Random;
  /** Replaces the built-in Argon2id, for example with a native one. */
  readonly argon2id?: Argon2id;
  /** Replaces the verification of ECDSA P-256 signatures. */
  readonly verify?: Verify;
  /**
   * How long one operation waits for nodes in total, in milliseconds. Default 45,000. By then the client has
   * saved what it began, and the next operation continues it.
   */
  readonly patienceMs?: number;
  /** Origins that may use each new passkey, besides the one that makes it: your pages and your apps. */
  readonly passkeyOrigins?: readonly string[];
  /**
   * Called with the proof that an HSM token certified two successors, once for each node. The client rejects the
   * second successor and continues with the other nodes. Send the proof to the operator and to the witnesses.
   */
  readonly onFork?: (fork: Fork) => void;
  /** Index in the fleet entry of the node to ask first. By default a random one. */
  readonly first?: number;
}

/** Ten guesses, a week to cancel a change, and a month until a locked key is destroyed. */
export const DEFAULT_POLICY: Policy = {
  guesses: PASSCODE_GUESSES_MAX,
  coolingOffSeconds: 7 * 86_400,
  graceSeconds: 30 * 86_400,
};

/** Makes a write a compare-and-swap. Without these options, it overwrites whatever the slot holds by then. */
export interface SwapOptions {
  /**
   * The version that you saw in the slot: `status.registration?.digest ?? 'unused'`. The result is `superseded` if
   * another device has written since, even if `finish` continues the write later.
   */
  readonly replaces?: SlotVersion;
  /** Like `replaces`, but names the generation that you saw. The device then saves nothing to finish later. */
  readonly basedOn?: number;
  /** @internal With `replaces`: saves nothing to finish later. */
  readonly isTransient?: boolean;
  /** @internal Called between the votes and the activation. False gives `superseded`. */
  readonly precondition?: (() => Promise<boolean>) | undefined;
}

/** Options of a deposit. */
export interface DepositOptions extends SwapOptions {
  /** Guesses and waiting times. Default: `DEFAULT_POLICY`. */
  readonly policy?: Policy;
  /** How the device hardens the passcode. Default: `DEFAULT_KDF`. */
  readonly kdf?: KdfParameters;
  /**
   * The result of `recover`. Its owner key approves the deposit. By default the owner key of the deposited secret
   * approves it.
   */
  readonly authority?: Authority;
  /** An owner key that this device keeps (`ownerFrom`), instead of `authority`. Calls also take its backup key here. */
  readonly owner?: Owner;
  /**
   * A reset order: `tenant/free` statements signed by two of the tenant's staff. Once the waiting time is over,
   * nodes disregard the account's existing registrations.
   */
  readonly resetOrder?: readonly Signed[];
  /** A public text. The client saves it with the deposit, and returns it when the deposit is active. */
  readonly note?: string;
  /** The encoded credential, if the recovery method is a passkey. `PasskeyClient.addPasskey` sets it. */
  readonly credential?: Uint8Array;
  /** @internal No owner key approves the deposit. */
  readonly withoutApproval?: boolean;
  /** @internal The minimum PIN length with which `choosePasscode` accepted the input. */
  readonly pinDigits?: number;
  /** @internal Marks the input as a passcode that nobody knows. */
  readonly isStandIn?: boolean;
}

/** Options of `recover`. */
export interface RecoverOptions {
  /**
   * Returns the key as soon as the confirmation is saved on this device, and sends it afterwards. Until it
   * arrives the guess counts as a wrong one, so choose this only with stores that survive a crash. It has no
   * effect on the last guess.
   */
  readonly confirmLater?: boolean;
  /**
   * Called before a guess at a passcode from before the fleet was restored. The guess waits for it. If it throws,
   * so does `recover`, and no guess is made. It must not await a call of this vault, which would wait for `recover`.
   */
  readonly onRestored?: ((snapshot: FromSnapshot) => unknown) | undefined;
  /** @internal For a recovery by contacts, which sends the same bytes again after the waiting time. */
  readonly blind?: Uint8Array;
}

/** Options of `remove`. */
export interface RemoveOptions
  extends Pick<DepositOptions, 'policy' | 'authority' | 'owner' | 'resetOrder'>,
    SwapOptions {
  /** The fleet to which the key moved. It tells the operator of this fleet how many people have left. */
  readonly movedTo?: Id;
  /** Where to save the unfinished deletion, in place of the client's store. Only a call with the same store continues it. */
  readonly pendingStore?: PendingStore;
}
