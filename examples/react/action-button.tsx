/** The button of each action that `account.state` or an alert can offer. */
import type { AccountAction } from '@holdfast/client';
import type { Actions } from './actions.ts';

const LABELS: Record<AccountAction, string> = {
  turnOn: 'Turn on',
  unlock: 'Unlock',
  checkPasscode: 'Check your passcode',
  changePasscode: 'Choose a new passcode',
  addMethod: 'Add a recovery method',
  removeMethod: 'Remove',
  cancelPendingChanges: 'Cancel the request',
  requestReset: 'Request a reset',
  finishReset: 'Finish the reset',
  reportLostDevice: 'I lost a device',
  finishRotation: 'Finish replacing the key',
  turnOff: 'Turn off',
  dismiss: 'Dismiss',
  refresh: 'Check again',
  signOut: 'Sign out',
};

const DESTRUCTIVE: AccountAction[] = [
  'removeMethod',
  'requestReset',
  'reportLostDevice',
  'turnOff',
  'signOut',
];

export function ActionButton({
  actions,
  action,
  id,
}: {
  actions: Actions;
  action: AccountAction;
  id?: string;
}) {
  return (
    <button
      type="button"
      className={DESTRUCTIVE.includes(action) ? 'destructive' : undefined}
      onClick={() => actions.start(action, id)}
    >
      {LABELS[action]}
    </button>
  );
}
