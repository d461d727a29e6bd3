/** Changes an account. Each change first asks for a recovery method, so that a stolen sign-in changes nothing. */

import { useState } from 'preact/hooks';
import type { AccountMethod, ActionResult, ExtraMethod } from '#client';
import { useApp } from '../components/context.ts';
import { Go, Success } from '../components/go.tsx';
import { Busy, Button, Page } from '../components/page.tsx';
import { Failure, UserError, useTask } from '../components/task.tsx';
import { Unlock } from '../components/unlock.tsx';
import { requireDone } from '../results.ts';
import { type Sheet, sheetFor } from '../sheet.ts';
import { texts } from '../texts.ts';
import { isUnlocked, mayBeForgotten } from '../use-account.ts';
import { AddPasskey } from './add-passkey.tsx';
import { ChoosePasscode } from './choose-passcode.tsx';
import { Contacts } from './contacts.tsx';
import { Move } from './move.tsx';
import { Overview } from './overview.tsx';
import { PrintedKey } from './printed-key.tsx';
import { WriteDownCode } from './recovery-code.tsx';

type Action = keyof typeof texts.change;
type Stage = 'unlock' | 'move' | 'change' | 'done';

/** "#change/passcode", "#change/passcode/forgotten", or "#change/unkey/ID". */
export function LinkedChange() {
  const { state, go } = useApp();
  const [[, action = '', id]] = useState(() => location.hash.split('/'));
  const [passkey] = useState(() => state.methods.find((method) => method.id === id));
  if (!Object.hasOwn(texts.change, action) || (action === 'unkey' && !passkey)) return <Overview />;
  return (
    <Change
      action={action as Action}
      passkey={passkey}
      isForgotten={id === 'forgotten'}
      onDone={() => go('account')}
    />
  );
}

interface ChangeProps {
  readonly action: Action;
  /** The passkey to remove. */
  readonly passkey?: AccountMethod | undefined;
  /** If set, `onDone` is called as soon as the change is done, and the caller shows the result. */
  readonly endsAtOnce?: boolean;
  /** The person has said that they do not know the passcode. */
  readonly isForgotten?: boolean;
  /** The caller has just unlocked. */
  readonly wasUnlocked?: boolean;
  readonly onDone: () => void;
}

export function Change(props: ChangeProps) {
  const { action, passkey, endsAtOnce = false, isForgotten = false, wasUnlocked = false, onDone } = props;
  const { account, state, reading } = useApp();
  const afterUnlock = action === 'move' || reading?.unmoved === 'passcode' ? 'move' : 'change';
  const [stage, setStage] = useState<Stage>(wasUnlocked ? afterUnlock : 'unlock');
  const [sheet, setSheet] = useState<Sheet>();
  const task = useTask();
  const strings = texts.change[action];
  const finish = () => (endsAtOnce ? onDone() : setStage('done'));
  /** The actions that need no further input after the unlock. */
  const atOnce: Partial<Record<Action, (cancelled: number) => Promise<unknown>>> = {
    // An unlock cancels too, and does not say why it could not.
    object: async (cancelled) => {
      if (cancelled > 0 || requireDone(await account.cancelPendingChanges()).cancelled) return;
      const late = account.state.alerts.find(({ kind }) => kind === 'key-given-out');
      throw new UserError(late?.message ?? texts.failed.late);
    },
    delete: () => account.turnOff({ accept: ['backups'] }).then(requireDone),
    ...(passkey && { unkey: () => account.removeMethod(passkey.id).then(requireDone) }),
  };
  const proceed = async (cancelled = 0) => {
    const decided = atOnce[action];
    if (decided) return void task.run(() => decided(cancelled).then(finish));
    if (action !== 'print') return setStage(afterUnlock);
    const key = await account.exportKey();
    if (key === undefined) throw new UserError(account.state.alerts[0]?.message ?? texts.failed.changed);
    setSheet(await sheetFor(account, key));
  };
  if (sheet !== undefined) return <PrintedKey sheet={sheet} onDone={onDone} />;
  if (stage === 'done' && action === 'delete') {
    return (
      <Page title={texts.deleted.title} lead={texts.deleted.lead} icon="alert" tone="warn">
        <Go to="overview">{texts.deleted.again}</Go>
      </Page>
    );
  }
  if (stage === 'done' && action === 'object') return <Success title={texts.cancelled} lead={strings.lead} />;
  if (stage === 'done') return <Success title={texts.saved} to="account" />;
  if (stage === 'move')
    return (
      <Move isAsked={action === 'move'} onDone={action === 'move' ? finish : () => setStage('change')} />
    );
  if (stage === 'unlock') {
    // The owner key is enough to cancel. And without a method, this tab has the only copy of the backup key.
    const hasKey = action === 'object' ? state.needsUnlock : isUnlocked(state) && state.methods.length === 0;
    const destroys = action === 'delete' || action === 'unkey';
    return (
      <Page
        title={passkey ? `${strings.title}: ${passkey.name}` : strings.title}
        lead={strings.lead}
        icon={action === 'delete' ? 'alert' : 'lock'}
        tone={action === 'delete' ? 'bad' : undefined}
      >
        <Failure error={task.error} />
        {action === 'object' && task.error !== undefined && <Go to="lost-device">{texts.lost.title}</Go>}
        {task.busy ? (
          <Busy text={texts.protect.working} />
        ) : hasKey ? (
          <Button kind={destroys ? 'danger' : 'primary'} onClick={() => proceed()}>
            {strings.action}
          </Button>
        ) : (
          <Unlock
            action={strings.action}
            destroys={destroys}
            first={isForgotten || mayBeForgotten(state) ? 'recoveryCode' : undefined}
            onUnlocked={({ cancelled }) => proceed(cancelled)}
          />
        )}
      </Page>
    );
  }
  if (action === 'contacts') return <Contacts onDone={onDone} />;
  const save = (change: Promise<ActionResult>) => change.then(requireDone).then(finish);
  // A second try replaces the code that the first may have saved.
  const add = (method: ExtraMethod) => save(account.addMethod(method, { accept: ['recovery-code'] }));
  if (action === 'code') {
    const label = reading?.hasRecoveryCode ? texts.protect.code.replace : undefined;
    return <WriteDownCode action={label} onChecked={(recoveryCode) => add({ recoveryCode })} />;
  }
  if (action === 'passcode') {
    const label = state.guessesLeft === undefined ? undefined : texts.protect.passcode.replace;
    return <ChoosePasscode action={label} onChosen={(typed) => save(account.changePasscode(typed))} />;
  }
  return <AddPasskey onAdd={(passkeyName) => add({ passkeyName })} onSkip={onDone} asksName />;
}
