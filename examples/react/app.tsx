/** The frame of the app: its two pages, the alerts above them, and the schedule of backups. */
import { useLiveQuery } from 'dexie-react-hooks';
import { useEffect, useState, useSyncExternalStore } from 'react';
import { useActions } from './actions.ts';
import { Alert } from './alerts.tsx';
import { Notes } from './notes.tsx';
import type { Session } from './session.ts';
import { ActionForm } from './settings/action-form.tsx';
import { BackupList, describeBackups } from './settings/backup-list.tsx';
import { BackupSettings } from './settings/backup-settings.tsx';
import { takeHandle } from './settings/reset-link.tsx';

const AFTER_EDIT_MS = 2000;
const HOUR_MS = 3_600_000;

export function App({ session }: { session: Session }) {
  const { account, backups } = session;
  const accountState = useSyncExternalStore(account.subscribe, () => account.state);
  const backupsState = useSyncExternalStore(backups.subscribe, () => backups.state);
  const notes = useLiveQuery(() => session.notes.reverse().toArray());
  const [page, setPage] = useState('Notes');
  const actions = useActions(session);
  const { form, result, isRunning, run, openForm } = actions;

  // At the start: read the account, and continue an interrupted restore, or the reset of a link.
  useEffect(() => {
    function continueReset() {
      const handle = takeHandle();
      if (handle === undefined) return;
      setPage('Backups');
      void run(() => account.requestReset({ handle }));
    }
    void account.refresh().then(continueReset);
    if (backups.state.restoring) void run((options) => backups.restore(options));
    addEventListener('hashchange', continueReset);
    return () => removeEventListener('hashchange', continueReset);
  }, [account, backups, run]);

  // A browser has no background task, so back up at the start, after each edit, and hourly. Problems become alerts.
  useEffect(() => {
    if (!accountState.canBackUp || notes === undefined) return;
    let timer = setTimeout(backUp, AFTER_EDIT_MS);
    function backUp() {
      timer = setTimeout(backUp, HOUR_MS);
      void backups.backUp();
    }
    return () => clearTimeout(timer);
  }, [backups, accountState.canBackUp, notes]);

  // Another device may have made the open form pointless.
  if (form !== undefined && !isRunning && !accountState.actions.includes(form)) openForm(undefined);

  function goTo(name: string) {
    openForm(undefined);
    setPage(name);
  }

  const isRepeated = backupsState.alerts.some(({ message }) => message === result?.message);
  return (
    <main>
      <header>
        <nav>
          {['Notes', 'Backups'].map((name) => (
            <button type="button" key={name} aria-current={name === page} onClick={() => goTo(name)}>
              {name}
            </button>
          ))}
        </nav>
        <span className="hint">{describeBackups(accountState, backupsState)}</span>
      </header>
      <fieldset disabled={isRunning}>
        {backupsState.alerts.map((alert) => (
          <Alert key={alert.id} alert={alert} backups={backups} actions={actions} />
        ))}
        <p role="status" className={result?.kind}>
          {isRunning ? 'One moment…' : !isRepeated && result?.message}
        </p>
        {form !== undefined && (
          <ActionForm key={form} account={account} state={accountState} action={form} actions={actions} />
        )}
        {form === undefined && page === 'Backups' && (
          <BackupSettings session={session} state={accountState} actions={actions}>
            <BackupList backups={backups} state={backupsState} actions={actions} />
          </BackupSettings>
        )}
      </fieldset>
      <div hidden={form !== undefined || page !== 'Notes'}>
        <Notes session={session} notes={notes ?? []} state={backupsState} />
      </div>
    </main>
  );
}
