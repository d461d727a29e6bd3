/** Before a rotation loses anything, asks for a way to a still earlier key, or for consent. */
import { useState } from 'preact/hooks';
import type { ActionResult, Loss, UnlockMethod } from '#client';
import { useApp } from '../components/context.ts';
import { SecretField } from '../components/field.tsx';
import { Actions, Busy, Button, Form, Page } from '../components/page.tsx';
import { Failure, useTask } from '../components/task.tsx';
import { errorOf } from '../results.ts';
import { texts } from '../texts.ts';

const strings = texts.lost.consent;

interface ConsentProps {
  readonly question: Extract<ActionResult, { kind: 'confirm' }>;
  readonly onAnswer: (accept: readonly Loss[]) => Promise<void>;
}

export function RotationConsent({ question: { losses, message }, onAnswer }: ConsentProps) {
  const { session, account, details } = useApp();
  const { relyingParty, status } = details;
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
  const hasCode = canKeep && status.recoveryCode;
  return (
    <Page title={strings.title} lead={message} icon="alert" tone="warn">
      <Form onSubmit={() => keep({ recoveryCode: code })}>
        {hasCode && <SecretField label={strings.code} value={code} onType={setCode} disabled={task.busy} />}
        <Failure error={task.error} />
        {task.busy ? (
          <Busy text={texts.protect.working} />
        ) : (
          <Actions>
            {hasCode && <Button kind="primary">{strings.keep}</Button>}
            {canKeep && relyingParty && (
              <Button onClick={() => keep({ passkey: true })}>{texts.passkey.use}</Button>
            )}
            <Button kind="danger" onClick={() => task.run(() => onAnswer(losses))}>
              {strings.lose}
            </Button>
          </Actions>
        )}
      </Form>
    </Page>
  );
}
