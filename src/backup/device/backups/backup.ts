/**
 * Backs up a folder. The first backup makes the backup key and deposits it with the fleet under the passcode
 * (account/passcode.ts). Later backups do not need the person, but the account must allow them (key-check.ts).
 */
import type { NewSecretPrompt } from '#platform/prompts';
import { fail } from '#protocol/base';
import { checkBackupPaths } from '../../create/archive.ts';
import { headerFor } from '../../format/header.ts';
import { setPasscode } from '../account/passcode.ts';
import type { Session } from '../account/session.ts';
import { CONFIRMED, type Progress } from '../ui.ts';
import { checkKey } from './key-check.ts';
import { type BackupOptions, DEFAULT_OPTIONS } from './preflight.ts';
import { failWithRisks, warnOfRisks } from './risks.ts';
import { type BackupResult, type Recipient, runBackup } from './run-backup.ts';

/**
 * Backs up a folder under the account's key.
 * @param target a folder, created if missing, or `s3://BUCKET/PREFIX`
 * @param onNewKey called after the first backup has made the key, while the key is still in memory
 * @throws `other-than-before` if the backup looks like an accident, and errors of `writeVersion`
 */
export async function backUp(
  session: Session,
  folder: string,
  target: string,
  askNew: NewSecretPrompt,
  progress: Progress,
  options: BackupOptions = DEFAULT_OPTIONS,
  onNewKey?: () => Promise<void>,
): Promise<BackupResult> {
  await checkBackupPaths(folder, target);
  const makeKey = async (): Promise<void> => {
    await setPasscode(session, askNew, { confirm: CONFIRMED });
    await onNewKey?.();
  };
  const recipient = await recipientInFleet(session, options.x25519, makeKey);
  return runBackup(session.home, folder, target, recipient, progress, options).catch(
    failWithRisks(recipient.risks, session.log),
  );
}

/**
 * Returns for whom this device encrypts, after the fleet was asked about that key.
 * @param makeKey called if this device has no key
 * @throws `superseded`, `not-found` or `locked` if the account allows no backup; `configuration` without a key
 */
export async function recipientInFleet(
  session: Session,
  x25519: boolean | undefined,
  makeKey?: () => Promise<void>,
): Promise<Recipient> {
  const { key, refusal, risks } = await checkKey(session);
  if (key !== undefined) return { header: headerFor(key.header, x25519), recordKey: key.recordKey, risks };
  warnOfRisks(risks, session.log);
  if (refusal !== undefined) throw refusal;
  if (makeKey === undefined)
    return fail(
      'configuration',
      'this device has no backup key yet: make a backup, or run holdfast passcode set',
    );
  await makeKey();
  return recipientInFleet(session, x25519);
}
