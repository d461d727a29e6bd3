/** `openBackupAccount` with the usual libraries of React Native. */
import { fail } from '#protocol/base';
import {
  type MobileAccountOptions,
  type MobileBackupAccount,
  openMobileAccount,
} from '../mobile/backup-account.ts';
import { connect, type Libraries, platformOf, withErrorCodes } from './connect.ts';
import { type ExpoSecureStore, secureKeyStore } from './secure-store.ts';

/** Options of `openBackupAccount` in React Native. */
export interface ReactNativeAccountOptions extends MobileAccountOptions {
  /** The libraries of `connect`. Unless you pass a `keyStore`, add all exports of expo-secure-store. */
  readonly libraries: Libraries & { readonly secureStore?: ExpoSecureStore };
}

/**
 * Opens an account as `openBackupAccount` of `@holdfast/client` does, with native cryptography. The keys are in
 * expo-secure-store, where a background task can read them after the first unlock. That is untried on a device.
 * @param options the person's id, a folder and the libraries; and your server's `url`, or the profile and the login, or all
 * @returns the account, which also opens backups. Keep it while this person is signed in.
 * @throws `configuration` without a `userId`, or if a library is missing
 */
export function openBackupAccount({ libraries, ...options }: ReactNativeAccountOptions): MobileBackupAccount {
  const device = platformOf(libraries);
  const { storage, secureStore } = libraries;
  if (!secureStore && !options.keyStore) fail('configuration', '"libraries" lacks "secureStore"');
  return openMobileAccount(options, {
    device,
    storage: withErrorCodes(storage),
    keyStore: secureStore && secureKeyStore(secureStore),
    connect: (connecting) => connect({ ...connecting, folder: options.folder, libraries }),
  });
}
