/** The calls of a `Vault` that try a passcode or a code, or count the guesses. `Vault` documents them. */
import { equalBytes, fail, fromUtf8, HoldfastError, requireRecord, utf8 } from '#protocol/base';
import {
  blind,
  evaluate,
  finalize,
  guessesLeft,
  harden,
  openKept,
  passcodeInputs,
  type Recovered,
  refuseShort,
} from '#protocol/client';
import { PASSCODE, parseRegistration, RECOVERY_CODE, type Registration } from '#protocol/formats';
import { loadKept } from '../kept-registration.ts';
import type { Input } from '../open-secret.ts';
import type { RecoverOptions } from '../options.ts';
import { type Account, type BackupKey, keeps, refuseKey } from './account.ts';
import { refuseIfChanged, settle, told } from './interrupted.ts';
import type { VaultStatus } from './results.ts';

export async function readStatus(account: Account): Promise<VaultStatus> {
  const { client, fleet } = account;
  const outcomes = [await settle(account, PASSCODE), await settle(account, RECOVERY_CODE)] as const;
  const { registration, reports, locked } = requireRecord(await client.status(PASSCODE));
  const isStored = registration !== undefined && !registration.core.tombstone;
  const left = isStored ? guessesLeft(fleet, registration, reports, 0) : 0;
  const waitMs =
    isStored && !locked && left < registration.core.policy.guesses ? await client.wait(PASSCODE) : 0;
  // Last, because the app does not get what is told before an error.
  await told(account, PASSCODE, outcomes[0]);
  await told(account, RECOVERY_CODE, outcomes[1]);
  const cutShort = {
    ...(outcomes[0] && { interrupted: outcomes[0] }),
    ...(outcomes[1] && { interruptedCode: outcomes[1] }),
  };
  if (!isStored) return { kind: 'nothing', ...cutShort };
  return locked
    ? { kind: 'locked', ...cutShort }
    : { kind: 'stored', guessesLeft: left, waitMs, ...cutShort };
}

export async function prepare(account: Account): Promise<void> {
  await settle(account, PASSCODE);
  await account.client.prepare(PASSCODE);
}

export async function guessPasscode(
  account: Account,
  passcode: string,
  { confirmLater = false }: RecoverOptions,
): Promise<Recovered> {
  const { client, policy } = account;
  const [input] = await passcodeInputs(utf8(passcode), () => client.registration(PASSCODE));
  refuseShort(fromUtf8(input.reveal()), policy.pinDigits);
  await refuseIfChanged(account, PASSCODE);
  return client.recover(PASSCODE, input, { confirmLater });
}

export async function guessCode(account: Account, input: Input): Promise<Recovered> {
  await refuseIfChanged(account, RECOVERY_CODE);
  return account.client.recover(RECOVERY_CODE, input);
}

export async function checkPasscode(account: Account, passcode: string, key: BackupKey): Promise<boolean> {
  const registration = await knownRegistration(account, key);
  const inputs = await passcodeInputs(utf8(passcode), async () => registration).catch((error: unknown) => {
    if (error instanceof HoldfastError) return undefined;
    throw error;
  });
  return inputs !== undefined && opens(account, registration, key, inputs[0]);
}

/** The registration of the passcode as this device last saw it. Asks the fleet only if it has none of this key. */
async function knownRegistration(account: Account, key: BackupKey): Promise<Registration> {
  const { client, memos, fleet } = account;
  if (await client.hasUnfinished(PASSCODE)) await settle(account, PASSCODE);
  const kept = await loadKept(memos, client.slot(PASSCODE));
  const known = kept && parseRegistration(kept.registration, fleet);
  const registration = keeps(known, key) ? known : await client.registration(PASSCODE);
  return registration !== undefined && keeps(registration, key) ? registration : refuseKey();
}

/** The backup key opens the OPRF key of the registration (kept-keys.ts), so no node need answer. */
async function opens({ tools }: Account, { slot, core }: Registration, key: BackupKey, input: Input) {
  const { unlockKey, kdf, secret } = core;
  const { oprfKey } =
    openKept(key, { slot, unlockKey, salt: kdf.salt, secret }, core.kept) ??
    fail('not-allowed', 'this passcode was stored without what a check needs: store it again');
  const blinded = blind(input, tools.random);
  const output = finalize(input, blinded.blind, evaluate(oprfKey, blinded.element));
  return equalBytes((await harden(output, kdf.salt, kdf, tools.argon2id)).unlock.publicKey, unlockKey);
}
