/** Before a rotation loses anything, asks for a way to a still earlier key, or for consent. */
import { useState } from 'preact/hooks';
import type { ActionResult, Loss, UnlockMethod } from '#client';
import { useApp } from '../components/context.ts';
import { SecretField } from '../components/field.tsx';
import { Button, Form, Page } from '../components/page.tsx';
import { TaskActions, useTask } from '../components/task.tsx';
import { errorOf } from '../results.ts';
import { texts } from '../texts.ts';
import { relyingPartyOf } from '../use-account.ts';

const strings = texts.lost.consent;

export type Question = Extract<ActionResult, { kind: 'confirm' }>;

interface ConsentProps {
  readonly question: Question;
  readonly onAnswer: (accept: readonly Loss[]) => Promise<void>;
}

export function RotationConsent({ question: { losses, message }, onAnswer }: ConsentProps) {
  const app = useApp();
  const { session, account, reading } = app;
  const relyingParty = relyingPartyOf(app);
  const [code, setCode] = useState('');
  const [opened, setOpened] = useState<string>();
  const task = useTask();
  const keep = (method: UnlockMethod) =>
    task.run(async () => {
      // An interrupted try may have ended the method, whose key the account object still has.
      if (opened !== JSON.stringify(method)) {
        const result = await session.withPasskeys({ relyingParty }, () => account.unlock(method));
        if (result.kind !== 'earlier-key' && result.kind !== 'done') throw errorOf(result);
      }
      setOpened(JSON.stringify(method));
      await onAnswer(losses.slice(0, -1)).then(() => setOpened(undefined));
    });
  const canKeep = losses.at(-1) === 'other-key';
  const hasCode = canKeep && reading?.hasRecoveryCode;
  return (
    <Page title={strings.title} lead={message} icon="alert" tone="warn">
      <Form onSubmit={() => keep({ recoveryCode: code })}>
        {hasCode && <SecretField label={strings.code} value={code} onType={setCode} disabled={task.busy} />}
        <TaskActions task={task}>
          {hasCode && <Button kind="primary">{strings.keep}</Button>}
          {canKeep && relyingParty && (
            <Button onClick={() => keep({ passkey: true })}>{texts.passkey.useTo(strings.keep)}</Button>
          )}
          <Button kind="danger" onClick={() => task.run(() => onAnswer(losses))}>
            {strings.lose}
          </Button>
        </TaskActions>
      </Form>
    </Page>
  );
}
