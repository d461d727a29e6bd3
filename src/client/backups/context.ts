/**
 * Provides `BackupsContext`, what one call of `Backups` works with: the device's files and record, the account, and
 * the history under each key.
 */
import { fail } from '#protocol/base';
import { BackupAccount } from '../account/backup-account.ts';
import { isCandidate, isSameKey, withReportedExposure } from '../account/device/key-list.ts';
import { AccountStorage } from '../account/storage/account-storage.ts';
import type { FileSystem } from '../history/files/file-system.ts';
import { unlessFailing } from '../history/files/restore-files.ts';
import type { Primitives } from '../history/primitives.ts';
import { RETRY_DELAYS_MS } from '../history/retry.ts';
import type { HistoryStorage } from '../history/storage/storage.ts';
import type { HistoryCallOptions, HistoryOptions } from '../history/types.ts';
import type { CallOptions } from '../vault/results.ts';
import { Database, type DatabaseEnvironment, type LocalDatabase } from './local/database.ts';
import type { DatabaseFile, Layout } from './local/layout.ts';
import type { ListedDatabase, PathFunctions } from './local/listed-databases.ts';
import type { RecordStore } from './local/record-store.ts';
import type { AppDatabase, BackupsCallOptions, BackupsOptions } from './options.ts';
import { type Phase, Progress } from './progress.ts';
import { withRefusals } from './remote/refusals.ts';
import { RemoteHistory } from './remote/remote-history.ts';
import { hasCode } from './state/problems.ts';
import { type BackupRecord, EMPTY_RECORD, isForeign, matcherOf, type RecordChange } from './state/record.ts';

/** The other tabs and workers of a browser that use the same folder. */
export interface OtherTabs {
  /** Tells them that a call has begun, or has changed the record. */
  notify(): void;
  /** @returns a function that stops the listening */
  watch(listener: () => void): () => void;
}

/** The functions and defaults that a platform adds to the app's options. */
export interface BackupsPlatform extends PathFunctions {
  files(signal?: AbortSignal): FileSystem;
  readonly primitives: Primitives;
  /** Where this device keeps its name, and the cache of one account's history. */
  stateOf(accountId: string): Required<Pick<HistoryOptions, 'state' | 'stateName' | 'cache'>>;
  /** Runs the work while no other process uses the folder. */
  withLock?<T>(work: () => Promise<T>, signal: AbortSignal | undefined): Promise<T>;
  readonly otherTabs?: OtherTabs;
  /** True if a database can outlive the folder's deletion, although its path is in the folder. */
  readonly keepsDatabasesApart?: boolean;
  /** Takes the place of `Database`, for a database that is no ordinary file. */
  localDatabase?(file: DatabaseFile, environment: DatabaseEnvironment): LocalDatabase | undefined;
}

/** The state that all calls of one `Backups` object share. */
export interface BackupsSetup {
  readonly options: BackupsOptions;
  readonly platform: BackupsPlatform;
  readonly layout: Layout;
  /** In the order of `layout.databases`. It is empty if the app has no database. */
  readonly listed: readonly ListedDatabase[];
  readonly store: RecordStore;
  /** A hash that identifies the account in the folder's record. */
  readonly owner: string;
}

/** Returns the storage of the backups. `checkOptions` has made sure that there is one. */
export const storageOf = ({ remote, account }: BackupsOptions): HistoryStorage =>
  (remote ?? BackupAccount.runnerOf(account).remote) as HistoryStorage;

export class BackupsContext implements BackupsSetup {
  readonly options: BackupsOptions;
  readonly platform: BackupsPlatform;
  readonly layout: Layout;
  readonly listed: readonly ListedDatabase[];
  readonly store: RecordStore;
  readonly account: BackupAccount;
  readonly owner: string;
  /** The call's abort signal. */
  readonly control: CallOptions;
  readonly progress: Progress;
  readonly files: FileSystem;
  /** The app's first database. */
  readonly database: LocalDatabase | undefined;
  readonly databases: readonly LocalDatabase[];
  /** The adapters that are known to have no connection, so that their `whileClosed` may fail for that reason. */
  readonly unopened = new Set<AppDatabase>();
  readonly clock: () => number;
  #deleted = { names: EMPTY_RECORD.deleted, matches: matcherOf([]) };

  constructor(
    { options, platform, layout, listed, store, owner }: BackupsSetup,
    { signal, onProgress }: BackupsCallOptions,
  ) {
    const { account, retryDelaysMs: pausesMs = RETRY_DELAYS_MS } = options;
    this.options = options;
    this.platform = platform;
    this.layout = layout;
    this.listed = listed;
    this.store = store;
    this.account = account;
    this.owner = owner;
    this.control = { signal };
    this.progress = new Progress((progress) => onProgress?.(progress));
    this.files = platform.files(signal);
    this.databases = listed.map((database, at) => {
      const file = layout.databases[at] as DatabaseFile;
      const environment = { files: this.files, signal, pausesMs, owner, isMain: at === 0 };
      return platform.localDatabase?.(file, environment) ?? new Database(database, file, environment);
    });
    this.database = this.databases[0];
    this.clock = BackupAccount.runnerOf(account).clock;
  }

  get record(): BackupRecord {
    return this.store.record;
  }

  /** Returns the options for a call of a history that reports its progress as part of this phase. */
  during(phase: Phase): HistoryCallOptions {
    return { ...this.control, onProgress: (step) => this.progress.report(phase, step) };
  }

  /**
   * Saves a change to the record, even after an abort.
   * @param isOptional as for `RecordStore.update`
   */
  async update(change: (record: BackupRecord) => RecordChange, isOptional = false): Promise<void> {
    await this.#writableStore.update(this.platform.files(), change, isOptional);
  }

