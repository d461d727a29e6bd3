/**
 * Provides `Account`, the context that every call of a `Vault` works with, and the checks that those calls
 * share.
 */

import { equalBytes, fail, type HoldfastError, type Id, type Secret } from '#protocol/base';
import {
  type ClientCrypto,
  type Deposited,
  failInDoubt,
  failWithCause,
  ownerOf,
  TooEarly,
} from '#protocol/client';
import type { EntryFleet, Fleet } from '#protocol/fleet';
import type { Policy, Registration } from '#protocol/registration';
import type { PendingStore } from './device-state/pending-store.ts';
import type { PasskeyClient } from './passkeys/passkey-client.ts';
import { isFleetFailure } from './transport/fleet-failure.ts';

export { type Key, secretOf } from '#protocol/registration';

/** An app's policy for the passcodes that it stores. All apps of a tenant should use the same policy. */
export interface VaultPolicy extends Partial<Policy> {
  /** The fewest digits of a PIN: 4 to 6, by default 6. */
  readonly pinDigits?: number;
}

export interface Account {
  /** The low-level client, bound to the abort signal of the call. */
  readonly client: PasskeyClient;
  readonly fleet: Fleet;
  /** This fleet's description in the fleet entry. */
  readonly listed: EntryFleet;
  /** Whether the fleet takes registrations. */
  readonly isActive: boolean;
  readonly pendingStore: PendingStore;
  readonly policy: VaultPolicy;
  readonly tools: ClientCrypto;
  /** Milliseconds since 1970. */
  readonly clock: () => number;
  readonly signal: AbortSignal | undefined;
  readonly onUnreached: ((fleet: Id, error: HoldfastError) => void) | undefined;
  /** Returns the same account in each other fleet that is in one of these states. */
  elsewhere(...states: readonly ('active' | 'retiring')[]): readonly Account[];
  /**
   * Finds the account's home fleet: the active fleet that has the account, or in which it would be created.
   */
  home(): Promise<Account>;
}

/** Lists the account in this fleet, and then in each other fleet that may keep keys. */
export const inAllFleets = (account: Account): readonly Account[] => [
  account,
  ...account.elsewhere('active'),
  ...account.elsewhere('retiring'),
];

/**
 * Returns an error handler that ignores a fleet failure, and tells the app through `onUnreached` that this
 * fleet was skipped.
 */
export const skipFleet =
  ({ fleet, onUnreached }: Account) =>
  (error: unknown): undefined => {
    if (!isFleetFailure(error)) throw error;
    onUnreached?.(fleet.id, error);
  };

export type BackupKey = Secret<Uint8Array>;

/** Rejects input that is not a string. A PIN passed as a number would have lost its leading zeros. */
export const textOf = (typed: string): string =>
  typeof typed === 'string' ? typed : fail('malformed', 'a passcode, a code or a name must be a string');

export const keeps = (registration: Registration | undefined, key: BackupKey): boolean =>
  registration !== undefined && equalBytes(registration.core.ownerKey, ownerOf(key).publicKey);

export const refuseKey = (): never =>
  fail('not-allowed', 'the vault does not have this key: store it under a passcode first');

/** Returns a successful deposit, and throws the fitting error for every other outcome. */
export function requireDeposited(done: Deposited): Extract<Deposited, { kind: 'deposited' }> {
  if (done.kind === 'deposited') return done;
  if (done.kind !== 'waiting') {
    try {
      return done.kind === 'superseded'
        ? fail('stale-generation', 'another device has changed the account meanwhile')
        : failWithCause(done, 'the change is not done yet: try again');
    } catch (error) {
      if ('mayBeInForce' in done) failInDoubt(error);
      throw error;
    }
  }
  const { secondsLeft, onHold } = done;
  if (onHold)
    throw new TooEarly(
      'cooling-off',
      `changes are on hold, because the service was restored or this key is being replaced: call again in ${secondsLeft} s`,
      { secondsLeft, onHold },
    );
  throw new TooEarly('cooling-off', `the change is announced: call again in ${secondsLeft} s`, {
    secondsLeft,
  });
}
