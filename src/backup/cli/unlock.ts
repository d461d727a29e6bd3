/** Turns a command's options into the recovery method that recovers the backup key. */
import { ALL_METHODS, PASSCODE, RECOVERY_CODE, type RecoveryMethodId } from '#client';
import { askFor } from '#platform/prompts';
import type { Unlock } from '../device/account/recovery.ts';
import type { DeviceHome } from '../device/home.ts';
import { askForRecoveryCode, type CommonOptions, homeOf, type UnlockOptions } from './options.ts';

/** Any passkey slot will do, because the person chooses the passkey in the browser. */
const ANY_PASSKEY = ALL_METHODS.find(({ kind }) => kind === 'passkey') as RecoveryMethodId;

export function unlockOf({
  passcodeFd,
  recoveryCode,
  recoveryCodeFd,
  passkey,
  ...common
}: UnlockOptions & CommonOptions): Unlock {
  if (passkey) return byPasskey(common);
  if (recoveryCode || recoveryCodeFd !== undefined) return byRecoveryCode(recoveryCodeFd);
  return {
    method: PASSCODE,
    ask: askFor('Passcode', passcodeFd, '--passcode-fd'),
    instead: insteadOfPasscode(common),
    ...(passcodeFd === undefined && { localKey: () => loadLocalKey(homeOf(common)) }),
  };
}

/** Returns the recovery methods to ask for if the account has no passcode that the user knows. */
export const insteadOfPasscode = (common: CommonOptions): readonly Unlock[] => [
  byRecoveryCode(undefined),
  byPasskey(common),
];

const byRecoveryCode = (fd: number | undefined): Unlock => ({
  method: RECOVERY_CODE,
  ask: askForRecoveryCode(fd),
});

const byPasskey = (common: CommonOptions): Unlock => ({
  method: ANY_PASSKEY,
  ask: async () => (await import('./web-client.ts')).askWebClient(homeOf(common), 'key'),
});

async function loadLocalKey(home: DeviceHome): ReturnType<NonNullable<Unlock['localKey']>> {
  const { localKey } = await import('../device/account/local-keys.ts');
  return localKey(await home.load());
}
