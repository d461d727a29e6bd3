/** Validates what an app passes to `Backups`. A misspelt option must not silently get its default. */
import { fail } from '#protocol/base';
import { BackupAccount } from '../account/backup-account.ts';
import { DEVICE_LENGTH_MAX } from '../history/format/record.ts';
import { storageOf } from './context.ts';
import type { AppDatabase, BackupsOptions, BackupsRestoreOptions } from './options.ts';

const NAMES: readonly (keyof BackupsOptions)[] = [
  'account',
  'remote',
  'folder',
  'database',
  'databaseKey',
  'device',
  'appVersion',
  'exclude',
  'rewrites',
  'followLinks',
  'keepDays',
  'checkBytesPerWeek',
  'overdueDays',
  'compressFiles',
  'syncsDevices',
  'retryDelaysMs',
];

function demand(isGiven: boolean, what: string): void {
  if (!isGiven) fail('configuration', `pass ${what}`);
}

function refuseUnknown(options: object, known: readonly string[]): void {
  demand(typeof options === 'object' && options !== null, 'the options as an object');
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined)
    fail('configuration', `there is no option ${JSON.stringify(unknown)}, only ${known.join(', ')}`);
}

/**
 * Refuses the options that a call does not know. Every call takes `signal`.
 * @throws `configuration`
 */
export function checkCallOptions(options: object, ...known: readonly (keyof BackupsRestoreOptions)[]): void {
  refuseUnknown(options, ['signal', ...known]);
}

const isPattern = (pattern: unknown): boolean =>
  typeof pattern === 'string' && !/(^|\/)\.{0,2}\/|(^|\/)\.{1,2}$|^$|\\|\*\*/.test(pattern);

function checkPatterns(option: string, patterns: readonly string[]): void {
  demand(
    Array.isArray(patterns) && patterns.every(isPattern),
    `"${option}" as a list of relative paths with "/" between their parts, and without "." or "**"`,
  );
  // Refuse the syntax of `.gitignore` and of shells. Read as letters, `['*', '!media']` would leave out every file.
  const unsupported = patterns.find((pattern) => /[!?[{]/.test(pattern));
  demand(
    unsupported === undefined,
    `"${option}" without "!", "?", "[" and "{", because "*" is its only wildcard: ${JSON.stringify(unsupported)}`,
  );
}

/**
 * Validates the options of `openBackups`.
 * @throws `configuration`
 */
export function checkOptions(options: BackupsOptions): void {
  refuseUnknown(options, NAMES);
  const {
    account,
    folder,
    database,
    exclude = [],
    rewrites = [],
    keepDays = 1,
    device,
    appVersion,
  } = options;
  const { checkBytesPerWeek, overdueDays, followLinks = [] } = options;
  demand(account instanceof BackupAccount, '"account", from openBackupAccount');
  demand(
    typeof storageOf(options)?.put === 'function',
    '"remote": a storage, such as serverStorage({ url })',
  );
  demand(typeof folder === 'string' && folder !== '', '"folder": the path of the app’s data');
  checkPatterns('exclude', exclude);
  checkPatterns('rewrites', rewrites);
  demand(
    Array.isArray(followLinks) && followLinks.every(isPattern),
    '"followLinks" as a list of relative paths with "/" between their parts',
  );
  demand(keepDays >= 1 && Math.floor(keepDays) === keepDays, 'a whole number from 1 on as "keepDays"');
  for (const [name, value] of Object.entries({ checkBytesPerWeek, overdueDays }))
    demand(value === undefined || value > 0, `a positive number as "${name}"`);
  for (const [name, text = ''] of Object.entries({ device, appVersion }))
    demand(
      typeof text === 'string' && text.length <= DEVICE_LENGTH_MAX,
      `up to ${DEVICE_LENGTH_MAX} characters as "${name}"`,
    );
  const { databaseKey: key = 'kept-elsewhere' } = options;
  demand(
    key === 'kept-elsewhere' || (typeof key?.get === 'function' && typeof key.set === 'function'),
    '"databaseKey" as { get, set }, or as "kept-elsewhere"',
  );
  if (database === undefined) return;
  const [first, ...others] = [database].flat();
  checkAdapter(first);
  for (const other of others) {
    if (typeof other === 'string') demand(other !== '', 'a path for each attached database');
    else checkAdapter(other);
  }
}

function checkAdapter(database: AppDatabase | string | undefined): void {
  if (typeof database !== 'object' || database === null)
    fail('configuration', 'pass an adapter as "database", or a list that begins with one');
  demand(typeof database.path === 'string' && database.path !== '', '"database.path"');
  for (const name of ['withConnection', 'whileClosed'] as const)
    demand(typeof database[name] === 'function', `the function "database.${name}"`);
}
