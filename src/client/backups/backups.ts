/** Provides `Backups`, which backs up an app's folder and database: one state to show, and a few calls. */
import { fail } from '#protocol/base';
import { BackupAccount } from '../account/backup-account.ts';
import type { ConfirmOptions } from '../account/options.ts';
import type { RequirePerson } from '../account/person-check.ts';
import type { ActionResult } from '../account/results.ts';
import { inBackground } from '../history/concurrency.ts';
import { explainFileError } from '../history/files/file-system.ts';
import { digestOfIds } from '../history/format/epoch.ts';
import type { Snapshot } from '../history/snapshot.ts';
import type { SnapshotInfo } from '../history/types.ts';
import { once } from '../vault/call-queue.ts';
import type { CallOptions } from '../vault/results.ts';
import { answer, DELETING_ANSWERS } from './actions/answer.ts';
import { type BackupOutcome, backUp, FOREIGN_RESULT, resultOf } from './actions/back-up.ts';
import { deleteBackup, deleteEverything } from './actions/delete.ts';
import { erase } from './actions/erase.ts';
import { openSnapshot } from './actions/open-snapshot.ts';
import { cancelRestore, restore } from './actions/restore.ts';
import { checkCallOptions, checkOptions } from './check-options.ts';
import { BackupsContext, type BackupsPlatform, type BackupsSetup } from './context.ts';
import { openDatabases } from './local/app-callback.ts';
import { writeAside } from './local/aside.ts';
import { Layout } from './local/layout.ts';
import { listDatabases } from './local/listed-databases.ts';
import { RecordStore } from './local/record-store.ts';
import type {
  BackupsActionOptions,
  BackupsCallOptions,
  BackupsOptions,
  BackupsRestoreOptions,
} from './options.ts';
import { usageOf } from './remote/holders.ts';
import { listBackups, listSnapshots } from './remote/sources.ts';
import { BackupsRunner } from './runner.ts';
import { dataAlertsOf } from './state/alerts.ts';
import { describeBackup } from './state/messages.ts';
import { actionResultOf, type Permission } from './state/problems.ts';
import type { AnswerId, BackupResult, BackupsState, BackupsUsage } from './state/types.ts';

type GuardedWork = (context: BackupsContext, permission: Permission) => Promise<ActionResult>;

const nothing = async (): Promise<void> => undefined;

/**
 * Backs up an app's folder and SQLite database, and restores them. Its calls run one at a time, and each is safe to
 * interrupt and to repeat. Expected failures are results. Anything that needs the person's attention stays in
 * `state.alerts`, also across restarts.
 * @group Start here
 * @example
 * const { urgentAlerts } = await backups.backUp();
 */
export class Backups {
  readonly #setup: BackupsSetup;
  readonly #runner: BackupsRunner;

  /** @internal Applications call `openBackups`. */
  constructor(options: BackupsOptions, platform: BackupsPlatform) {
    checkOptions(options);
    const folder = platform.locate(options.folder);
    const listed = listDatabases(options.database, folder, platform);
    const paths = listed.map(({ path }) => path);
    const layout = new Layout(folder, paths, options, () => platform.files());
    const owner = digestOfIds([JSON.stringify(BackupAccount.runnerOf(options.account).userId)]);
    this.#setup = { options, platform, layout, listed, owner, store: RecordStore.at(`${layout.own}/record`) };
    this.#runner = new BackupsRunner(this.#setup);
  }

  /** @internal Detaches an object that the app has closed, so that a sign-out no longer borrows its database. */
  static release(backups: Backups): void {
    backups.#runner.release();
  }

