/** `openBackupAccount` with the defaults of Node. */
import { join } from 'node:path';
import { BackupAccount } from '../../account/backup-account.ts';
import { SharedStore } from '../../account/device/shared-store.ts';
import type { BackupAccountOptions } from '../../account/options.ts';
import { connect, readProfile } from './connect.ts';
import { defaultFolder, fileStorage } from './files.ts';

/**
 * Opens an account with Node's defaults. On Node, `@holdfast/client` exports this function as `openBackupAccount`.
 * It connects with this module's `connect`. By default the keys are in `holdfast-client/keys` in the user's
 * application state folder, unencrypted, in files that only that user can read. Each service has its own key list
 * there.
 * @param options the profile or the path of its file, the person's id, and the login
 * @returns the account; keep it while this person is signed in
 * @throws `configuration` without a `userId`
 * @example
 * const account = openBackupAccount({ profile: 'profile.json', userId: name, login: () => login() });
 */
export function openBackupAccount(options: BackupAccountOptions): BackupAccount {
  return new BackupAccount(options, async () => ({
    profile: (await readProfile(options.profile)).profile,
    storage: fileStorage(defaultFolder()),
    keyStore: fileStorage(join(defaultFolder(), 'keys')),
    share: (stores) => new SharedStore(stores),
    connect,
  }));
}
