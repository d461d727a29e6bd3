/** Provides `History` and `openHistory`: the low-level interface for incremental backups. */
import { fail, systemClock } from '#protocol/base';
import { secretOf } from '../vault/account.ts';
import { memoryTexts } from '../vault/device-state/versioned-json.ts';
import { Cache } from './cache.ts';
import { chooseEntry, describeEntry, readCatalogue, rivalsIn } from './catalogue.ts';
import { check } from './check.ts';
import { openState } from './device-state.ts';
import { Epoch, Keyring } from './format/epoch.ts';
import { DEVICE_LENGTH_MAX } from './format/record.ts';
import { refuseUnknownKey } from './key-check.ts';
import { noteReading } from './lineage/unmarked.ts';
import { ManifestReader } from './manifest-reader.ts';
import { checkPrimitives, webPrimitives } from './primitives.ts';
import { deleteHistory, deleteSnapshot, prune, usage } from './prune/prune.ts';
import { RESTORE_DELAYS_MS, RETRY_DELAYS_MS } from './retry.ts';
import { Session, type Setup } from './session.ts';
import { type Snapshot, snapshotOf } from './snapshot.ts';
import type {
  BackedUp,
  BackupOptions,
  Checked,
  CheckOptions,
  HistoryCallOptions,
  HistoryOptions,
  Item,
  OpenOptions,
  Pruned,
  PruneOptions,
  SnapshotInfo,
  Usage,
} from './types.ts';
import { backUp } from './writer/backup.ts';

/**
 * The snapshots of one person's data in one storage. Any calls may run at once, on any devices. Each can throw
 * `aborted` or `unreachable`, and may then be repeated.
 */
export interface History {
  /**
   * Makes a snapshot, and uploads only what the storage lacks. It resumes an interrupted backup, and waits
   * for one that this process is running.
   * @param items everything that the snapshot should contain, including unchanged items
   * @param options the lineage markers, the items to skip, the snapshots to replace, a signal, and a progress
   *   callback
   * @returns the snapshot's id, and any warnings for the person
   * @throws `superseded` if the key was replaced; `not-found` if the vault has none; `malformed` or `too-large`
   *   for the items or marks; errors of their `data`; `disk-full` for a quota; `not-allowed` if the last mark is not new
   * @example
   * const backUp = (marks: string[]) => history.backup([{ name: 'messages.db', data: bytes, inPlace: true }], { marks });
   */
  backup(items: Iterable<Item> | AsyncIterable<Item>, options: BackupOptions): Promise<BackedUp>;

  /**
   * Lists the snapshots under this key and earlier ones.
   * @returns the newest first
   * @throws `superseded` if all are under a key that may be a later one
   * @example
   * const hasBackup = (await history.list()).length > 0;
   */
  list(options?: HistoryCallOptions): Promise<readonly SnapshotInfo[]>;

  /**
   * Opens a snapshot to restore from it. It never chooses among several backups, and never falls back to an older one.
   * @param options the snapshot's id, unless there is only one backup; a signal, and a progress callback
   * @returns the snapshot, of which only the manifest was downloaded
   * @throws `missing` if there is none; `storage-unfaithful` if it is damaged or hidden; `superseded` if there
   *   may be newer ones under a later key; `not-allowed` without an id, if there are several backups or the only one has an earlier key
   * @example
   * const { items } = await history.open();
   */
  open(options?: OpenOptions): Promise<Snapshot>;

  /**
   * Downloads and verifies snapshots. The next backup, on any device, replaces the data that was found damaged.
   * @param options a snapshot's id (default: all but the untrusted ones), a budget, a signal, and a progress
   *   callback
   * @returns the intact snapshots, and the damage
   * @throws `missing` for an unknown id; `superseded` as `open`
   * @example
   * const { damage } = await history.check();
   */
  check(options?: CheckOptions): Promise<Checked>;

  /**
   * Removes each snapshot that a later one descends from, if there are `keep` undamaged ones after it under
   * the current key, and `keepDays` does not keep it.
   * @param options how many snapshots to keep, a signal, and a progress callback
   * @returns the removed snapshots, and the freed space
   * @throws `superseded` and `not-found` as `backup`; `malformed` unless `keep` is at least 1
   * @example
   * await history.prune({ keep: 7, keepDays: 30 });
   */
  prune(options: PruneOptions): Promise<Pruned>;

  /**
   * Measures how much storage is used.
   * @returns the space that is used, and the histories of other keys
   * @throws only the errors common to all calls
   * @example
   * const { bytes: used, others } = await history.usage();
   */
  usage(options?: HistoryCallOptions): Promise<Usage>;

  /**
   * Deletes one snapshot, even the only one. A fleet must confirm the key.
   * @param options the snapshot's id, a signal, and a progress callback
   * @returns the removed snapshots, and the freed space
   * @throws `missing` for an unknown id; `configuration` without a vault; `superseded` and `not-found` as `backup`;
   *   `not-allowed` if untrusted snapshots would become trusted
   * @example
   * await history.delete({ id: snapshot.info.id });
   */
  delete(options: HistoryCallOptions & { readonly id: string }): Promise<Pruned>;

