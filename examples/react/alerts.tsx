/** Shows the alerts about the key and about the data, each with the buttons that resolve it. */
import type { AnswerId, BackupAlert, Backups } from '@holdfast/client/history';
import { ActionButton } from './action-button.tsx';
import type { Actions } from './actions.ts';

const isDestructive = (answer: AnswerId) => answer === 'give-up' || answer.startsWith('delete-');

export function Alert({
  alert,
  backups,
  actions,
}: {
  alert: BackupAlert;
  backups: Backups;
  actions: Actions;
}) {
  const answer = (id: AnswerId) => actions.run((options) => backups.answer(alert.id, id, options));
  return (
    <section className={alert.isUrgent ? 'alert urgent' : 'alert'}>
      <p>{alert.message}</p>
      {alert.answers.map(({ id, label }) => (
        <button
          type="button"
          key={id}
          className={isDestructive(id) ? 'destructive' : undefined}
          onClick={() => answer(id)}
        >
          {label}
        </button>
      ))}
      {alert.actions.map((action) => (
        <ActionButton key={action} actions={actions} action={action} id={alert.id} />
      ))}
    </section>
  );
}
