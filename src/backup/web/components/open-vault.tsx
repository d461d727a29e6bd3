/** Asks for the passcode or the recovery code, makes one guess with it, and says what is left. */

import { useEffect, useState } from 'preact/hooks';
import type { FromSnapshot, Recovered } from '#client';
import { Secret } from '#protocol/base';
import type { Ownership } from '../account-actions.ts';
import { texts } from '../texts.ts';
import { useApp } from './context.ts';
import { SecretField, useKeypad } from './field.tsx';
import { Actions, Busy, Button, Form, Notice } from './page.tsx';
import { Failure, UserError, useTask } from './task.tsx';

type Opened = Pick<Extract<Recovered, { kind: 'opened' }>, 'opened'>;

interface OpenVaultProps {
  readonly action: string;
  /** The button warns. */
  readonly destroys?: boolean;
  readonly onOpened: (owner: Ownership) => Promise<void>;
}

export function OpenVault({ action, destroys = false, onOpened }: OpenVaultProps) {
  const { account, go } = useApp();
  const { status, relyingParty, vault } = account;
  const [locked, setLocked] = useState(status.locked);
  const [prefersCode, setPrefersCode] = useState(false);
  const [typed, setTyped] = useState('');
  const [left, setLeft] = useState(status.guessesLeft);
  const [missing, setMissing] = useState(status.lockAwaits);
  const [snapshot, setSnapshot] = useState(status.fromSnapshot);
  const [message, setMessage] = useState<string>();
  const [untilMs, setUntilMs] = useState(Date.now() + (status.nextGuess?.secondsLeft ?? 0) * 1000);
  const waitMs = useCountdown(untilMs);
  const keypad = useKeypad();
  const task = useTask();
  const byCode = prefersCode || left === 0;
  // While the person types, so that the guess needs one round trip less.
  useEffect(() => void vault.prepare(), [vault, left]);

  const opened = ({ opened: { secret } }: Opened, passcode?: string) =>
    onOpened({ key: new Secret(secret), ...(passcode && { passcode }) });
  // The page may have been open since before the restore.
  const onRestored = (found: FromSnapshot): void => {
    setSnapshot(found);
    if (snapshot === undefined) throw new UserError(texts.restored.notTried);
  };
  const submit = () =>
    task.run(async () => {
      setMessage(undefined);
      const result = await (byCode ? vault.recoverWithCode(typed) : vault.recover(typed, { onRestored }));
      if (result.kind === 'opened') return opened(result, byCode ? undefined : typed);
      if (result.kind === 'unfinished' && result.agreed) throw new UserError(texts.open.unsure, result);
      if ('waitMs' in result) setUntilMs(Date.now() + result.waitMs);
      const isWrong = result.kind === 'wrong' && result.sure;
      const isLocked = result.kind === 'locked' || (isWrong && !byCode && result.guessesLeft === 0);
      const isUsedUp = isLocked || result.kind === 'last-guess';
      if (result.kind === 'last-guess') setMissing(result.awaits);
      if (isLocked) setLocked(true);
      if (isWrong || isUsedUp) setTyped('');
      if (isUsedUp) return setLeft(0);
      if ('guessesLeft' in result && !byCode) setLeft(result.guessesLeft);
      setMessage(messageFor(result, byCode));
    });
  const usePasskey = () =>
    task.run(async () => {
      setMessage(undefined);
      const result = await vault.recoverWithPasskey({ ...(relyingParty && { relyingParty }) });
      if (result.kind === 'opened') return opened(result);
      const { other, gone } = texts.passkey;
      throw new UserError(
        { 'another-value': other, nothing: gone, unfinished: texts.failed.noQuorum }[result.kind],
      );
    });
  const other = () => {
    setPrefersCode(!byCode);
    setTyped('');
    setMessage(undefined);
  };
  const waits = !byCode && waitMs > 0 ? texts.open.wait(waitMs) : undefined;
  const canType = left > 0 || status.recoveryCode;
  return (
    <Form onSubmit={submit}>
      {left === 0 && !account.isRecordLost && (
        <div role="alert">
          <Notice tone="warn">
            {/* The last guess may have been right on another device. */}
            <p>{locked ? texts.open.locked : texts.overview.unsettled(missing?.missing)}</p>
            {!canType && !relyingParty && <p>{texts.overview.lockedOut}</p>}
          </Notice>
        </div>
      )}
      {snapshot && !byCode && <Notice tone="warn">{texts.restored.snapshot(snapshot)}</Notice>}
      {canType && (
        <SecretField
          label={byCode ? texts.open.code : texts.open.passcode}
          hint={byCode ? undefined : texts.open.left(left)}
          error={[message, waits].filter(Boolean).join(' ') || undefined}
          value={typed}
          onType={setTyped}
          isNumeric={!byCode && keypad.isNumeric}
          disabled={task.busy}
        >
          {!byCode && keypad.toggle}
        </SecretField>
      )}
      <Failure error={task.error} />
      {task.busy ? (
        <Busy text={texts.open.working} />
      ) : (
        <Actions>
          {canType && (
            <Button kind={destroys ? 'danger' : 'primary'} disabled={waits !== undefined}>
              {action}
            </Button>
          )}
          {relyingParty && (
            <Button kind={canType ? undefined : 'primary'} onClick={usePasskey}>
              {texts.passkey.use}
            </Button>
          )}
          {status.recoveryCode && left > 0 && (
            <Button onClick={other}>{byCode ? texts.open.usePasscode : texts.open.useCode}</Button>
          )}
          {status.contacts && <Button onClick={() => go('ask-contacts')}>{texts.contacts.ask}</Button>}
          <Button kind="quiet" onClick={() => go('anew')}>
            {texts.open.none}
          </Button>
        </Actions>
      )}
    </Form>
  );
}

function messageFor(result: Recovered, byCode: boolean): string {
  if (result.kind === 'wrong' && result.sure)
    return byCode ? texts.open.wrongCode : texts.open.wrong(result.guessesLeft);
  if (result.kind === 'waiting') return '';
  return result.kind === 'nothing' ? texts.open.nothing : texts.open.unsure;
}

/** @returns how long it still takes, from second to second */
function useCountdown(untilMs: number): number {
  const [, tick] = useState(0);
  useEffect(() => {
    if (untilMs <= Date.now()) return undefined;
    const timer = setInterval(() => tick(Date.now()), 1000);
    return () => clearInterval(timer);
  }, [untilMs]);
  return Math.max(0, untilMs - Date.now());
}