  /**
   * Deletes this history, or those of other keys. Ask the person first: another key may be a later one.
   * @param options the history's `keyId` from `usage`, a signal, and a progress callback
   * @returns the removed snapshots, and the freed space
   * @throws as `delete`; `not-allowed` for an earlier key of this history, or if the snapshots of a further
   *   unknown key may need the data
   * @example
   * await history.deleteHistory({ keyId: (await history.usage()).keyId });
   */
  deleteHistory(
    options: HistoryCallOptions & { readonly keyId: string | readonly string[] },
  ): Promise<Pruned>;
}

/** A history's three setups: for calls that change it, for calls that only read it, and for restores. */
export type Setups = Record<'writing' | 'reading' | 'restoring', Setup>;

export function setupsOf(options: HistoryOptions): Setups {
  const {
    storage,
    cache,
    vault,
    device,
    earlierKeys = [],
    state = memoryTexts(),
    stateName = 'main',
  } = options;
  const { format = 2, retryDelaysMs = RETRY_DELAYS_MS } = options;
  if (format !== 2) fail('malformed', '"format" must be 2, or left out');
  if (device !== undefined && (typeof device !== 'string' || device.length > DEVICE_LENGTH_MAX))
    fail('malformed', `"device" must be a string of at most ${DEVICE_LENGTH_MAX} characters`);
  if (!Array.isArray(retryDelaysMs) || !retryDelaysMs.every(Number.isFinite))
    fail('malformed', '"retryDelaysMs" must be a list of numbers');
  if (cache !== undefined && typeof cache?.put !== 'function')
    fail('malformed', '"cache" must be a storage, such as folderStorage(path)');
  for (const call of ['put', 'get', 'list', 'delete'] as const)
    if (typeof storage?.[call] !== 'function')
      fail('malformed', `the storage of a history needs a function "${call}"`);
  const backupKey = secretOf(options.key);
  const earlier = earlierKeys.map((key) => Epoch.of(secretOf(key)));
  const common = {
    storage,
    vault,
    backupKey,
    keys: new Keyring(Epoch.of(backupKey), earlier),
    primitives: { ...webPrimitives(), ...options.primitives },
    hasState: options.state !== undefined,
    device,
    retryDelaysMs,
    cache: new Cache(cache),
    clock: options.clock ?? systemClock,
    isKeyChecked: options.isKeyChecked ?? false,
    confirmation: { askedMs: undefined },
  };
  const reading = { ...common, trustsCache: false, ...openState(state, stateName, true) };
  return {
    writing: { ...common, trustsCache: true, ...openState(state, stateName, false) },
    reading,
    restoring: { ...reading, retryDelaysMs: options.retryDelaysMs ?? RESTORE_DELAYS_MS },
  };
}

async function openSnapshot(
  reading: Setup,
  session: Session,
  call: OpenOptions | undefined,
): Promise<Snapshot> {
  const catalogue = await readCatalogue(session);
  const entry = chooseEntry(catalogue, call?.id);
  const manifest = await new ManifestReader(session, catalogue, () => false).read(entry, call?.partial);
  const rivals = rivalsIn(catalogue, (id) => !catalogue.ancestry.withAncestors([id]).has(entry.id));
  return snapshotOf(reading, catalogue.keys, manifest, describeEntry(catalogue, entry), rivals, () =>
    noteReading(reading, entry),
  );
}

/**
 * Opens a history, which may still be empty. It makes no request.
 * @param options the storage, the key and the vault
 * @returns the history
 * @throws `malformed` for an invalid key or storage
 * @example
 * const history = openHistory({ vault, key, storage: memoryStorage(), state: localStorage });
 */
export function openHistory(options: HistoryOptions): History {
  return historyOver(setupsOf(options));
}

export async function begin(setup: Setup, call: HistoryCallOptions = {}): Promise<Session> {
  await checkPrimitives(setup.primitives);
  return new Session(setup, call);
}

export function historyOver({ writing, reading, restoring }: Setups): History {
  return {
    backup: async (items, call) => backUp(new Session(writing, call), items, call),
    check: async (call) => check(await begin(reading, call), call),
    prune: async (call) => prune(await begin(writing, call), call),
    usage: async (call) => usage(await begin(reading, call)),
    delete: async (call) => deleteSnapshot(await begin(writing, call), call?.id),
    deleteHistory: async (call) => deleteHistory(await begin(writing, call), call?.keyId),

    async list(call) {
      const catalogue = await readCatalogue(await begin(reading, call));
      // Throw instead of returning an empty list, from which an app would conclude that there is no backup.
      if (catalogue.entries.length === 0 && catalogue.mayBeReplaced) refuseUnknownKey(catalogue);
      return catalogue.entries.map((entry) => describeEntry(catalogue, entry));
    },

    async open(call) {
      // Use a fresh in-memory cache, so that no fault of the device's cache can block a restore.
      const session = await begin({ ...restoring, cache: new Cache() }, call);
      return openSnapshot(restoring, session, call);
    },
  };
}
