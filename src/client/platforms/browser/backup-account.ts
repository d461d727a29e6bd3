/** `openBackupAccount` with the defaults of a browser. */
import { BackupAccount } from '../../account/backup-account.ts';
import type { BackupAccountOptions } from '../../account/options.ts';
import type { TextStorage } from '../../vault/device-state/versioned-json.ts';
import { connect } from './connect.ts';
import { Database } from './stores.ts';

/**
 * Opens an account with a browser's defaults. In a browser, `@holdfast/client` exports this function as
 * `openBackupAccount`. It connects with this module's `connect`. By default the keys are in IndexedDB, where any
 * script of your origin can read them.
 * @param options the person's id; and `remote`, or the profile and the login, or all three
 * @returns the account; keep it while this person is signed in
 * @throws `configuration` without a `userId`
 * @example
 * const account = openBackupAccount({ profile, userId: name, login: () => login() });
 */
export function openBackupAccount(options: BackupAccountOptions): BackupAccount {
  return new BackupAccount(options, async () => ({
    profile: options.profile,
    storage: new Database('holdfast'),
    keyStore: persistentKeyStore(),
    connect,
  }));
}

/**
 * Returns a key store that asks the browser not to clear the site's storage. The browser may prompt the person, or
 * refuse, so its answer is not awaited.
 */
function persistentKeyStore(): TextStorage {
  const database = new Database('holdfast-keys');
  return {
    getItem: (name) => database.getItem(name),
    names: () => database.names(),
    setItem: async (name, text) => {
      await database.setItem(name, text);
      void globalThis.navigator?.storage?.persist?.().catch(() => undefined);
    },
  };
}
