/** Opens `Backups` with a database that the host (the native app) makes available on request. */
import { fail } from '#protocol/base';
import { Backups } from '../../backups/backups.ts';
import type { AppDatabase } from '../../backups/options.ts';
import type { BackupsState } from '../../backups/state/types.ts';
import type { MobileBackupAccount } from '../mobile/backup-account.ts';
import type { MobileBackupsOptions } from '../mobile/backups.ts';
import type { HostDatabase } from './api/describe.ts';
import { borrowFrom } from './loans.ts';
import { StateReporter } from './state-reporter.ts';

export interface HostedBackupsOptions extends Omit<MobileBackupsOptions, 'database'> {
  readonly database?: HostDatabase;
  readonly otherDatabases?: readonly HostDatabase[];
  onState(state: BackupsState): Promise<void>;
}

export interface HostedBackups {
  readonly backups: Backups;
  readonly reporter: StateReporter<BackupsState>;
  /** Stops waiting for the app's database. */
  close(): void;
}

export async function hostBackups(
  account: MobileBackupAccount,
  { onState, database: main, otherDatabases = [], ...options }: HostedBackupsOptions,
): Promise<HostedBackups> {
  const closing = new AbortController();
  if (main === undefined && otherDatabases.length > 0)
    fail('configuration', 'pass your first database as "database", and only the others as "otherDatabases"');
  const borrow = (given: HostDatabase): Promise<AppDatabase> => borrowFrom(given, closing.signal);
  const database =
    main && ([await borrow(main), ...(await Promise.all(otherDatabases.map(borrow)))] as const);
  const backups = account.openBackups({ ...options, database });
  return {
    backups,
    reporter: new StateReporter(backups, onState, () => false),
    close() {
      Backups.release(backups);
      closing.abort();
    },
  };
}
