/** `Backups` with the files of a phone, and the app's server as its storage. */
import type { BackupAccount } from '../../account/backup-account.ts';
import { Backups } from '../../backups/backups.ts';
import { withoutDots } from '../../backups/local/listed-databases.ts';
import type { BackupsOptions } from '../../backups/options.ts';
import { absolutePath, fileSystemOf } from './files.ts';
import { historyStateOn, type ServerOptions, serverStorageOn } from './history-settings.ts';
import type { MobilePlatform } from './platform.ts';

/** Options of `openBackups` on a phone. Paths are absolute, or `file:` URLs. `url` and `headers` are by default the account's. */
export interface MobileBackupsOptions
  extends Omit<BackupsOptions, 'account' | 'remote'>,
    Partial<ServerOptions> {}

const locate = (path: string, base?: string): string => withoutDots(absolutePath(path, base));

/**
 * Opens `Backups` on a phone.
 * @param root the folder of the SDK's state
 */
export function openMobileBackups(
  platform: MobilePlatform,
  account: BackupAccount,
  root: string,
  options: MobileBackupsOptions,
): Backups {
  const { files, primitives, deflatesSlowly } = platform;
  const { url, headers, compressFiles = !deflatesSlowly, ...common } = options;
  return new Backups(
    {
      ...common,
      compressFiles,
      account,
      remote: url === undefined ? undefined : serverStorageOn(platform, { url, ...(headers && { headers }) }),
    },
    {
      locate,
      mayCreate: files.mayCreate,
      files: (signal) => fileSystemOf(files, primitives.sha256, signal),
      primitives,
      stateOf: (accountId) => historyStateOn(platform, root, accountId),
    },
  );
}
