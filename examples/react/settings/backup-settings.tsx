/** The settings page: each screen of a `BackupAccount`, with its actions in groups. */
import type { AccountAction, AccountScreen, AccountState, BackupAccount } from '@holdfast/client';
import { type ReactNode, useEffect, useState } from 'react';
import { ActionButton } from '../action-button.tsx';
import type { Actions } from '../actions.ts';
import type { Session } from '../session.ts';
import { hasFleet } from '../trial-fleet.ts';
import { ShowKey } from './forms.tsx';
import { ResetLink } from './reset-link.tsx';

const TITLES: Record<AccountScreen, string> = {
  loading: 'Loading…',
  unavailable: 'Backups are unavailable',
  off: 'Backups are off',
  on: 'Backups are on',
  'needs-unlock': 'Unlock your backups',
  locked: 'Your backups are locked',
  'reset-pending': 'Reset requested',
  'reset-ready': 'Your reset is ready',
  'signed-out': 'Signed out',
};

const METHODS = {
  passcode: 'Passcode',
  'recovery-code': 'Recovery code',
  passkey: 'Passkey',
  contacts: 'Recovery contacts',
};

/** @param children what to show while backups are on */
export function BackupSettings({
  session: { account },
  state,
  actions,
  children,
}: {
  session: Session;
  state: AccountState;
  actions: Actions;
  children: ReactNode;
}) {
  const { screen, problem, checkedAtMs } = state;
  useEffect(() => void account.refresh(), [account]);

  /** Makes the buttons of those actions that are possible now. */
  const buttons = (group: AccountAction[], id?: string) =>
    group
      .filter((action) => state.actions.includes(action))
      .map((action) => <ActionButton key={action} actions={actions} action={action} id={id} />);

  return (
    <>
      <h1>{TITLES[screen]}</h1>
      {problem && (
        <p className="alert">
          {problem.message} {checkedAtMs && `Last checked: ${new Date(checkedAtMs).toLocaleString()}.`}
        </p>
      )}
      {screen.startsWith('reset') && actions.resetHandle && <ResetLink handle={actions.resetHandle} />}
      {screen === 'on' ? children : buttons(['turnOn', 'finishReset', 'unlock'])}
      {screen === 'on' && (
        <section>
          <h2>Ways to unlock</h2>
          <ul>
            {state.hasPrintedKey && <li>Printed key</li>}
            {state.methods.map(({ id, kind, name }) => (
              <li key={id}>
                {name ?? METHODS[kind]}
                {kind !== 'passcode' && buttons(['removeMethod'], id)}
              </li>
            ))}
          </ul>
          {buttons(['checkPasscode', 'changePasscode', 'addMethod'])}
          {/* React forgets a shown key when `key` changes, as after another device has replaced it. */}
          {state.canBackUp && <ShowKey key={state.owner} account={account} />}
        </section>
      )}
      <section>
        <h2>Backup service</h2>
        {hasFleet && (
          <SafetyNumber key={checkedAtMs === undefined ? 'unchecked' : 'checked'} account={account} />
        )}
        {buttons(['refresh'])}
      </section>
      <section>
        <h2>Hard to undo</h2>
        {buttons(['reportLostDevice', 'requestReset', 'turnOff', 'signOut'])}
      </section>
    </>
  );
}

function SafetyNumber({ account }: { account: BackupAccount }) {
  const [number, setNumber] = useState<string>();
  useEffect(() => {
    account.vault().then(
      ({ safetyNumber }) => setNumber(safetyNumber.join(' ')),
      () => setNumber('Unknown until the service answers.'),
    );
  }, [account]);
  return (
    <figure>
      Safety number
      <code>{number}</code>
      <figcaption>
        It stands for the servers that guard your key, and is the same for all users. Compare it with somebody
        else’s.
      </figcaption>
    </figure>
  );
}
