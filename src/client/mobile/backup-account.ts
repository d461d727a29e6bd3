/** `openBackupAccount` for a phone, whose vaults also open histories. */
import { BackupAccount } from '../backup-account/backup-account.ts';
import type { AccountPlatform } from '../backup-account/context.ts';
import type { BackupAccountOptions } from '../backup-account/options.ts';
import type { ConnectOptions } from '../vault/connect.ts';
import { changes } from '../vault/connection.ts';
import type { CallOptions } from '../vault/results.ts';
import type { MobileVault } from './connect.ts';
import type { NativePrimitives } from './platform.ts';

/** Options of `openBackupAccount` on a phone. */
export interface MobileAccountOptions extends Omit<BackupAccountOptions, 'fetch' | 'primitives' | 'storage'> {
  /** For this device's state. Keep it out of the system's cloud backup. */
  readonly folder: string;
}

/** An account whose vault also opens the person's message history. */
export interface MobileBackupAccount extends BackupAccount {
  /**
   * Connects to the lower layer, as `BackupAccount.vault` does.
   * @param options a signal
   * @returns the vault, with `openHistory`
   */
  vault(options?: CallOptions): Promise<MobileVault>;
}

interface MobileAccountPlatform extends Pick<AccountPlatform, 'storage' | 'keyStore'> {
  readonly primitives: NativePrimitives;
  connect(options: ConnectOptions): Promise<MobileVault>;
}

export function openMobileAccount(
  options: MobileAccountOptions,
  { primitives, ...platform }: MobileAccountPlatform,
): MobileBackupAccount {
  return new BackupAccount(options, async () => {
    // Each state derives public keys, also before any connection. That is slow without a JIT.
    (await changes()).usePrimitives(primitives);
    return { ...platform, profile: options.profile };
  }) as MobileBackupAccount;
}
