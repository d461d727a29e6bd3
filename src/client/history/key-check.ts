/** Checks backup keys with the vault, and keeps a device from writing under a key that was replaced. */
import { fail, HoldfastError, isoSeconds } from '#protocol/base';
import { ownerOf } from '#protocol/client';
import { secretOf } from '../vault/account.ts';
import type { KeyAccess } from '../vault/reading/health.ts';
import type { CheckKeyOptions } from '../vault/results.ts';
import { abortable } from '../vault/transport/abort.ts';
import { isRetryable } from '../vault/transport/retryable.ts';
import { union } from './device-state.ts';
import type { Entries } from './entry.ts';
import { Epoch } from './format/epoch.ts';
import type { Session, Setup } from './session.ts';
import type { BackedUp } from './types.ts';

/**
 * How long a prune reuses the vault's confirmation of the key. This is no less safe, because a prune also runs if
 * the vault does not answer at all.
 */
const CONFIRMATION_LIFETIME_MS = 5 * 60_000;

type Question<T> = (vault: NonNullable<Setup['vault']>, key: Uint8Array) => Promise<T>;

/**
 * Asks the vault a question, and tolerates failures, because an outage must not stop backups.
 * @returns undefined if there is no answer, for any reason but an abort
 */
async function ask<T>(session: Session, question: Question<T>): Promise<T | undefined> {
  const { setup, signal } = session;
  const { vault, backupKey } = setup;
  session.isVaultUnavailable = false;
  try {
    return vault && (await abortable(() => question(vault, backupKey.reveal()), signal));
  } catch (error) {
    if (error instanceof HoldfastError && error.code === 'aborted') throw error;
    session.isVaultUnavailable = isRetryable(error);
    return undefined;
  }
}

const isKnownAsReplaced = async ({ setup }: Session): Promise<boolean> =>
  (await setup.state.read()).replaced.includes(setup.keys.current.keyId);

/**
 * Asks the vault whether the key is current, and remembers the answer. A late answer "current" does not override a
 * replacement that another call has found meanwhile.
 */
async function askState(session: Session, options: CheckKeyOptions = {}) {
  const askedMs = Date.now();
  const wasReplaced = await isKnownAsReplaced(session);
  const answer = await ask(session, (vault, key) =>
    vault.checkKey(key, { ...options, signal: session.signal }),
  );
  session.setup.confirmation.askedMs = answer === 'current' ? askedMs : undefined;
  if (answer === 'replaced') await rememberReplaced(session, true);
  if (answer === 'current' && wasReplaced) await rememberReplaced(session, false);
  return answer;
}

function rememberReplaced({ setup }: Session, isReplaced: boolean): Promise<void> {
  const { keyId } = setup.keys.current;
  return setup.state.update(({ replaced }) => ({
    replaced: isReplaced ? union(replaced, [keyId]) : replaced.filter((other) => other !== keyId),
  }));
}

/**
 * Checks that the key is not replaced. Throws `superseded`, `not-found` or `cooling-off` otherwise.
 * @returns whether a fleet answered
 */
async function requireCurrentKey(session: Session, options?: CheckKeyOptions): Promise<boolean> {
  const answer = await askState(session, options);
  if (answer === 'nothing')
    fail('not-found', 'the vault has no key, so no passcode would open this history: store the key first');
  if (answer === 'replaced') await refuseWaitingKey(session);
  await refuseReplacedKey(session);
  return answer !== undefined;
}

/**
 * Checks the key before a backup, unless the caller already has. It sends further requests only if the
 * passcode has no guesses left.
 * @throws as `requireCurrentKey`
 */
export async function checkKeyForBackup(
  session: Session,
): Promise<Pick<BackedUp, 'keyChecked' | 'lockedOut'>> {
  if (session.setup.isKeyChecked && !(await isKnownAsReplaced(session)))
    return { keyChecked: true, lockedOut: false };
  let hasGuesses = false;
  const keyChecked = await requireCurrentKey(session, {
    onGuessesLeft: (left) => {
      hasGuesses = left > 0;
    },
  });
  return { keyChecked, lockedOut: keyChecked && !hasGuesses && (await isLockedOut(session)) };
}

/**
 * Checks the key with the vault, even though the caller already has, if the storage suggests that another device
 * has turned backups off: it has the marker for that, or no snapshot at all.
 * @throws as `requireCurrentKey`; `unreachable` if the marker exists and no fleet answers
 */
export async function checkKeyIfTurnedOff(
  session: Session,
  { mayBeTurnedOff, entries }: Entries & { readonly mayBeTurnedOff: boolean },
): Promise<void> {
  if (!session.setup.isKeyChecked) return;
  if (mayBeTurnedOff) {
    if (!(await requireCurrentKey(session)))
      fail('unreachable', 'another device has turned backups off, and no fleet says that they are on again');
  } else if (entries.every(({ record }) => record === undefined)) await requireCurrentKey(session);
}

