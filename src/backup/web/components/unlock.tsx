/** Asks for one of the account's recovery methods, or the printed key, and unlocks with it. */

import { useState } from 'preact/hooks';
import type { UnlockMethod } from '#client';
import { errorOf } from '../results.ts';
import { texts } from '../texts.ts';
import { isUsedUp, relyingPartyOf, usableMethods } from '../use-account.ts';
import { useApp } from './context.ts';
import { SecretField, useKeypad } from './field.tsx';
import { Go } from './go.tsx';
import { KeyField } from './key-field.tsx';
import { Button, Form, Notice, Page } from './page.tsx';
import { TaskActions, UserError, useTask, WrongInput } from './task.tsx';

const strings = texts.open;

/** The kinds of secret that a user can type. */
type Field = keyof typeof strings.label;

export interface Unlocked {
  /** The passcode, if the user typed it. */
  readonly passcode: string | undefined;
  /** The printed key that the user gave, if the account has not confirmed it. It may be mistyped. */
  readonly unconfirmedKey: string | undefined;
  /** How many pending requests the unlock has cancelled. */
  readonly cancelled: number;
}

interface UnlockProps {
  /** What the unlock leads to. Each button that unlocks says it. */
  readonly action: string;
  /** Styles those buttons as destructive. */
  readonly destroys?: boolean;
  /** A key from before the current one is enough, and so is a printed key while the vault is unavailable. */
  readonly takesEarlierKey?: boolean;
  /** The field to show first. */
  readonly first?: Field | undefined;
  /** If it throws `WrongInput`, the field shows that, and keeps its text. */
  readonly onUnlocked: (unlocked: Unlocked) => Promise<void>;
}

