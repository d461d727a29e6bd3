/** Wraps a `BackupAccount` that uses the files, key store and passkeys of the host (the native app). */
import type { BackupAccountOptions } from '../../account/options.ts';
import type { AccountState } from '../../account/state/types.ts';
import { inTurn } from '../../vault/call-queue.ts';
import type { TextStorage } from '../../vault/device-state/versioned-json.ts';
import { parseProfile } from '../../vault/fleet-keys/profile.ts';
import {
  type MobileAccountOptions,
  type MobileBackupAccount,
  openMobileAccount,
} from '../mobile/backup-account.ts';
import { type ClosableStorage, closable } from '../mobile/closable-storage.ts';
import { connectMobile, vaultStorageIn } from '../mobile/connect.ts';
import type { MobilePlatform } from '../mobile/platform.ts';
import { StateReporter } from './state-reporter.ts';

export interface HostedAccountOptions extends Omit<MobileAccountOptions, 'passkeys'> {
  readonly keyStore: TextStorage;
  onState(state: AccountState): Promise<void>;
}

export type Passkeys = NonNullable<BackupAccountOptions['passkeys']>;

export class HostedAccount {
  readonly account: MobileBackupAccount;
  readonly reporter: StateReporter<AccountState>;
  readonly #options: MobileAccountOptions & { passkeys?: Passkeys | undefined };
  readonly #stores: readonly ClosableStorage[];

  /**
   * Opens the account.
   * @throws `configuration` and `path` immediately. A subscription would only show them in the state.
   */
  constructor(platform: MobilePlatform, { onState, keyStore: given, ...options }: HostedAccountOptions) {
    const { folder, profile } = options;
    if (profile !== undefined) parseProfile(profile);
    const storage = closable(vaultStorageIn(platform.files, folder));
    const keyStore = closable(given);
    this.#options = options;
    this.#stores = [storage, keyStore];
    this.account = openMobileAccount(options, {
      device: platform,
      storage,
      keyStore,
      connect: (connecting) => connectMobile(platform, { ...connecting, folder }, storage),
    });
    this.reporter = new StateReporter(this.account, onState, ({ screen }) => screen === 'signed-out');
  }

  /**
   * Runs one action with these passkey callbacks. They are set per action because they need one of the app's
   * screens, and the account outlives that screen.
   */
  withPasskeys<T>(
    passkeys: Passkeys,
    signal: AbortSignal,
    action: (account: MobileBackupAccount) => Promise<T>,
  ): Promise<T> {
    const turn = (): Promise<T> => {
      this.#options.passkeys = passkeys;
      return action(this.account);
    };
    return inTurn(`passkeys of ${this.#options.userId}`, turn, signal);
  }

  /** Rejects further use of the stores, and waits for their running operations. */
  close(): Promise<unknown> {
    return Promise.all(this.#stores.map((store) => store.close()));
  }
}
