/** Follows a `BackupAccount`, and provides what the pages show of it. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { AccountMethod, AccountOverview, AccountReading, AccountState } from '#client';
import { mayAskForPasscode } from '../device/account/reminder.ts';
import { migrateNotes } from './notes.ts';
import { isSignedOut, type Session } from './session.ts';

export interface AccountView {
  readonly state: AccountState;
  /** What the state is computed from. Undefined until this browser has reached the vault once. */
  readonly reading: AccountReading | undefined;
  /** The history and the fleet. Undefined until this tab has reached the vault. */
  readonly overview: AccountOverview | undefined;
  /** False during the first refresh of a page, when the state may be outdated. */
  readonly isChecked: boolean;
}

/**
 * @param visit changes with each page that the person opens
 * @returns no view until the first refresh has ended, and the error of the last one if the state does not show it
 */
export function useAccount(session: Session, visit: unknown) {
  const { account } = session;
  const [shown, setShown] = useState<Pick<AccountView, 'reading'>>();
  const [overview, setOverview] = useState<AccountOverview>();
  const [checked, setChecked] = useState<{ readonly visit: unknown; readonly error?: unknown }>();
  const overviewOf = useRef<string>(undefined);
  const show = async () => setShown({ reading: await account.lastReading() });
  const read = async () => {
    // Finish what a closed tab began. After a failure, the refresh says why.
    if (shown === undefined) await account.resumeChanges().catch(() => undefined);
    const { problem } = await account.refresh();
    const reading = await account.lastReading();
    if (problem || reading === undefined) return;
    await migrateNotes(session, reading);
    // An overview takes many requests, so it is kept while the account is unchanged.
    const isSame = reading.fingerprint !== undefined && reading.fingerprint === overviewOf.current;
    if (isSame && reading.passcode?.state !== 'last-guess') return;
    setOverview(await account.overview());
    overviewOf.current = reading.fingerprint;
  };
  const reload = async () => {
    const error = await read().then(
      () => undefined,
      (failure: unknown) => (account.state.problem && !isSignedOut(failure) ? undefined : failure),
    );
    await show().catch(() => setShown({ reading: undefined }));
    setChecked({ visit, error });
  };
  useEffect(() => {
    void account.lock().catch(() => undefined);
    void reload();
  }, [visit]);
  useEffect(() => shown && account.subscribe(() => void show()), [shown !== undefined]);
  const isChecked = checked !== undefined && checked.visit === visit && checked.error === undefined;
  const view: AccountView | undefined = shown && { ...shown, state: account.state, overview, isChecked };
  return { view, reload, error: checked?.error };
}

/** A `BackupAccount` by itself asks only every other day. */
const REFRESH_INTERVAL_MS = 20_000;

/** Refreshes when the person returns to the tab, and regularly while they can see it. */
export function useRefreshing(refresh: () => Promise<void>, isWanted: boolean): void {
  const latest = useRef(refresh);
  latest.current = refresh;
  useEffect(() => {
    if (!isWanted) return undefined;
    let isRunning = false;
    const check = () => {
      if (document.hidden || isRunning) return;
      isRunning = true;
      void latest.current().finally(() => {
        isRunning = false;
      });
    };
    const timer = setInterval(check, REFRESH_INTERVAL_MS);
    document.addEventListener('visibilitychange', check);
    return () => {
      clearInterval(timer);
      document.removeEventListener('visibilitychange', check);
    };
  }, [isWanted]);
}

/** Tells whether the current backup key is in memory. */
export const isUnlocked = ({ screen, needsUnlock }: AccountState): boolean => screen === 'on' && !needsUnlock;

/** Tells whether the person has a passcode, and no guess left at it. */
export const isUsedUp = ({ reading }: AccountView): boolean =>
  reading?.passcode?.state === 'locked' || reading?.passcode?.state === 'last-guess';

/** Tells whether the account was just read, and shows no danger. Only then may anything be green. */
export const isAllWell = (view: AccountView): boolean =>
  view.isChecked &&
  view.state.problem === undefined &&
  view.state.methods.length > 0 &&
  view.reading?.resetAtMs === undefined &&
  !view.state.alerts.some(({ isUrgent }) => isUrgent) &&
  !isUsedUp(view) &&
  !mayBeForgotten(view.state);

/** Lists the kinds of the account's recovery methods that this page can use. */
export const usableMethods = (view: AccountView): readonly AccountMethod['kind'][] =>
  [...new Set(view.state.methods.map(({ kind }) => kind))].filter(
    (kind) => kind !== 'passkey' || relyingPartyOf(view) !== undefined,
  );

/** Returns the domain of the passkeys that this page may ask for, if the account has any. */
export const relyingPartyOf = ({ overview }: AccountView): string | undefined =>
  overview?.methods.find(({ passkey }) => passkey?.origins.includes(location.origin))?.passkey?.relyingParty;

/** Tells whether a reminder is due, and a guess at the passcode was wrong since the last right one. */
export const mayBeForgotten = ({ alerts }: AccountState): boolean =>
  alerts.some((alert) => alert.kind === 'passcode-reminder' && !mayAskForPasscode(alert));
