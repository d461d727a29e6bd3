/** Turns a command's options into the account's session, and into the recovery method that recovers the backup key. */
import type { RecoveryMethodId } from '#client';
import { ALL_METHODS, PASSCODE, RECOVERY_CODE } from '#client/internal';
import { say } from '#platform/output';
import { askFor } from '#platform/prompts';
import { type Session, type SessionOptions, withAccount } from '../device/account/session.ts';
import type { Unlock } from '../device/account/unlock.ts';
import { askForRecoveryCode, type CommonOptions, homeOf, type UnlockOptions } from './options.ts';

/** Any passkey slot will do, because the person chooses the passkey in the browser. */
const ANY_PASSKEY = ALL_METHODS.find(({ kind }) => kind === 'passkey') as RecoveryMethodId;

/** Runs a command with the account of the device that its options name. */
export const inAccount = <T>(
  options: CommonOptions,
  work: (session: Session) => Promise<T>,
  how?: SessionOptions,
): Promise<T> => withAccount(homeOf(options), say, work, how);

export function unlockOf({
  passcodeFd,
  recoveryCode,
  recoveryCodeFd,
  passkey,
  ...common
}: UnlockOptions & CommonOptions): Unlock {
  if (passkey) return byPasskey(common);
  if (recoveryCode || recoveryCodeFd !== undefined) return byRecoveryCode(recoveryCodeFd);
  return { ...byPasscode(passcodeFd, common), mayUseKept: passcodeFd === undefined };
}

/** If the account has no passcode that the user knows, it asks for the recovery code or a passkey instead. */
export const byPasscode = (fd: number | undefined, common: CommonOptions): Unlock => ({
  method: PASSCODE,
  ask: askFor('Passcode', fd, '--passcode-fd'),
  instead: [byRecoveryCode(undefined), byPasskey(common)],
});

export const byRecoveryCode = (fd: number | undefined): Unlock => ({
  method: RECOVERY_CODE,
  ask: askForRecoveryCode(fd),
});

const byPasskey = (common: CommonOptions): Unlock => ({
  method: ANY_PASSKEY,
  ask: async () => (await import('./web-client.ts')).askWebClient(homeOf(common), 'key'),
});
