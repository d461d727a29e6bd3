/** `holdfast restore` for the history of an app. */
import {
  type History,
  type HistoryOptions,
  openHistory,
  type Snapshot,
  type SnapshotInfo,
} from '#client/history';
import { restoreToFolder } from '#client/history/node';
import { hasUnfinishedRestore, nodePrimitives } from '#client/internal/node';
import { EXIT, plainLine, print, printJson, say } from '#platform/output';
import { askForLines } from '#platform/prompts';
import { printTable } from '#platform/table';
import { fail, HoldfastError } from '#protocol/base';
import { readBackupKeys } from '../device/account/key64.ts';
import { unlock } from '../device/account/unlock.ts';
import { formatBytes, formatDate } from '../device/format.ts';
import type { BackupKey } from '../format/key.ts';
import { overlaps } from '../restore/path-filter.ts';
import { checkRestore } from '../restore/target.ts';
import { openHistoryStorage } from '../storage/open-history.ts';
import { type OpenOptions, progress, usesKey64, warnOfProblems } from './options.ts';
import { inAccount, unlockOf } from './unlock.ts';

const PARTLY_OTHER_KEY =
  'a part of this history has another key, so this one may have been replaced, and there may be newer snapshots';
const ALL_OTHER_KEY =
  'all of this history has another key. If you have rotated your key since its last backup, give the earlier key, or restore with the passcode. Otherwise this key was replaced, or is not the right one';

async function withHistory<T>(
  from: string,
  options: OpenOptions,
  work: (history: History) => Promise<T>,
): Promise<T> {
  const storage = await openHistoryStorage(from);
  // The CLI's own S3 client already retries.
  const open = (key: BackupKey, vault?: HistoryOptions['vault']): History =>
    openHistory({ storage, key: key.reveal(), vault, primitives: nodePrimitives, retryDelaysMs: [] });
  const run = (history: History): Promise<T> => work(history).catch((error) => explain(error, history));
  if (!usesKey64(options))
    return inAccount(options, async (session) =>
      run(open((await unlock(session, unlockOf(options))).key, await session.account.vault())),
    );
  const keys = readBackupKeys(await askForLines('64-digit key', options.key64Fd, '--key64-fd')());
  // Until the app's first backup after a rotation, only an earlier key of the sheet opens the history.
  for (const key of keys.length > 1 ? keys : []) if (await opensAny(open(key))) return run(open(key));
  return run(open(keys[0]));
}

const opensAny = (history: History): Promise<boolean> =>
  history.list().then(
    ({ length }) => length > 0,
    () => false,
  );

/** The SDK's messages address an app. */
async function explain(error: unknown, history: History): Promise<never> {
  const next = 'To choose a snapshot, use --list and --version';
  if (error instanceof HoldfastError && error.code === 'superseded')
    fail('not-allowed', (await opensAny(history)) ? `${PARTLY_OTHER_KEY}. ${next}` : ALL_OTHER_KEY);
  if (error instanceof HoldfastError && error.code === 'not-allowed') {
    const snapshots = await history.list().catch(() => []);
    const [first, second] = snapshots.filter(({ isRival }) => isRival);
    const flaw = first?.isCorrupt ? 'a corrupt database' : 'an earlier key';
    const cause = second ? 'there are several backups' : `the only backup has ${flaw}`;
    if (first && !snapshots.some(({ isDefault }) => isDefault))
      fail(error.code, `${cause}. ${next}`, error.evidence);
  }
  if (error instanceof HoldfastError && error.code === 'storage-unfaithful')
    fail(error.code, `${error.message}. ${next}`);
  throw error;
}

async function openSnapshot(from: string, options: OpenOptions): Promise<Snapshot> {
  const snapshot = await withHistory(from, options, (history) =>
    history.open({ id: options.version, partial: true }),
  );
  const { status, earlierKey } = snapshot.info;
  if (status === 'untrusted')
    say('warning: this snapshot appeared after its key was replaced. A thief may have made it');
  else if (earlierKey)
    say(
      'warning: this snapshot has an earlier backup key. If that key was stolen, the thief can have read or made it',
    );
  if (snapshot.info.mayBeReplaced) say(`warning: ${PARTLY_OTHER_KEY}`);
  for (const { id, timeMs = 0, items } of snapshot.rivals)
    say(
      `warning: the snapshot of ${formatDate(timeMs)} (items: ${items}) may have data that this one lacks: --version ${id}`,
    );
  if (unlistedIn(snapshot) > 0) {
    say(`warning: the list of items is damaged, and lacks ${unlistedIn(snapshot)} of ${snapshot.info.items}`);
    process.exitCode = EXIT.incomplete;
  }
  return snapshot;
}

