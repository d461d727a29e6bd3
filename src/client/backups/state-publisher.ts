/** Computes the state of `Backups` from the record and the account, and tells subscribers of each change. */
import type { BackupsSetup } from './context.ts';
import { type AlertInput, agesIn, alertsOf } from './state/alerts.ts';
import { type BackupRecord, EMPTY_RECORD, isForeign } from './state/record.ts';
import type { BackupsProgress, BackupsState } from './state/types.ts';

const OVERDUE_DAYS = 3;
/** How often the state is recomputed, because a backup becomes overdue without any event. */
const CHECK_INTERVAL_MS = 600_000;

type Restoring = BackupsState['restoring'];

function restoringIn({ chosen, awaited }: BackupRecord): Restoring {
  if (chosen !== undefined) return 'database';
  return awaited.some(({ hasEnded }) => !hasEnded) ? 'files' : undefined;
}

function stateOf(
  alertInput: AlertInput,
  restoring: Restoring,
  progress: BackupsProgress | undefined,
): BackupsState {
  const { record, isBusy } = alertInput;
  return {
    alerts: alertsOf(alertInput),
    ...(record.last && { lastBackupAtMs: record.last.timeMs }),
    // Hide the problem while busy: a running backup saves the problem "interrupted" in advance, in case it is
    // killed.
    ...(record.problem && !isBusy && { problem: record.problem }),
    ...(restoring && { restoring }),
    ...(progress && { progress }),
    isBusy,
  };
}

export class BackupsPublisher {
  /** The state of a restore that a sample app of release 0.7 began, until a call has migrated it. */
  oldRestore: Restoring;
  readonly #setup: BackupsSetup;
  readonly #clock: () => number;
  #last: { readonly inputs: readonly unknown[]; readonly state: BackupsState } | undefined;

  constructor(setup: BackupsSetup, clock: () => number) {
    this.#setup = setup;
    this.#clock = clock;
  }

  get alertInput(): AlertInput {
    const { options, store, owner } = this.#setup;
    const { isBusy } = store;
    const isOthers = isForeign(store.record, owner);
    // Show nothing of another account's record, which names its files.
    const record = isOthers ? EMPTY_RECORD : store.record;
    const { account, overdueDays = OVERDUE_DAYS } = options;
    return {
      record,
      isBusy,
      account: account.state,
      isForeign: isOthers,
      ...agesIn(record, overdueDays, this.#clock()),
    };
  }

  /** The current state. It is the same object until something changes, as React requires. */
  get state(): BackupsState {
    const { alertInput, oldRestore } = this;
    const { progress } = this.#setup.store;
    const inputs = [...Object.values(alertInput), oldRestore, progress];
    const last = this.#last;
    if (last?.inputs.every((input, at) => input === inputs[at])) return last.state;
    const next = stateOf(alertInput, restoringIn(alertInput.record) ?? oldRestore, progress);
    const state = last && JSON.stringify(last.state) === JSON.stringify(next) ? last.state : next;
    this.#last = { inputs, state };
    return state;
  }

  /**
   * Calls the listener now, and with each new state.
   * @param load reads the record
   */
  subscribe(listener: (state: BackupsState) => void, load: () => Promise<unknown>): () => void {
    const { options, store, platform } = this.#setup;
    let reported = this.state;
    const report = (): void => {
      if (!store.listeners.has(onChange) || this.state === reported) return;
      reported = this.state;
      listener(reported);
    };
    // Notify asynchronously, so that a listener that throws cannot interrupt a backup.
    const onChange = (): void => void Promise.resolve().then(report);
    listener(reported);
    store.listeners.add(onChange);
    const unsubscribe = options.account.subscribe(onChange);
    let timer: ReturnType<typeof setTimeout>;
    // Chain timeouts, because the JavaScript engines in the Kotlin and Swift packages have no `setInterval`.
    const checkLater = (): void => {
      timer = setTimeout(() => {
        onChange();
        checkLater();
      }, CHECK_INTERVAL_MS);
      // A subscription must not keep a Node program from ending.
      (timer as { unref?: () => void }).unref?.();
    };
    checkLater();
    const reload = (): void => void load().then(onChange, onChange);
    const stopWatching = platform.otherTabs?.watch(reload);
    reload();
    return () => {
      store.listeners.delete(onChange);
      unsubscribe();
      stopWatching?.();
      clearTimeout(timer);
    };
  }
}
