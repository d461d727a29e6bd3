/** Runs the calls of `Backups` on one folder one at a time, and follows the account's changes. */
import { fail } from '#protocol/base';
import { HAS_SIGNED_OUT } from '../account/actions/sign-out.ts';
import { BackupAccount } from '../account/backup-account.ts';
import type { OpenFolder } from '../account/open-backups.ts';
import type { ConfirmOptions } from '../account/options.ts';
import { type ActionResult, EarlyResult } from '../account/results.ts';
import type { AccountRunner } from '../account/runner.ts';
import { inBackground } from '../history/concurrency.ts';
import { explainFileError } from '../history/files/file-system.ts';
import type { HistoryStorage } from '../history/storage/storage.ts';
import { once } from '../vault/call-queue.ts';
import { markTurnedOff, needsMarker } from './actions/maintenance.ts';
import { readOldNote } from './actions/old-restore-note.ts';
import { askToLoseUnsaved, saveBeforeSignOut } from './actions/sign-out.ts';
import { BackupsContext, type BackupsSetup, storageOf } from './context.ts';
import { hasData } from './local/app-data.ts';
import { claimFolder } from './local/owner.ts';
import { refreshFiles, settle } from './local/settle.ts';
import type { DatabaseUse } from './local/swap.ts';
import type { BackupsCallOptions } from './options.ts';
import { actionResultOf, backupProblemOf, OTHER_ACCOUNT, refuseForeign } from './state/problems.ts';
import { isForeign } from './state/record.ts';
import type { BackupsProgress } from './state/types.ts';
import { BackupsPublisher } from './state-publisher.ts';

type Work<T> = (context: BackupsContext) => Promise<T>;

/** Rounds a progress to what a screen shows, so that subscribers are not called for each chunk. */
const stepOf = ({ phase, bytes, totalBytes }: BackupsProgress): string =>
  `${phase} ${Math.floor((100 * bytes) / totalBytes)}`;

export class BackupsRunner implements OpenFolder {
  readonly path: string;
  readonly remote: HistoryStorage;
  readonly account: AccountRunner;
  readonly publisher: BackupsPublisher;
  readonly #setup: BackupsSetup;
  /** The id of the key whose marker this object has written. */
  #markedKey: string | undefined;