  /** @internal Lets a platform save a content of a database that it is about to overwrite. */
  static keepAsReplaced(
    backups: Backups,
    path: string,
    id: string,
    content: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    return writeAside(new BackupsContext(backups.#setup, {}), path, id, content);
  }

  /** The latest state. It is empty until the first call or subscription has read the disk. */
  get state(): BackupsState {
    return this.#runner.publisher.state;
  }

  /**
   * Calls the listener now, and with each new state. It also subscribes to the account. It returns a function that ends
   * the subscription, and needs no `this`, as `useSyncExternalStore` expects.
   */
  readonly subscribe = (listener: (state: BackupsState) => void): (() => void) =>
    this.#runner.publisher.subscribe(listener, () => this.status());

  /**
   * Call it when the app starts, before it uses its database. If a restore was killed while it replaced the database,
   * this finishes that step or undoes it. It then lets the adapter open the database. It sends no request.
   * @returns the state
   * @throws as `status`; what the app throws when it opens its database
   * @example
   * if ((await backups.start()).restoring) await backups.restore();
   */
  async start(options: CallOptions = {}): Promise<BackupsState> {
    const { store, listed } = this.#setup;
    await this.status(options);
    if (store.record.commit !== undefined) await this.#runner.run(options, nothing, nothing, 'not-opened');
    await openDatabases(listed);
    return this.state;
  }

  /**
   * Reads the state from the disk. It sends no request, waits for no backup, and does not use the database.
   * @returns the state
   * @throws `device-storage` while the folder cannot be read
   * @example
   * const { lastBackupAtMs, alerts } = await backups.status();
   */
  async status(options: CallOptions = {}): Promise<BackupsState> {
    checkCallOptions(options);
    const { store, platform } = this.#setup;
    const settle = (): Promise<void> => this.#runner.run(options, nothing, nothing, 'unknown');
    await this.#runner.account.load();
    if (store.isBusy) {
      // Read the record directly while a call runs, because that call may not have read it yet.
      await this.#runner.load();
    } else if (platform.otherTabs && (await store.isBusyInAnyTab())) {
      // This tab counts as busy too until its turn comes, and then reads what the other has done.
      void inBackground(settle());
      await this.#runner.load();
    } else await settle();
    return this.state;
  }

  /**
   * Backs up now, removes expired snapshots, checks some contents once a week, and continues an unfinished restore
   * of files. It never needs user input, so call it in the background, daily or more often.
   * @param options a signal, and progress
   * @returns the outcome, and the alerts that the person must see. After an abort, the `kind` is `failed`.
   * @throws only `configuration`, for a wrong option
   * @example
   * for (const alert of (await backups.backUp()).urgentAlerts) console.log(alert.message);
   */
  async backUp(options: BackupsCallOptions = {}): Promise<BackupResult> {
    checkCallOptions(options, 'onProgress');
    // A backup that cannot even start must still return the account's alerts, and those in the record.
    const withAlerts = async (result: BackupOutcome): Promise<BackupOutcome> => {
      await this.#setup.options.account.refreshIfDue({ signal: options.signal }).catch(() => undefined);
      await this.#runner.load().catch(() => undefined);
      return result;
    };
    const result = await this.#runner
      .run(options, backUp, () => withAlerts(FOREIGN_RESULT))
      .catch((error) => withAlerts(resultOf(undefined, [error])));
    return { ...result, urgentAlerts: this.state.alerts.filter(({ isUrgent }) => isUrgent) };
  }

  /**
   * Restores a backup, or continues an unfinished restore. The database comes first, through `whileClosed`, and the
   * app can use it while the files arrive. Files that the snapshot lacks stay on the device. A new restore calls the
   * account's `verifyPerson`.
   * @param options the snapshot, the losses that the person has accepted, a signal, and a progress callback
   * @returns `confirm` if there are several backups, if the backup has an earlier key, or if the device has data;
   *   `refused` before any change, with the reason `no-backup`, `no-key`, `damaged`, `no-database`,
   *   `no-room`, `other-account`, `not-verified`, or `needs-unlock` in an app without `verifyPerson`; `refused` with the
   *   reason `cannot-open` if the app could not open the restored database, and has its own back; `unavailable`; `done`, also if an alert names damaged files
   * @example
   * const { kind, message } = await backups.restore();
   */
  async restore(options: BackupsRestoreOptions = {}): Promise<ActionResult> {
    checkCallOptions(options, 'id', 'accept', 'onProgress');
    const { layout, owner, store } = this.#setup;
    const wasUnfinished = this.state.restoring === 'files' || store.record.commit !== undefined;
    // Merge identical calls. After a double tap, a second restore would replace the messages that have
    // arrived since the first.
    const name = JSON.stringify(['restore', layout.own, owner, options.id, options.accept]);
    const work: GuardedWork = (context, permission) =>
      restore(context, { id: options.id, ...permission }, wasUnfinished);
    const result = await once(name, () => this.#guardedIfAble(options, work), options.signal);
    if (result.kind !== 'unavailable' || this.state.restoring === undefined) return result;
    return {
      ...result,
      message: `Restoring ${describeBackup(store.record.source)} is not finished. ${result.message}`,
    };
  }

  /**
   * Cancels an unfinished restore permanently. Files that have arrived stay on the device, and the backup can still
   * be restored later. It waits for a running restore, so abort that first.
   * @returns `done`
   * @example
   * await backups.cancelRestore();
   */
  async cancelRestore(options: CallOptions = {}): Promise<ActionResult> {
    checkCallOptions(options);
    return this.#runner.run(options, cancelRestore).catch(actionResultOf);
  }

  /**
   * Lists each device's backup, so that the person can choose one to restore or to delete. A device is listed once
   * for each key. A thief may have made its last backup under an earlier key, so offer the days of `list` too.
   * @returns the current key's backups, newest data first, and then those of earlier keys
   * @throws `unreachable`; `superseded` if there may be newer ones under a later key
   * @example
   * for (const { device, changedAtMs, bytes } of await backups.devices()) console.log(device, changedAtMs, bytes);
   */
  async devices(options: CallOptions = {}): Promise<readonly SnapshotInfo[]> {
    const context = this.#readingContext(options);
    // Without the record, only the mark of this device's own backup is missing.
    await this.#runner.load().catch(() => undefined);
    return (await listBackups(context)).map(({ info }) => info);
  }

  /**
   * Lists the snapshots that this device's keys open, so that the person can choose a day.
   * @returns the current key's snapshots, newest first, and then those from before a reset
   * @throws `unreachable`
   * @example
   * const days = (await backups.list()).filter(({ status }) => status === 'ok');
   */
  async list(options: CallOptions = {}): Promise<readonly SnapshotInfo[]> {
    return (await listSnapshots(this.#readingContext(options))).map(({ info }) => info);
  }

  /**
   * Opens a snapshot, to list its files and read some. It changes nothing on the device. It calls the account's
   * `verifyPerson`, unless the device still has all of the snapshot's data.
   * @param id from `devices` or `list`
   * @returns the snapshot, of which only the list of files was downloaded
   * @throws `missing` if there is no such snapshot; `storage-unfaithful` if it is damaged; `unreachable`;
   *   `not-allowed` with the evidence `reason`, which is `not-verified` or `needs-unlock` as for `restore`
   * @example
   * const [latest] = await backups.devices();
   * if (latest) console.log((await backups.open(latest.id)).items);
   */
  async open(id: string, options: CallOptions = {}): Promise<Snapshot> {
    const context = this.#readingContext(options);
    await this.#runner.load();
    return openSnapshot(context, id).catch(explainFileError);
  }

  /**
   * Measures the storage in use, and what occupies it.
   * @returns the total, and the part of each device and each open alert
   * @throws `unreachable`; `not-found` if this device has no key
   * @example
   * const { bytes, holders } = await backups.usage();
   */
  async usage(options: CallOptions = {}): Promise<BackupsUsage> {
    const context = this.#readingContext(options);
    await this.#runner.load();
    return usageOf(context, this.#runner.publisher.alertInput.record);
  }

  /**
   * Carries out an answer to an alert. An answer that restores, discards or deletes data calls the account's `verifyPerson`.
   * @param alertId the id of one of `state.alerts`
   * @param answerId the id of one of its `answers`
   * @param options the losses that the person has accepted, a signal, and a progress callback
   * @returns `confirm` first if it would lose anything; `state-changed` if the alert has changed; or as `restore`
   * @example
   * for (const { id, answers } of backups.state.alerts) if (answers[0]) await backups.answer(id, answers[0].id);
   */
  async answer(
    alertId: string,
    answerId: AnswerId,
    options: BackupsActionOptions = {},
  ): Promise<ActionResult> {
    checkCallOptions(options, 'accept', 'onProgress');
    const alertOf = () =>
      dataAlertsOf({ ...this.#runner.publisher.alertInput, isBusy: false }).find(({ id }) => id === alertId);
    const work = (context: BackupsContext, permission: Permission) =>
      answer(context, alertOf(), answerId, permission);
    return DELETING_ANSWERS.includes(answerId)
      ? this.#guarded(options, work)
      : this.#guardedIfAble(options, work, answerId === 'adopt');
  }

  /**
   * Deletes one device's backup, with its older snapshots. It calls the account's `verifyPerson`.
   * @param id from `devices`
   * @param options the losses that the person has accepted, and a signal
   * @returns `confirm` first; `state-changed` if that is no longer a device's backup; `refused` with the reason
   *   `open-alerts` while a restore needs it; `unavailable`; `done`
   * @example
   * const oldest = (await backups.devices()).at(-1);
   * if (oldest) await backups.deleteBackup(oldest.id);
   */
  async deleteBackup(id: string, options: ConfirmOptions = {}): Promise<ActionResult> {
    checkCallOptions(options, 'accept');
    if (typeof id !== 'string') fail('configuration', 'pass the id of a backup from "devices"');
    return this.#guarded(options, (context, permission) => deleteBackup(context, { id }, permission));
  }

  /**
   * Turns backups off on all devices, and deletes everything in the storage, including the backups of earlier keys.
   * The data on the devices stays. It calls the account's `verifyPerson`. If it is interrupted, call it again.
   * @param options the losses that the person has accepted, and a signal
   * @returns `confirm` first; `refused` with the reason `no-key` or `other-device`; `unavailable`; `done`
   * @example
   * await backups.deleteAll({ accept: ['backups', 'backed-up-data'] });
   */
  async deleteAll(options: ConfirmOptions = {}): Promise<ActionResult> {
    checkCallOptions(options, 'accept');
    return this.#guarded(options, deleteEverything, true);
  }

  /**
   * Removes all deleted data from this device's backups now. It runs `VACUUM`, uploads everything anew, verifies
   * that, and deletes the earlier snapshots. It calls the account's `verifyPerson`. If it is interrupted, the next call
   * starts over.
   * @param options the losses that the person has accepted, a signal, and a progress callback
   * @returns `confirm` before any upload; `refused` with the reason `open-alerts`, `storage-full`, `no-data`, `damaged`
   *   or `other-device`; `unavailable`; `done`, whose message lists the other devices' backups, which stay
   * @example
   * await backups.erase({ accept: ['backed-up-data'] });
   */
  async erase(options: BackupsActionOptions = {}): Promise<ActionResult> {
    checkCallOptions(options, 'accept', 'onProgress');
    return this.#guarded(options, erase);
  }

  /**
   * Records that the app deletes these files on purpose, so that they raise no alert and no running restore
   * delivers them. Pass the database's path when the person deletes most of its content. It does not wait for a
   * running backup.
   * @param paths files or folders: relative to the app's folder, or absolute
   * @example
   * await backups.noteDeleted(['media/17.jpg']);
   */
  async noteDeleted(paths: readonly string[]): Promise<void> {
    const { platform, layout } = this.#setup;
    if (!Array.isArray(paths)) fail('configuration', 'pass a list of paths');
    const names = paths.map((path) => layout.nameOf(platform.locate(path, layout.folder)));
    await new BackupsContext(this.#setup, {}).noteDeleted(names).catch(explainFileError);
    platform.otherTabs?.notify();
  }

  /** Creates a `BackupsContext` that only reads the storage, and so does not wait for other calls. */
  #readingContext(options: CallOptions): BackupsContext {
    checkCallOptions(options);
    return new BackupsContext(this.#setup, options);
  }

  /** Runs an action that needs a verified person. */
  #guarded(
    options: BackupsActionOptions,
    action: GuardedWork,
    takesAnyFolder = false,
  ): Promise<ActionResult> {
    return this.#runner.account.person.guard('deleteBackups', options.signal, (requirePerson) =>
      this.#attempt(options, requirePerson, action, takesAnyFolder),
    );
  }

  /** Runs an action that needs a verified person only if it begins a restore. */
  #guardedIfAble(
    options: BackupsActionOptions,
    action: GuardedWork,
    takesAnyFolder = false,
  ): Promise<ActionResult> {
    return this.#runner.account.person.guardIfAble('restore', options.signal, (requirePerson) =>
      this.#attempt(options, requirePerson, action, takesAnyFolder),
    );
  }

  /** @param takesAnyFolder whether the action also runs if the folder is another account's */
  #attempt(
    options: BackupsActionOptions,
    requirePerson: RequirePerson,
    action: GuardedWork,
    takesAnyFolder: boolean,
  ): Promise<ActionResult> {
    const work = (context: BackupsContext) => action(context, { accept: options.accept, requirePerson });
    return this.#runner.run(options, work, takesAnyFolder ? work : undefined).catch(actionResultOf);
  }
}