const unlistedIn = ({ info, items }: Snapshot): number => (info.items ?? 0) - items.length;

function remarkOf({ status, isDefault, isRival, isReplaced, device = '' }: SnapshotInfo): string {
  if (status !== 'ok') return status.toUpperCase();
  if (isReplaced) return 'replaced by a restore';
  return isDefault || isRival ? `last backup${device && ` of ${plainLine(device)}`}` : '';
}

function cellsOf(info: SnapshotInfo): string[] {
  const { id, earlierKey, timeMs, items, bytes = 0 } = info;
  const facts =
    timeMs === undefined ? ['?', '?', '?'] : [formatDate(timeMs), String(items), formatBytes(bytes)];
  return [id, ...facts, earlierKey ? 'earlier' : 'current', remarkOf(info)];
}

/** Lists the snapshots, or with `--version` the items of one. */
export async function listHistory(from: string, options: OpenOptions): Promise<void> {
  if (options.version !== undefined) {
    const { items } = await openSnapshot(from, options);
    if (options.json)
      return printJson(items.map(({ name, bytes }) => ({ kind: 'file', path: name, size: bytes })));
    for (const { name } of items) print(plainLine(name));
    return;
  }
  const snapshots = await withHistory(from, options, (history) => history.list());
  if (snapshots.length === 0) fail('missing', `${from} has no snapshot that your key opens`);
  if (snapshots.some(({ status }) => status === 'damaged' || status === 'missing'))
    process.exitCode = EXIT.incomplete;
  if (snapshots.some(({ mayBeReplaced }) => mayBeReplaced)) say(`warning: ${PARTLY_OTHER_KEY}`);
  if (options.json) return printJson(snapshots);
  printTable(
    ['version', 'date', 'items', 'size', 'key', ''],
    snapshots.map((snapshot) => cellsOf(snapshot).map((text) => ({ text }))),
  );
  say('To list the items of a snapshot, add --version.');
}

export async function restoreHistory(
  from: string,
  to: string,
  only: readonly string[],
  options: OpenOptions,
): Promise<void> {
  if (!hasUnfinishedRestore(to)) await checkRestore(to);
  const snapshot = await openSnapshot(from, options);
  const chosen = new Set(snapshot.items.filter(({ name }) => overlaps(only, name)));
  const absent = only.filter((path) => !snapshot.items.some(({ name }) => overlaps([path], name)));
  if (absent.length > 0 && chosen.size === 0)
    fail(
      'path',
      `the snapshot holds no ${absent.map((path) => plainLine(path)).join(', no ')}: list what it holds with --list`,
    );

  const { id, status, earlierKey, isDefault, timeMs = 0 } = snapshot.info;
  say(`restoring the snapshot of ${formatDate(timeMs)}`);
  const display = progress();
  display.total?.(
    [...chosen].reduce((sum, { bytes }) => sum + bytes, 0),
    false,
  );
  const { failed } = await restoreToFolder(snapshot, to, {
    only: (item) => chosen.has(item),
    onProgress: ({ bytes }) => display.bytes(bytes),
  });
  const notRestored = [
    ...failed.map(({ name, why }) => ({ path: name, why })),
    ...absent.map((path) => ({ path, why: 'it is not in the snapshot' })),
  ];
  warnOfProblems('not restored', notRestored);
  if (notRestored.length > 0) process.exitCode = EXIT.incomplete;
  const unlisted = unlistedIn(snapshot);
  // Whoever stole an earlier key can have made a snapshot under it.
  const genuine = status === 'ok' && !earlierKey && !snapshot.info.mayBeReplaced;
  if (options.json)
    return printJson({
      version: id,
      earlierKey,
      genuine,
      notRestored,
      unlisted,
      isDefault,
      rivals: snapshot.rivals,
    });
  print(
    `Restored ${from} to ${to}${notRestored.length + unlisted > 0 ? ', but INCOMPLETE: see the warnings' : ''}.`,
  );
}
