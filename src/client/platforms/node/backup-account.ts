/** `openBackupAccount` with the defaults of Node. */
import { join, resolve } from 'node:path';
import { fail } from '#protocol/base';
import { BackupAccount } from '../../account/backup-account.ts';
import { SharedStore } from '../../account/device/shared-store.ts';
import type { BackupAccountOptions } from '../../account/options.ts';
import { connect, readProfile } from './connect.ts';
import { defaultFolder, fileStorage } from './files.ts';

/**
 * Opens an account with Node's defaults. On Node, `@holdfast/client` exports this function as `openBackupAccount`.
 * It connects with this module's `connect`. By default the keys are in `holdfast-client/keys` in the user's
 * application state folder, unencrypted, in files that only that user can read. Each service has its own key list
 * there. The option `stateFolder` names another folder.
 * @param options the person's id; and `remote`, or the profile (or the path of its file) and the login, or all three
 * @returns the account; keep it while this person is signed in
 * @throws `configuration` without a `userId`
 * @example
 * const account = openBackupAccount({ profile: 'profile.json', userId: name, login: () => login() });
 */
export function openBackupAccount(options: BackupAccountOptions): BackupAccount {
  const { profile, stateFolder, keyStore, storage: ownStorage } = options ?? {};
  const own = stateFolder === undefined ? undefined : resolve(stateFolder);
  const account = new BackupAccount(options, async () => {
    const folder = own ?? defaultFolder();
    const storage = fileStorage(folder);
    return {
      profile: profile === undefined ? undefined : (await readProfile(profile)).profile,
      storage,
      keyStore: fileStorage(join(folder, 'keys')),
      share: (stores) => new SharedStore(stores),
      connect: (connecting) => connect(own === undefined ? connecting : { storage, ...connecting }),
    };
  });
  // All of a user's programs share the default folder, and only a profile tells two apps' users apart.
  if (profile === undefined && own === undefined && !(keyStore && ownStorage))
    fail(
      'configuration',
      'without a profile, pass "stateFolder": a folder of your app for the keys of this device',
    );
  return account;
}
