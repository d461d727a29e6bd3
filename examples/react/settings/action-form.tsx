/** The form of each action that needs input, and its call. */
import type { AccountAction, AccountState, BackupAccount, FirstMethod } from '@holdfast/client';
import type { Actions, Call } from '../actions.ts';
import { ChooseMethod, NewPrintedKey, PasscodeAndCode, SecretForm, Unlock } from './forms.tsx';

const HEADINGS = {
  turnOn: 'Turn on backups',
  finishReset: 'Set up your new key',
  unlock: 'Unlock this browser',
  addMethod: 'Add a recovery method',
  reportLostDevice: 'Lock a lost device out',
  checkPasscode: 'Check your passcode',
  changePasscode: 'Choose a new passcode',
  finishRotation: 'Finish replacing your key',
};

export type FormAction = keyof typeof HEADINGS;

export const hasForm = (action: AccountAction): action is FormAction => action in HEADINGS;

interface Props {
  account: BackupAccount;
  state: AccountState;
  action: FormAction;
  actions: Actions;
}

export function ActionForm(props: Props) {
  const { action, actions } = props;
  return (
    <section>
      <h1>{HEADINGS[action]}</h1>
      {action === 'reportLostDevice' && (
        <p>Sign the lost device out before you go on. All your present ways to unlock will stop working.</p>
      )}
      <Fields {...props} />
      <button type="button" className="cancel" onClick={() => actions.openForm(undefined)}>
        Cancel
      </button>
    </section>
  );
}

function Fields({ account, state, action, actions }: Props) {
  const run = (call: Call) => actions.run(call, action);
  // Without a fleet there are no passcodes and no recovery codes.
  const usesFleet = state.source !== 'storage';

  switch (action) {
    case 'turnOn':
    case 'finishReset': {
      const setUp = (first: FirstMethod | { printedKey: string }) =>
        run((options) => account[action](first, options));
      if (!usesFleet) return <NewPrintedKey account={account} onChosen={setUp} />;
      return <ChooseMethod account={account} onChosen={setUp} onPasscode={setUp} />;
    }
    case 'unlock':
      return <Unlock state={state} onEntered={(method) => run(() => account.unlock(method))} />;
    case 'addMethod':
      return (
        <ChooseMethod
          account={account}
          offersCode={usesFleet}
          onChosen={(method) => run((options) => account.addMethod(method, options))}
        />
      );
    case 'reportLostDevice':
      if (!usesFleet)
        return (
          <NewPrintedKey
            account={account}
            onChosen={(key) => run((options) => account[action](key, options))}
          />
        );
      return (
        <PasscodeAndCode
          account={account}
          onChosen={({ passcode, recoveryCode }) =>
            run((options) => account.reportLostDevice(passcode, { ...options, recoveryCode }))
          }
        />
      );
    case 'checkPasscode':
    case 'finishRotation':
      return (
        <SecretForm
          label="Your passcode"
          isPasscode
          action="Continue"
          onEntered={(typed) => run((options) => account[action](typed, options))}
        />
      );
    case 'changePasscode':
      return (
        <SecretForm
          label="New passcode"
          isPasscode
          action="Save"
          onEntered={(typed) => run((options) => account.changePasscode(typed, options))}
        />
      );
  }
}