/**
 * Checks the key before a prune. It reuses the answer if a backup has just got one.
 * @throws as `requireCurrentKey`
 */
export async function checkKeyForPrune(session: Session): Promise<void> {
  const ageMs = Date.now() - (session.setup.confirmation.askedMs ?? Number.NEGATIVE_INFINITY);
  const isRecent = ageMs >= 0 && ageMs < CONFIRMATION_LIFETIME_MS;
  if (isRecent || session.setup.isKeyChecked) await refuseReplacedKey(session);
  else await requireCurrentKey(session);
}

/**
 * Throws `cooling-off` if this is the new key of a reset that is still in its waiting time. That person has
 * forgotten the passcode, so advice to recover the key would be useless.
 */
async function refuseWaitingKey(session: Session): Promise<void> {
  const access = await askAccess(session);
  if (access?.kind !== 'replaced' || access.untilMs === undefined) return;
  const { untilMs } = access;
  fail('cooling-off', `this key is not active yet: the account can start over from ${isoSeconds(untilMs)}`, {
    untilMs,
  });
}

/**
 * Requires a fleet to confirm the key. Deletions call it after the listing, and never go ahead during an
 * outage.
 * @throws as `requireCurrentKey`; `unreachable`
 */
export async function requireConfirmedKey(session: Session): Promise<void> {
  if (session.setup.vault === undefined) fail('configuration', 'a deletion needs the option "vault"');
  if (!(await requireCurrentKey(session)))
    fail('unreachable', 'no fleet confirms that this key is current, so nothing was deleted');
}

/** Whether the passcode is locked, and no other recovery method gives this key back. */
async function isLockedOut(session: Session): Promise<boolean> {
  const access = await askAccess(session);
  return access?.kind === 'locked' && access.spare === undefined;
}

async function askAccess(session: Session): Promise<KeyAccess | undefined> {
  const { setup, signal } = session;
  const health = await ask(session, async ({ account }) =>
    account?.health(ownerOf(setup.backupKey), { signal }),
  );
  return health?.access;
}

/**
 * Refuses a key that this device knows to be replaced.
 * @throws `superseded` if any call on this device has heard of a rotation
 */
export async function refuseReplacedKey(session: Session): Promise<void> {
  if (await isKnownAsReplaced(session))
    fail('superseded', 'this backup key was replaced: recover the current one with the passcode');
}

/**
 * Identifies the unknown keys in the storage. Call it after the listing: an unknown key is certain not to be a
 * later one only if it was listed before the vault answered "current".
 * @param keyIds the ids of keys that this device lacks
 * @param hasWritten whether there are snapshots under the device's own key. Their records would list all
 *   earlier keys.
 * @returns the earlier epochs, and whether one of the other unknown keys may be a later one
 */
export async function identifyKeys(
  session: Session,
  keyIds: readonly string[],
  hasWritten: boolean,
): Promise<{ readonly earlier: readonly Epoch[]; readonly mayBeReplaced: boolean }> {
  const { state, keys } = session.setup;
  const pairOf = (keyId: string): string => `${keys.current.keyId}/${keyId}`;
  const { foreign } = await state.read();
  const areForeign = keyIds.every((keyId) => foreign.includes(pairOf(keyId)));
  // Check the device's saved state as well as the listing. (Attack: the thief deletes everything under the
  // new key, and adds a snapshot.)
  if (areForeign && !(await isKnownAsReplaced(session))) return { earlier: [], mayBeReplaced: false };

  const answer = await askState(session);
  if (answer !== 'current') {
    if (hasWritten) await rememberReplaced(session, true);
    return { earlier: [], mayBeReplaced: true };
  }
  const found = await ask(session, (vault, key) => vault.earlierKeys(key, { signal: session.signal }));
  if (found === undefined) return { earlier: [], mayBeReplaced: true };
  const earlier = found.map((key) => Epoch.of(secretOf(key)));
  const others = keyIds.filter((keyId) => !earlier.some((epoch) => epoch.keyId === keyId));
  await state.update((before) => ({ foreign: union(before.foreign, others.map(pairOf)) }));
  return { earlier, mayBeReplaced: false };
}

export const refuseUnknownKey = ({ isVaultUnavailable }: { readonly isVaultUnavailable: boolean }): never =>
  fail(
    'superseded',
    'this device has seen signs of another key, and no fleet confirms that this key is current: recover the current key, or try again when the fleet answers',
    isVaultUnavailable ? { unconfirmed: true } : {},
  );