  /** Saves that the app has deleted these files, unless the folder is another account's. */
  async noteDeleted(names: readonly string[]): Promise<void> {
    for (const name of names) await this.files.refresh?.(this.layout.pathOf(name));
    await this.#writableStore.noteDeleted(
      this.platform.files(),
      names,
      (record) => !isForeign(record, this.owner),
      (name) => unlessFailing(() => this.files.find(this.layout.pathOf(name))) !== undefined,
    );
  }

  /** Returns the record store, and throws after a sign-out, because the app may be deleting the folder. */
  get #writableStore(): RecordStore {
    return this.account.state.screen === 'signed-out'
      ? fail('aborted', 'the person has signed out')
      : this.store;
  }

  /** Tells whether the app has deleted this file on purpose, even during this call. */
  isDeleted(name: string): boolean {
    const names = this.record.deleted;
    if (this.#deleted.names !== names) this.#deleted = { names, matches: matcherOf(names) };
    return this.#deleted.matches(name);
  }

  /** Tells the account that the folder has data, which a sign-out must then back up. */
  noteInUse(): Promise<void> {
    return BackupAccount.runnerOf(this.account).backups.noteInUse(this.layout.folder, this.control.signal);
  }

  /** Refreshes the account if that is due. @returns the current key first, if `hasCurrent` */
  async keysForRestore(): Promise<{ readonly keys: readonly string[]; readonly hasCurrent: boolean }> {
    await this.account.refreshIfDue(this.control).catch(unlessLoginFailed);
    return { keys: await this.account.keysForRestore(), hasCurrent: this.account.state.screen === 'on' };
  }

  /** Tells whether the device has a key to restore with. With `remote`, a key that was just typed serves on any screen. */
  async mayRestore(): Promise<boolean> {
    if (['on', 'off'].includes(this.account.state.screen)) return true;
    const { remote, person } = BackupAccount.runnerOf(this.account);
    return remote !== undefined && (await this.account.keysForRestore()).some((key) => person.hasTyped(key));
  }

  /** Tells whether the key was unlocked while the fleet was down, so that nothing shows whether it is the latest. */
  async isKeyUnconfirmed(): Promise<boolean> {
    return (await this.account.lastReading())?.isUnconfirmed === true;
  }

  /**
   * Deletes the records and passkeys of keys whose backups are deleted, in an account with `remote`.
   * @param keyIds by default those of all keys, provided that backups are off
   */
  async removeKeyObjects(keyIds?: readonly string[]): Promise<void> {
    const { remote } = BackupAccount.runnerOf(this.account);
    if (remote === undefined || keyIds?.length === 0) return;
    const storage = new AccountStorage(remote, this.control.signal);
    const listing = await storage.list();
    // Check after the listing, so that it is certain to have no object of a new key.
    if (keyIds === undefined && (await this.account.refresh(this.control)).screen !== 'off') return;
    await storage.removeKeys(listing, (id) => keyIds?.includes(id) ?? true);
  }

  /**
   * Opens the history of the current key.
   * @param refreshes when to ask the fleet first. If it is unreachable, the device's last known state is used.
   * @throws `not-found` unless backups may be made; the storage's error if it may hide that the key has ended
   */
  async remoteForBackup(refreshes: 'always' | 'if due' = 'if due'): Promise<RemoteHistory> {
    const runner = BackupAccount.runnerOf(this.account);
    const when = refreshes === 'always' ? refreshes : 'for backup';
    const device = await runner.refresh(this.control.signal, when).catch(unlessLoginFailed);
    const problem = device?.followsStorage ? device.state.problem : undefined;
    if (problem !== undefined) throw problem.cause;
    const prepared = await this.account
      .prepareBackup({ ...this.control, skipRefresh: true })
      .catch(unlessLoginFailed);
    const key = prepared ? prepared.key : await runner.keyForBackups();
    return this.remoteOf(
      key ?? fail('not-found', `the account gives no key on the screen ${this.account.state.screen}`),
    );
  }

  /**
   * Opens the history under a key.
   * @param isCurrent if not, the history is only read, and neither the fleet nor the device's state is used
   */
  async remoteOf(key: string, isCurrent = true): Promise<RemoteHistory> {
    const { device, retryDelaysMs } = this.options;
    const storage = withRefusals(storageOf(this.options), () => this.#refuseFormerKey(key));
    const { reading, stateId } = (await BackupAccount.runnerOf(this.account).peek()).notes;
    const options: HistoryOptions = {
      storage,
      key,
      device,
      primitives: this.platform.primitives,
      clock: this.clock,
      ...(retryDelaysMs && { retryDelaysMs }),
      ...(isCurrent && reading && this.platform.stateOf(stateId ?? reading.account)),
    };
    return new RemoteHistory(options, isCurrent ? this.account : undefined, this.control);
  }

  /** Stops a running backup once this device knows that its key is replaced, deleted or reported lost. */
  async #refuseFormerKey(key: string): Promise<void> {
    const device = await BackupAccount.runnerOf(this.account)
      .peek()
      .catch(() => undefined);
    const stored = withReportedExposure(device?.keys ?? [], device?.notes.report).find((other) =>
      isSameKey(other, { key }),
    );
    if (stored && (stored.isExposed || !isCandidate(stored)))
      fail('superseded', 'the key has been given up since this backup began');
  }
}

/**
 * Ignores a failure of the app's login, which must not stop a backup any more than a fleet outage does. Pass
 * it to `catch`.
 */
function unlessLoginFailed(error: unknown): undefined {
  if (hasCode(error, 'aborted', 'configuration', 'alarm')) throw error;
}
