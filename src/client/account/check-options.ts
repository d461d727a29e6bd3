/** Validates the options of `openBackupAccount`. */
import { fail } from '#protocol/base';
import { requireRequestGlobals } from '../vault/transport/platform-fetch.ts';
import type { BackupAccountOptions } from './options.ts';

/** @throws `configuration` */
export function checkOptions(options: BackupAccountOptions): void {
  if (typeof options?.userId !== 'string' || options.userId === '')
    fail('configuration', 'pass "userId": a string that names the person who is signed in');
  const { profile, login, remote, keep = 'backup-key' } = options;
  if (!['backup-key', 'owner-key', 'cancel-key'].includes(keep))
    fail('configuration', 'keep: expected "backup-key", "owner-key" or "cancel-key"');
  if (profile === undefined && (remote === undefined || login !== undefined))
    fail('configuration', 'pass "profile" and "login" for a fleet, or only "remote" to work without one');
  if (profile !== undefined) requireRequestGlobals();
  if (remote === undefined) return;
  if (typeof remote?.put !== 'function')
    fail('configuration', 'pass "remote": a storage, such as serverStorage({ url })');
  if (profile !== undefined && login === undefined) fail('configuration', 'pass "login" with "profile"');
  if (keep !== 'backup-key')
    fail('configuration', 'keep: with "remote", the device must keep the backup key');
}
