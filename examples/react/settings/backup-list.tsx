/** The state of the backups, and the buttons that make and restore one. */
import type { AccountState } from '@holdfast/client';
import type { Backups, BackupsState, SnapshotInfo } from '@holdfast/client/history';
import { useState } from 'react';
import type { Actions } from '../actions.ts';

const formatTime = (ms = 0) =>
  new Date(ms).toLocaleString([], { day: 'numeric', month: 'short', hour: 'numeric', minute: '2-digit' });

export function describeBackups({ screen, canBackUp }: AccountState, state: BackupsState): string {
  if (screen === 'loading') return '';
  if (state.isBusy) return state.restoring ? 'Restoring…' : 'Working…';
  if (!canBackUp) return 'Not backing up';
  if (state.problem) return 'Not up to date';
  return state.lastBackupAtMs ? `Backed up ${formatTime(state.lastBackupAtMs)}` : 'No backup yet';
}

export function BackupList({
  backups,
  state,
  actions,
}: {
  backups: Backups;
  state: BackupsState;
  actions: Actions;
}) {
  const [choices, setChoices] = useState<readonly SnapshotInfo[]>([]);

  /** Restores the only backup, or lets the person choose among several. */
  function restore(id?: string) {
    setChoices([]);
    return actions.run(async (options) => {
      const result = await backups.restore({ ...options, id });
      if (result.kind !== 'confirm') return result;
      // A new browser backs up too, before it has any notes.
      const withNotes = result.choices?.filter(({ isEmpty }) => !isEmpty) ?? [];
      if (withNotes.length < 2) return result;
      setChoices(withNotes);
      return undefined;
    });
  }

  return (
    <section>
      <h2>Your notes</h2>
      {state.problem && <p className="alert">{state.problem.message}</p>}
      {state.progress && (
        <progress aria-label="Progress" value={state.progress.bytes} max={state.progress.totalBytes} />
      )}
      <button type="button" onClick={() => actions.run(() => backups.backUp())}>
        Back up now
      </button>
      <button type="button" onClick={() => restore()}>
        Restore a backup
      </button>
      {choices.length > 0 && <p>Which backup do you want?</p>}
      <ul>
        {choices.map(({ id, isThisDevice, changedAtMs }) => (
          <li key={id}>
            {isThisDevice ? 'This browser' : 'Another device'}, changed {formatTime(changedAtMs)}
            <button type="button" onClick={() => restore(id)}>
              Restore
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}
