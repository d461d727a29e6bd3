/** The calls of a history. */
import { fail, systemClock } from '#protocol/base';
import { secretOf } from '../front/account.ts';
import { memoryTexts } from '../versioned-json.ts';
import { backUp } from './backup/backup.ts';
import { chooseEntry, describeEntry, readCatalogue, readManifest } from './catalogue.ts';
import { check } from './check.ts';
import { DeviceState } from './device-state.ts';
import { Epoch, Keyring } from './format/epoch.ts';
import { refuseUnknownKey } from './key-check.ts';
import { checkPrimitives, webPrimitives } from './primitives.ts';
import { prune } from './prune.ts';
import { Session, type Setup } from './session.ts';
import { type Snapshot, snapshotOf } from './snapshot.ts';
import type {
  BackedUp,
  Checked,
  HistoryCallOptions,
  HistoryOptions,
  Item,
  Pruned,
  SnapshotInfo,
} from './types.ts';

/** Options of the calls that can take one snapshot. */
export interface SnapshotOptions extends HistoryCallOptions {
  /** The snapshot, as `list` names it. */
  readonly id?: string | undefined;
}

/**
 * The snapshots of one person's data in one storage. Any calls may run at once, on any devices. Each can throw
 * `aborted` or `unreachable`, and may then be repeated.
 */
export interface History {
  /**
   * Makes a snapshot, and uploads only what the storage lacks. It resumes a backup that was cut.
   * @param items all that the snapshot is to hold, also what has not changed
   * @param options a signal, and progress
   * @returns the snapshot's id, and what the person should be warned of
   * @throws `superseded` if the key was replaced; `not-found` if the vault has none; `malformed` or `too-large`
   *   for the items; errors of their `data`
   * @example
   * const { keyChecked } = await history.backup([{ name: 'messages.db', data: bytes, inPlace: true }]);
   */
  backup(items: Iterable<Item> | AsyncIterable<Item>, options?: HistoryCallOptions): Promise<BackedUp>;

  /**
   * Lists the snapshots under this key and earlier ones.
   * @param options a signal, and progress
   * @returns the newest first
   * @throws `superseded` if all are under a key that may be a later one
   * @example
   * const hasBackup = (await history.list()).length > 0;
   */
  list(options?: HistoryCallOptions): Promise<readonly SnapshotInfo[]>;

  /**
   * Opens a snapshot to restore from it. It never falls back to an older one by itself.
   * @param options which one, by default the newest; a signal, and progress
   * @returns the snapshot, of which only the manifest was downloaded
   * @throws `missing` if there is none; `storage-unfaithful` if it is damaged or hidden; `superseded` if there
   *   may be newer ones under a later key
   * @example
   * const { items } = await history.open();
   */
  open(options?: SnapshotOptions): Promise<Snapshot>;

  /**
   * Downloads and verifies snapshots. The next backup, on any device, replaces what it finds damaged.
   * @param options which one, by default all but the untrusted; a signal, and progress
   * @returns what restores, and what does not
   * @throws `missing` for an unknown id; `superseded` as `open`
   * @example
   * const { damage } = await history.check();
   */
  check(options?: SnapshotOptions): Promise<Checked>;

  /**
   * Removes each snapshot after which there are `keep` undamaged ones under the current key, and frees its space.
   * @param options how many to keep; a signal, and progress
   * @returns what it removed
   * @throws `superseded` and `not-found` as `backup`; `malformed` unless `keep` is at least 1
   * @example
   * await history.prune({ keep: 7 });
   */
  prune(options: HistoryCallOptions & { readonly keep: number }): Promise<Pruned>;
}

function setupOf(options: HistoryOptions): Setup {
  const { storage, vault, earlierKeys = [], state = memoryTexts(), stateName = 'main' } = options;
  for (const call of ['put', 'get', 'list', 'delete'] as const)
    if (typeof storage?.[call] !== 'function')
      fail('malformed', `the storage of a history needs a function "${call}"`);
  const backupKey = secretOf(options.key);
  const earlier = earlierKeys.map((key) => Epoch.of(secretOf(key)));
  return {
    storage,
    vault,
    backupKey,
    keys: new Keyring(Epoch.of(backupKey), earlier),
    primitives: { ...webPrimitives(), ...options.primitives },
    state: new DeviceState(state, stateName),
    clock: options.clock ?? systemClock,
  };
}

/**
 * Opens a history, which may still be empty. It makes no request.
 * @param options the storage, the key and the vault
 * @returns the history
 * @throws `malformed` for a key or a storage that is none
 * @example
 * const history = openHistory({ vault, key, storage: memoryStorage(), state: localStorage });
 */
export function openHistory(options: HistoryOptions): History {
  const setup = setupOf(options);
  const begin = async (call: HistoryCallOptions = {}): Promise<Session> => {
    await checkPrimitives(setup.primitives);
    return new Session(setup, call);
  };
  return {
    backup: async (items, call) => backUp(await begin(call), items),
    check: async (call) => check(await begin(call), call?.id),
    prune: async (call) => prune(await begin(call), call?.keep),

    async list(call) {
      const catalogue = await readCatalogue(await begin(call));
      // An app would conclude that there is no backup.
      if (catalogue.entries.length === 0 && catalogue.mayBeReplaced) refuseUnknownKey();
      return catalogue.entries.map((entry) => describeEntry(catalogue, entry));
    },

    async open(call) {
      const session = await begin(call);
      const catalogue = await readCatalogue(session);
      const entry = chooseEntry(catalogue, call?.id);
      const manifest = await readManifest(session, catalogue, entry);
      return snapshotOf(setup, catalogue.keys, manifest, describeEntry(catalogue, entry));
    },
  };
}
