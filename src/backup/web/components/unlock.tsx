/** Asks for one of the account's recovery methods, or the printed key, and unlocks with it. */

import { useEffect, useState } from 'preact/hooks';
import type { AccountAlert, UnlockMethod } from '#client';
import { HoldfastError } from '#protocol/base';
import { now } from '../clock.ts';
import { isUsedUp } from '../details.ts';
import { errorOf } from '../results.ts';
import { texts } from '../texts.ts';
import { useApp } from './context.ts';
import { SecretField, useKeypad } from './field.tsx';
import { Actions, Busy, Button, Form, Notice } from './page.tsx';
import { Failure, UserError, useTask } from './task.tsx';

const strings = texts.open;

/** The kinds of secret that a user can type. */
type Field = keyof typeof strings.label;

export interface Unlocked {
  /** The passcode, if the user typed it. */
  readonly passcode: string | undefined;
  /** How many pending requests the unlock has cancelled. */
  readonly cancelled: number;
}

interface UnlockProps {
  readonly action: string;
  /** Styles the button as destructive. */
  readonly destroys?: boolean;
  /** A key from before the current one is enough. */
  readonly takesEarlierKey?: boolean;
  readonly onUnlocked: (unlocked: Unlocked) => Promise<void>;
}

const restoreIn = (alerts: readonly AccountAlert[]): AccountAlert | undefined =>
  alerts.find((alert) => alert.kind === 'fleet-restored' && alert.snapshot !== undefined);

export function Unlock({ action, destroys = false, takesEarlierKey = false, onUnlocked }: UnlockProps) {
  const { session, account, state, details, go, reload, announce } = useApp();
  const { status, relyingParty, vault } = details;
  const [chosen, setChosen] = useState<Field>();
  const [typed, setTyped] = useState('');
  const [wrong, setWrong] = useState<string>();
  const waitMs = useCountdown(state.retryAtMs ?? 0);
  const keypad = useKeypad();
  const task = useTask();
  // While the person types, so that the guess needs one round trip less.
  useEffect(() => void vault.prepare(), [vault, state.guessesLeft]);

  const hasPasscode = state.guessesLeft !== undefined;
  // The code may be one of an earlier key, which `state.methods` leaves out.
  const fields: readonly Field[] = [
    ...(hasPasscode ? (['passcode'] as const) : []),
    ...(status.recoveryCode ? (['recoveryCode'] as const) : []),
    'key',
  ];
  const field = fields.find((name) => name === chosen) ?? fields.find((name) => name !== 'key');
  const isPasscode = field === 'passcode';

  const unlock = async (method: UnlockMethod) => {
    setWrong(undefined);
    const result = await session.withPasskeys({ relyingParty }, () => account.unlock(method));
    if (result.kind === 'done' && result.cancelled) announce(result.message);
    if (result.kind === 'done' || (result.kind === 'earlier-key' && takesEarlierKey))
      return onUnlocked({
        passcode: 'passcode' in method ? method.passcode : undefined,
        cancelled: result.kind === 'done' ? (result.cancelled ?? 0) : 0,
      });
    if (result.kind === 'wait' && account.state.retryAtMs !== undefined) return;
    if (result.kind === 'wrong' || result.kind === 'locked') setTyped('');
    if (result.kind === 'locked') return reload();
    if (result.kind === 'wrong' && !('passkey' in method)) return setWrong(result.message);
    throw errorOf(result);
  };
  const submit = () =>
    task.run(async () => {
      if (!isPasscode) return unlock(field === 'key' ? { key: typed } : { recoveryCode: typed });
      // The page may have been open since before a restore, which changes which passcode is the right one.
      const { alerts, problem } = await account.refresh();
      if (problem) throw new HoldfastError(problem.code, problem.detail);
      if (restoreIn(alerts) && !restoreIn(state.alerts)) throw new UserError(strings.notTried);
      await unlock({ passcode: typed });
    });
  const choose = (other: Field) => () => {
    setChosen(other);
    setTyped('');
    setWrong(undefined);
  };
  const waits = isPasscode && waitMs > 0 ? strings.wait(waitMs) : undefined;
  const restored = isPasscode && restoreIn(state.alerts);
  return (
    <Form onSubmit={submit}>
      {isUsedUp(details) && (
        <div role="alert">
          <Notice tone="warn">
            {/* The last guess may have been right on another device. */}
            <p>{status.locked ? strings.locked : texts.overview.unsettled(status.lockAwaits?.missing)}</p>
            {state.methods.length === 0 && <p>{texts.overview.lockedOut}</p>}
          </Notice>
        </div>
      )}
      {restored && <Notice tone="warn">{restored.message}</Notice>}
      {field && (
        <SecretField
          label={strings.label[field]}
          hint={isPasscode ? strings.left(state.guessesLeft ?? 0) : undefined}
          error={[wrong, waits].filter(Boolean).join(' ') || undefined}
          value={typed}
          onType={setTyped}
          isNumeric={isPasscode && keypad.isNumeric}
          disabled={task.busy}
        >
          {isPasscode && keypad.toggle}
        </SecretField>
      )}
      <Failure error={task.error} />
      {task.busy ? (
        <Busy text={strings.working} />
      ) : (
        <Actions>
          {field && (
            <Button kind={destroys ? 'danger' : 'primary'} disabled={waits !== undefined}>
              {action}
            </Button>
          )}
          {relyingParty && (
            <Button
              kind={field ? undefined : 'primary'}
              onClick={() => task.run(() => unlock({ passkey: true }))}
            >
              {texts.passkey.use}
            </Button>
          )}
          {fields
            .filter((other) => other !== field)
            .map((other) => (
              <Button key={other} kind={other === 'key' ? 'quiet' : undefined} onClick={choose(other)}>
                {strings.use[other]}
              </Button>
            ))}
          {status.contacts && <Button onClick={() => go('ask-contacts')}>{texts.contacts.ask}</Button>}
          <Button kind="quiet" onClick={() => go('anew')}>
            {hasPasscode ? strings.forgot : strings.none}
          </Button>
        </Actions>
      )}
    </Form>
  );
}

/**
 * Counts down to a time, and renders again every second.
 * @returns how long it still takes, from second to second
 */
function useCountdown(untilMs: number): number {
  const [, tick] = useState(0);
  useEffect(() => {
    if (untilMs <= now()) return undefined;
    const timer = setInterval(() => tick(now()), 1000);
    return () => clearInterval(timer);
  }, [untilMs]);
  return Math.max(0, untilMs - now());
}
