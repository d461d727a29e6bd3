/** Wraps a `History` for one `Backups` call. It uses the account's key, and can pin snapshots against pruning. */
import { fail } from '#protocol/base';
import { BackupAccount } from '../../account/backup-account.ts';
import { keysReplacedBy } from '../../account/device/replaced-keys.ts';
import { type Catalogue, nextSequence, readCatalogue } from '../../history/catalogue.ts';
import { isStopRecord } from '../../history/format/epoch.ts';
import { begin, type History, historyOver, type Setups, setupsOf } from '../../history/history.ts';
import { requireConfirmedKey } from '../../history/key-check.ts';
import { pinName } from '../../history/prune/pins.ts';
import { deleteSnapshots, readForDeletion } from '../../history/prune/prune.ts';
import { Session } from '../../history/session.ts';
import type { HistoryStorage, StoredObject } from '../../history/storage/storage.ts';
import type { BackedUp, BackupOptions, HistoryOptions, Item, Pruned } from '../../history/types.ts';
import { backUp } from '../../history/writer/backup.ts';
import type { BackupPolicy } from '../../history/writer/policy.ts';
import type { CallOptions } from '../../vault/results.ts';

/**
 * Implements a history's key checks through the account, so that the account's state and alerts also reflect a
 * rotation.
 */
function vaultOf(account: BackupAccount, key: string): NonNullable<HistoryOptions['vault']> {
  return {
    async checkKey(_, call) {
      const { screen, problem } = await account.refresh(call);
      if (problem !== undefined) fail('unreachable', problem.detail);
      if (screen === 'off') return 'nothing';
      return screen === 'on' && (await account.keysForRestore())[0] === key ? 'current' : 'replaced';
    },
    async earlierKeys(_, call) {
      const { followsStorage, keys = [] } = await BackupAccount.runnerOf(account).peek();
      const inFleet = followsStorage ? [] : await (await account.vault(call)).earlierKeys(key, call);
      return [...new Set([...inFleet, ...keysReplacedBy(keys, key)])];
    },
  };
}

export class RemoteHistory {
  readonly history: History;
  readonly key: string;
  readonly keyId: string;
  readonly #setups: Setups;
  readonly #control: CallOptions;
  readonly #listings = new Map<string, readonly StoredObject[]>();

  constructor(options: HistoryOptions, account: BackupAccount | undefined, control: CallOptions) {
    this.key = String(options.key);
    const vault = account && vaultOf(account, this.key);
    const list: HistoryStorage['list'] = async (prefix, call) => {
      const objects = await options.storage.list(prefix, call);
      this.#listings.set(prefix, objects);
      return objects;
    };
    this.#setups = setupsOf({ ...options, storage: { ...options.storage, list }, vault, isKeyChecked: true });
    this.#control = control;
    this.history = historyOver(this.#setups);
    this.keyId = this.#setups.writing.keys.current.keyId;
  }

  /** Makes a snapshot as `History.backup` does, with what `Backups` knows about the data. */
  async backUp(
    items: readonly Item[],
    options: BackupOptions & { readonly policy: BackupPolicy },
  ): Promise<BackedUp> {
    return backUp(new Session(this.#setups.writing, options), items, options);
  }

  /** Returns what the storage has last answered to a listing of this prefix. */
  lastListing(prefix: string): readonly StoredObject[] {
    return this.#listings.get(prefix) ?? [];
  }

  session(): Promise<Session> {
    return begin(this.#setups.reading, this.#control);
  }

  async catalogue(): Promise<Catalogue> {
    return readCatalogue(await this.session());
  }

  /**
   * Writes this key's marker, which makes each device with another key ask the fleet before its next backup.
   */
  async markKey(): Promise<void> {
    const session = await this.session();
    await session.mark('floors', session.setup.keys.current.keyMarker);
  }

  /** Writes the marker which makes each device with this key ask the fleet before its next backup. */
  async markTurnedOff(): Promise<void> {
    const session = await this.session();
    const { offMarker } = session.setup.keys.current;
    // A device asks the fleet anyway if there is no snapshot, and an emptied storage should stay empty.
    if ([...(await session.list('snapshots')).keys()].every(isStopRecord)) return;
    // Write the marker only once, because any later upload would stop the deletion of the account.
    if (!(await session.list('floors')).has(offMarker)) await session.mark('floors', offMarker);
  }

  async pin(snapshots: readonly string[]): Promise<void> {
    const session = await this.session();
    const catalogue = await readCatalogue(session);
    const nowMs = session.setup.clock();
    for (const id of snapshots)
      await session.mark('floors', pinName(id, catalogue.keys, nextSequence(catalogue), nowMs));
  }

  /**
   * Has the fleet confirm now that the key is current.
   * @throws `unreachable`, `superseded`, `not-found`
   */
  async confirmKey(): Promise<void> {
    await requireConfirmedKey(await this.session());
  }

  /**
   * Deletes snapshots once the fleet has confirmed the key.
   * @param choose picks the snapshots from the catalogue that is read at that time
   */
  async delete(
    choose: (session: Session, catalogue: Catalogue) => Promise<readonly string[]>,
  ): Promise<Pruned> {
    const session = await begin(this.#setups.writing, this.#control);
    const catalogue = await readForDeletion(session);
    return deleteSnapshots(session, catalogue, await choose(session, catalogue));
  }

  /** Returns the ids of the keys that this history does not open, and how much they store. */
  async otherKeys(): Promise<{ readonly keyIds: readonly string[]; readonly bytes: number }> {
    const others = (await this.history.usage(this.#control)).others.filter(({ bytes }) => bytes > 0);
    return {
      keyIds: others.map(({ keyId }) => keyId),
      bytes: others.reduce((sum, { bytes }) => sum + bytes, 0),
    };
  }

  /** Returns this device's random name in the records, or an empty string before its first backup. */
  async installation(): Promise<string> {
    return (await this.#setups.writing.activity.read()).device;
  }

  async usedBytes(): Promise<number> {
    return (await this.history.usage(this.#control)).bytes;
  }
}
