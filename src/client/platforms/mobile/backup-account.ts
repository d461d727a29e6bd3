/** `openBackupAccount` for a phone, which also opens backups and histories. */
import { BackupAccount } from '../../account/backup-account.ts';
import type { BackupAccountOptions } from '../../account/options.ts';
import type { AccountPlatform } from '../../account/session.ts';
import type { Backups } from '../../backups/backups.ts';
import type { ConnectOptions } from '../../vault/connect.ts';
import { changes } from '../../vault/connection.ts';
import type { CallOptions } from '../../vault/results.ts';
import { type MobileBackupsOptions, openMobileBackups } from './backups.ts';
import { type MobileVault, rootIn } from './connect.ts';
import { type ServerOptions, serverStorageOn } from './history-settings.ts';
import type { MobilePlatform } from './platform.ts';

/** Options of `openBackupAccount` on a phone. */
export interface MobileAccountOptions
  extends Omit<BackupAccountOptions, 'fetch' | 'primitives' | 'storage' | 'remote' | 'stateFolder'> {
  /** Where your app's server runs `historyHandler`. With it, the account needs no fleet. Keep passing it after you have added one. */
  readonly url?: ServerOptions['url'];
  /** Gives the headers of this person's login, for that server. */
  readonly headers?: ServerOptions['headers'];
  /** The folder for this device's state. Keep it out of the system's cloud backup. */
  readonly folder: string;
}

/** An account that also opens the person's backups. */
export interface MobileBackupAccount extends BackupAccount {
  /**
   * Opens the backups of the app's folder and database. They use the same history that `openHistory` opens by
   * default.
   * @param options your app's server, the folder, and the database if there is one
   * @returns the backups; keep them for as long as the account
   * @throws `configuration` if an option is missing; `path` for a folder that is not absolute
   */
  openBackups(options: MobileBackupsOptions): Backups;

  /**
   * Returns the lower-level vault, as `BackupAccount.vault` does.
   * @param options a signal
   * @returns the vault, with `openHistory`
   */
  vault(options?: CallOptions): Promise<MobileVault>;
}

interface MobileAccountPlatform extends Pick<AccountPlatform, 'storage' | 'keyStore'> {
  readonly device: MobilePlatform;
  connect(options: ConnectOptions): Promise<MobileVault>;
}

/** Turns the address of the app's server into the account's `remote`. */
function withRemote(options: MobileAccountOptions, device: MobilePlatform): BackupAccountOptions {
  if (options.url === undefined) return options;
  const { url, headers, ...rest } = options;
  return {
    ...rest,
    remote: serverStorageOn(device, { url, ...(headers && { headers }) }),
    // A native app sets its passkey callbacks for each action.
    get passkeys() {
      return options.passkeys;
    },
  };
}

export function openMobileAccount(
  options: MobileAccountOptions,
  { device, ...platform }: MobileAccountPlatform,
): MobileBackupAccount {
  const account = new BackupAccount(withRemote(options, device), async () => {
    // Install the native primitives now: computing a state derives public keys even before any connection, which is
    // slow without a JIT.
    (await changes()).usePrimitives(device.primitives);
    return { ...platform, profile: options.profile };
  });
  return Object.assign(account, {
    openBackups: (backups: MobileBackupsOptions) =>
      openMobileBackups(device, account, rootIn(options.folder), backups),
  }) as MobileBackupAccount;
}