export function Unlock({
  action,
  destroys = false,
  takesEarlierKey = false,
  first,
  onUnlocked,
}: UnlockProps) {
  const app = useApp();
  const { session, account, state, reading, overview, reload, announce } = app;
  const relyingParty = relyingPartyOf(app);
  const [chosen, setChosen] = useState(first);
  const [typed, setTyped] = useState('');
  const [isForgotten, setForgotten] = useState(false);
  const keypad = useKeypad();
  const task = useTask();

  const hasPasscode = state.guessesLeft !== undefined;
  // The code may be one of an earlier key, which `state.methods` leaves out.
  const fields: readonly Field[] = [
    ...(hasPasscode ? (['passcode'] as const) : []),
    ...(reading?.hasRecoveryCode ? (['recoveryCode'] as const) : []),
    'key',
  ];
  const field =
    fields.find((name) => name === chosen) ?? fields.find((name) => name !== 'key' || !relyingParty);
  const isPasscode = field === 'passcode';

  const unlock = async (method: UnlockMethod) => {
    const result = await session.withPasskeys({ relyingParty }, () => account.unlock(method));
    const isDone = result.kind === 'done';
    const isUnconfirmed = 'key' in method && (result.kind === 'earlier-key' || result.kind === 'unavailable');
    if (isDone && result.cancelled) announce(result.message);
    if (isDone || (takesEarlierKey && (result.kind === 'earlier-key' || isUnconfirmed)))
      return onUnlocked({
        passcode: 'passcode' in method ? method.passcode : undefined,
        unconfirmedKey: isUnconfirmed ? method.key : undefined,
        cancelled: isDone ? (result.cancelled ?? 0) : 0,
      });
    if (result.kind === 'wait' && account.state.retryAtMs !== undefined) return;
    // A long code or key stays, so that the person can correct it.
    if ('passcode' in method && (result.kind === 'wrong' || result.kind === 'locked')) setTyped('');
    if (result.kind === 'locked') return reload();
    if ('passkey' in method && result.kind === 'wrong') throw new UserError(result.message);
    throw result.kind === 'earlier-key' && isUnconfirmed ? new WrongInput(strings.otherKey) : errorOf(result);
  };
  const submit = () =>
    task.run(() =>
      unlock(isPasscode ? { passcode: typed } : field === 'key' ? { key: typed } : { recoveryCode: typed }),
    );
  const choose = (other: Field) => () => {
    setChosen(other);
    setTyped('');
    task.clear();
  };
  // Offer the other methods before a reset, which loses the backups.
  const forget = () => {
    choose(reading?.hasRecoveryCode ? 'recoveryCode' : 'key')();
    setForgotten(true);
  };
  const others = usableMethods(app).filter((kind) => kind !== 'passcode');
  const wrong = field && task.error instanceof WrongInput ? task.error.message : undefined;
  const waits = isPasscode && state.retryAtMs ? strings.wait(state.retryAtMs) : undefined;
  const error = [wrong, waits].filter(Boolean).join(' ') || undefined;
  const actionKind = destroys ? 'danger' : 'primary';
  const restored =
    isPasscode && state.alerts.find((alert) => alert.kind === 'fleet-restored' && alert.snapshot);
  return (
    <Form onSubmit={submit}>
      {isUsedUp(app) && (
        <div role="alert">
          <Notice tone="warn">
            {/* The last guess may have been right on another device. */}
            <p>
              {reading?.passcode?.state === 'locked'
                ? strings.locked
                : texts.overview.unsettled(overview?.guesses?.lockAwaits?.missing)}
            </p>
            <p>{texts.overview.whoGuessed}</p>
            {state.methods.length === 0 && <p>{texts.overview.lockedOut}</p>}
          </Notice>
        </div>
      )}
      {restored && <Notice tone="warn">{restored.message}</Notice>}
      <div role="status" class="unless-empty">
        {isPasscode && state.guessesLeft === 1 && <Notice tone="bad">{strings.lastGuess}</Notice>}
        {isForgotten && !isPasscode && (
          <Notice tone="info">{strings.instead(others.map((kind) => texts.method({ kind })))}</Notice>
        )}
      </div>
      {field === 'key' && <KeyField error={error} value={typed} onType={setTyped} disabled={task.busy} />}
      {field && field !== 'key' && (
        <SecretField
          label={strings.label[field]}
          hint={isPasscode ? strings.left(state.guessesLeft ?? 0) : undefined}
          error={error}
          value={typed}
          onType={setTyped}
          isNumeric={isPasscode && keypad.isNumeric}
          disabled={task.busy}
        >
          {isPasscode && keypad.toggle}
        </SecretField>
      )}
      <TaskActions task={wrong ? { ...task, error: undefined } : task} working={strings.working}>
        {field && (
          <Button kind={actionKind} disabled={waits !== undefined}>
            {action}
          </Button>
        )}
        {relyingParty && (
          <Button
            kind={field && !destroys ? undefined : actionKind}
            onClick={() => task.run(() => unlock({ passkey: true }))}
          >
            {action === texts.next ? texts.passkey.use : texts.passkey.useTo(action)}
          </Button>
        )}
        {fields
          .filter((other) => other !== field)
          .map((other) => (
            <Button key={other} kind={other === 'key' ? 'quiet' : undefined} onClick={choose(other)}>
              {strings.use[other]}
            </Button>
          ))}
        {overview?.methods.some(({ method }) => method.kind === 'contacts') && (
          <Go to="ask-contacts">{texts.contacts.ask}</Go>
        )}
        {isPasscode && (
          <Button kind="quiet" onClick={forget}>
            {strings.forgot}
          </Button>
        )}
        {state.owner && !isPasscode && (
          <Go kind="quiet" to="anew">
            {strings.none}
          </Go>
        )}
      </TaskActions>
    </Form>
  );
}

/** Answers `verifyPerson` of `BackupAccount`. A page has no screen lock, so the person unlocks again. */
export function VerifyPerson({ onAnswer }: { readonly onAnswer: (isOwner: boolean) => void }) {
  return (
    <Page title={texts.verify.title} lead={texts.verify.lead} icon="lock">
      <Unlock action={texts.next} onUnlocked={async () => onAnswer(true)} />
      <Button onClick={() => onAnswer(false)}>{texts.cancel}</Button>
    </Page>
  );
}
