/** Before a rotation loses anything, asks for a way to a still earlier key, or for consent. */
import { useState } from 'preact/hooks';
import type { RotateOptions, Vault } from '#client';
import { isKeyHistoryFull, unopenedIn } from '../../device/rotation/state.ts';
import { useApp } from '../components/context.ts';
import { SecretField } from '../components/field.tsx';
import { Actions, Busy, Button, Form, Page } from '../components/page.tsx';
import { Failure, UserError, useTask } from '../components/task.tsx';
import { texts } from '../texts.ts';

const strings = texts.lost.consent;

interface ConsentProps {
  /** What `Vault.rotate` threw. */
  readonly refusal: unknown;
  readonly options: RotateOptions;
  readonly onAnswer: (options: RotateOptions) => Promise<void>;
}

export function RotationConsent({ refusal, options, onAnswer }: ConsentProps) {
  const { vault, relyingParty } = useApp().account;
  const [code, setCode] = useState('');
  const [earlierKeys, setEarlierKeys] = useState<readonly string[]>([]);
  const task = useTask();
  const kinds = unopenedIn(refusal);
  const isFull = isKeyHistoryFull(refusal);
  const keep = (recover: () => ReturnType<Vault['recoverWithCode' | 'recoverWithPasskey']>) =>
    task.run(async () => {
      const got = await recover();
      // An interrupted try may have ended the method that gave the key.
      if (got.kind === 'nothing') return onAnswer({ ...options, earlierKeys });
      if (got.kind !== 'opened')
        throw new UserError(got.kind === 'wrong' ? texts.open.wrongCode : texts.open.unsure);
      const all = [...earlierKeys, got.key];
      setEarlierKeys(all);
      await onAnswer({ ...options, earlierKeys: all });
    });
  const consent = isFull ? { dropOldestKeys: true } : { deleteUnopened: true };
  const hasCode = kinds.includes('recovery-code');
  return (
    <Page
      title={strings.title}
      lead={isFull ? strings.full : strings.lead(kinds.map((kind) => texts.method({ kind })))}
      icon="alert"
      tone="warn"
    >
      <Form onSubmit={() => keep(() => vault.recoverWithCode(code))}>
        {hasCode && (
          <SecretField label={texts.open.code} value={code} onType={setCode} disabled={task.busy} />
        )}
        <Failure error={task.error} />
        {task.busy ? (
          <Busy text={texts.protect.working} />
        ) : (
          <Actions>
            {hasCode && <Button kind="primary">{strings.keep}</Button>}
            {kinds.includes('passkey') && relyingParty && (
              <Button onClick={() => keep(() => vault.recoverWithPasskey({ relyingParty }))}>
                {texts.passkey.use}
              </Button>
            )}
            <Button
              kind="danger"
              onClick={() => task.run(() => onAnswer({ ...options, earlierKeys, ...consent }))}
            >
              {strings.lose}
            </Button>
          </Actions>
        )}
      </Form>
    </Page>
  );
}
