/**
 * Implements the calls of a `Vault` that try a passcode or a code, or count the guesses. `Vault` documents
 * them.
 */

import { fromUtf8, HoldfastError, requireRecord, Secret, utf8 } from '#protocol/base';
import {
  guessesLeft,
  type Input,
  type Recovered,
  type RecoveredByPasskey,
  readRecoveryCode,
} from '#protocol/client';
import { PASSCODE, RECOVERY_CODE, type Registration } from '#protocol/registration';
import { type Account, keeps } from './account.ts';
import type { RecoveredByContacts } from './changes/contacts.ts';
import { refuseIfChanged, settle, told } from './changes/interrupted.ts';
import { conflictsMember } from './fleet-restore/conflicts.ts';
import type { RecoverOptions } from './low-level/options.ts';
import { hasCode, passcodeInputs, refuseCode, refuseTooShort } from './passcode/encoding.ts';
import type { PasskeyOptions } from './passkeys/passkey-client.ts';
import type { VaultStatus } from './results.ts';
import { ignoreFleetFailure } from './transport/fleet-failure.ts';

export async function readStatus(account: Account): Promise<VaultStatus> {
  const { client, fleet } = account;
  const outcomes = [await settle(account, PASSCODE), await settle(account, RECOVERY_CODE)] as const;
  const { registration, reports, locked, fromSnapshot } = requireRecord(await client.status(PASSCODE));
  const isStored = registration !== undefined && !registration.core.tombstone;
  const left = isStored ? guessesLeft(fleet, registration, reports, 0) : 0;
  const waitMs =
    isStored && !locked && left < registration.core.policy.guesses ? await client.wait(PASSCODE) : 0;
  // Mark the outcomes as reported only now: if an earlier step had thrown, the app would never have seen
  // them.
  await told(account, PASSCODE, outcomes[0]);
  await told(account, RECOVERY_CODE, outcomes[1]);
  const notices = {
    ...(outcomes[0] && { interrupted: outcomes[0] }),
    ...(outcomes[1] && { interruptedCode: outcomes[1] }),
    ...(fromSnapshot && { fromSnapshot }),
    ...(await conflictsMember(account.pendingStore, client.slot(PASSCODE))),
  };
  if (!isStored) return { kind: 'nothing', ...notices };
  if (locked) return { kind: 'locked', ...notices };
  if (left > 0) return { kind: 'stored', guessesLeft: left, waitMs, ...notices };
  // The same passcode finishes a last guess that was interrupted on this device.
  const { attempt } = await account.pendingStore.load(client.slot(PASSCODE));
  const withoutOthers = reports.map((report) => ({ ...report, tried: 0 }));
  const isLastAttempt =
    attempt?.digest === registration.digest &&
    guessesLeft(fleet, registration, withoutOthers, attempt.attempt) === 0;
  if (isLastAttempt) return { kind: 'stored', guessesLeft: 1, waitMs: 0, ...notices };
  return { kind: 'locked', isUnsettled: true, ...notices };
}

export async function prepare(account: Account, options: RecoverOptions): Promise<void> {
  await settle(account, PASSCODE);
  await account.client.prepare(PASSCODE, options);
}

export async function guessPasscode(
  account: Account,
  passcode: string | Input,
  { confirmLater = false, onRestored }: RecoverOptions,
): Promise<Recovered> {
  const { client } = account;
  const isText = typeof passcode === 'string';
  const [input] = isText
    ? await passcodeInputs(utf8(passcode), () => client.registration(PASSCODE))
    : [passcode];
  await refuseIfChanged(account, PASSCODE);
  const text = fromUtf8(input.reveal());
  await refuseRecoveryCode(account, text);
  if (isText) await refuseTooShort(text, () => client.registration(PASSCODE));
  return client.recover(PASSCODE, input, { confirmLater, onRestored });
}

async function refuseRecoveryCode(account: Account, text: string): Promise<void> {
  // Try the input as a recovery code, which costs no guess. Its form alone is no proof: a passcode may look
  // like a code.
  if (
    hasCode(text) &&
    (await guessCode(account, readRecoveryCode(text)).catch(ignoreFleetFailure))?.kind === 'opened'
  )
    refuseCode();
}

/**
 * Tries a recovery code here, and then in the retiring fleets. It may still be there if a move was
 * interrupted, or if it opens an earlier key.
 */
export async function guessCode(account: Account, input: Input): Promise<Recovered> {
  const guess = async (at: Account): Promise<Recovered> => {
    await refuseIfChanged(at, RECOVERY_CODE);
    return at.client.recover(RECOVERY_CODE, input);
  };
  let got = await guess(account);
  for (const at of account.elsewhere('retiring')) {
    if (got.kind === 'nothing') got = await guess(at);
    else if (got.kind === 'wrong') {
      const there = await guess(at).catch(ignoreFleetFailure);
      if (there?.kind === 'opened') return there;
    }
  }
  return got;
}

/**
 * Tries a passkey here, and then in the retiring fleets. An assertion is valid for one fleet, so the person
 * may be asked twice.
 */
export async function askPasskey(account: Account, options?: PasskeyOptions): Promise<RecoveredByPasskey> {
  let refusal: HoldfastError | undefined;
  for (const { client } of [account, ...account.elsewhere('retiring')]) {
    try {
      const got = await client.recoverByPasskey(options);
      if (got.kind !== 'nothing') return got;
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code !== 'passkey-refused') throw error;
      refusal = error;
    }
  }
  if (refusal !== undefined) throw refusal;
  return { kind: 'nothing' };
}

/** Sets `replaced` on a recovery's result if the passcode protects another key than the recovered one. */
export async function markIfReplaced<T extends Recovered | RecoveredByPasskey | RecoveredByContacts>(
  { client }: Account,
  got: T,
): Promise<T> {
  if (got.kind !== 'opened') return got;
  // Ignore errors here: the key is recovered, and must reach the app.
  const passcode = await client.registration(PASSCODE).catch(() => undefined);
  return passcode === undefined || keeps(passcode, new Secret(got.opened.secret))
    ? got
    : { ...got, replaced: true };
}

/**
 * Normalises a passcode as `recover` would.
 * @returns undefined if it cannot be the registered one
 */
export async function inputFor(registration: Registration, passcode: string): Promise<Input | undefined> {
  const inputs = await passcodeInputs(utf8(passcode), async () => registration).catch((error: unknown) => {
    if (error instanceof HoldfastError) return undefined;
    throw error;
  });
  return inputs?.[0];
}