  constructor(setup: BackupsSetup) {
    this.#setup = setup;
    this.path = setup.layout.folder;
    this.remote = storageOf(setup.options);
    this.account = BackupAccount.runnerOf(setup.options.account);
    this.publisher = new BackupsPublisher(setup, this.account.clock);
    this.account.backups.all.add(this);
    if (setup.options.account.state.screen !== 'signed-out')
      this.account.publisher.watchers.set(this, () => void inBackground(this.#followAccount()));
  }

  /** Stops following the account. */
  release(): void {
    this.account.publisher.watchers.delete(this);
    this.account.backups.all.delete(this);
  }

  async hasData(): Promise<boolean> {
    return hasData(new BackupsContext(this.#setup, {})).catch(explainFileError);
  }

  /** Reads the record, and waits for no call. */
  async load(): Promise<BackupsContext> {
    const context = new BackupsContext(this.#setup, {});
    await context.update(() => ({})).catch(explainFileError);
    return context;
  }

  /**
   * Runs the work after all earlier calls. A sign-out aborts it, because the app then deletes the data and
   * changes the login.
   * @param ifForeign runs instead if the folder is another account's
   * @param use what is known about the app's databases, in case a restore was interrupted
   */
  async run<T>(
    { signal: given, onProgress }: BackupsCallOptions,
    work: Work<T>,
    ifForeign: Work<T> = refuseForeign,
    use: DatabaseUse = 'in-use',
  ): Promise<T> {
    const { store, platform, options, owner } = this.#setup;
    const { watchers } = this.account.publisher;
    await this.account.load();
    const controller = new AbortController();
    const { signal } = controller;
    const abortIfEnded = (): void => {
      if (given?.aborted || options.account.state.screen === 'signed-out') controller.abort();
    };
    const report = (progress: BackupsProgress): void => {
      if (store.progress === undefined || stepOf(store.progress) !== stepOf(progress))
        store.progress = progress;
      onProgress?.(progress);
    };
    const context = new BackupsContext(this.#setup, { signal, onProgress: report });
    const turn = async (): Promise<T> => {
      if (use !== 'unknown') platform.otherTabs?.notify();
      await refreshFiles(context, use);
      await claimFolder(context);
      if (isForeign(context.record, owner)) return ifForeign(context);
      await settle(context, use);
      await this.#readOldNote(context);
      return work(context).finally(() => this.publisher.oldRestore && this.#readOldNote(context));
    };
    const lockedTurn = (): Promise<T> =>
      (platform.withLock?.(turn, signal) ?? turn()).finally(() => {
        store.progress = undefined;
      });
    abortIfEnded();
    watchers.set(controller, abortIfEnded);
    store.calls.add(controller);
    // A running restore must learn of the files that another tab deletes.
    const stopWatching = platform.otherTabs?.watch(() => void inBackground(this.load()));
    given?.addEventListener('abort', abortIfEnded);
    try {
      return await store.exclusively(lockedTurn, signal).catch(explainFileError);
    } finally {
      watchers.delete(controller);
      store.calls.delete(controller);
      stopWatching?.();
      given?.removeEventListener('abort', abortIfEnded);
    }
  }

  async beforeSignOut({ accept, signal }: ConfirmOptions): Promise<ActionResult | undefined> {
    if (accept?.includes('unsaved-data')) return undefined;
    // Merge identical calls, so that a double tap does not abort its own backup.
    const name = JSON.stringify(['sign out', this.path, this.#setup.owner, accept]);
    return once(name, () => this.#saveForSignOut({ accept, signal }), signal);
  }

  #saveForSignOut({ accept, signal }: ConfirmOptions): Promise<ActionResult | undefined> {
    // Do not wait for a long restore or check. Each of them can be resumed.
    for (const running of this.#setup.store.calls) running.abort();
    const ifForeign = (): never => askToLoseUnsaved(OTHER_ACCOUNT, accept);
    return this.run({ signal }, (context) => saveBeforeSignOut(context, accept), ifForeign)
      .catch((error) => {
        if (signal?.aborted) fail('aborted', 'the call was aborted', {}, signal.reason);
        // Another call has signed out, and so has ended this backup.
        if (this.#setup.options.account.state.screen === 'signed-out') return HAS_SIGNED_OUT;
        if (error instanceof EarlyResult) throw error;
        return askToLoseUnsaved(backupProblemOf(error).message, accept);
      })
      .catch(actionResultOf);
  }

  /** Writes the marker at once. If that fails, the next backup does it. */
  async afterTurnOff(): Promise<void> {
    await this.load()
      .then(markTurnedOff)
      .catch(() => undefined);
  }

  async #readOldNote(context: BackupsContext): Promise<void> {
    const note = await readOldNote(context);
    this.publisher.oldRestore = note && (note.hasDatabase ? 'files' : 'database');
  }

  /**
   * Writes the marker of a new key at once. If that fails, the next backup does it. This writes nothing on the
   * device, because the app cannot wait for it, and may be deleting the folder.
   */
  async #followAccount(): Promise<void> {
    const { screen, canBackUp, isBusy } = this.#setup.options.account.state;
    if (screen === 'signed-out') {
      // Forget the record only once, because the next account object may use the same folder.
      this.account.publisher.watchers.delete(this);
      // The app deletes its databases next, and their space must be freed then.
      const files = this.#setup.platform.files();
      for (const { path } of this.#setup.listed) files.releaseDatabase?.(path);
      return this.#setup.store.forget();
    }
    const key = canBackUp && !isBusy ? await this.account.keyForBackups() : undefined;
    if (key === undefined) return;
    const context = await this.load();
    const remote = await context.remoteOf(key, false);
    if (this.#markedKey === remote.keyId || !(await needsMarker(context, remote))) return;
    await remote.markKey();
    this.#markedKey = remote.keyId;
  }
}
