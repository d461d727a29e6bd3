/** Opens the new key that this browser saved for a rotation. It makes no guess. */
import { useState } from 'preact/hooks';
import { openSavedKey, type PendingKey } from '../../device/rotation/pending-keys.ts';
import type { BackupKey } from '../../format/key.ts';
import { SecretField, useKeypad } from '../components/field.tsx';
import { Actions, Busy, Button, Form, Page } from '../components/page.tsx';
import { Failure, UserError, useTask } from '../components/task.tsx';
import { texts } from '../texts.ts';

const strings = texts.lost.saved;

interface SavedKeyProps {
  readonly saved: readonly PendingKey[];
  readonly onOpened: (key: BackupKey, passcode: string) => Promise<void>;
  readonly onSkip: () => void;
}

export function SavedKey({ saved, onOpened, onSkip }: SavedKeyProps) {
  const [typed, setTyped] = useState('');
  const keypad = useKeypad();
  const task = useTask();
  const submit = () =>
    task.run(async () => {
      const key = await openSavedKey(saved, typed);
      if (key === undefined) throw new UserError(strings.wrong);
      await onOpened(key, typed);
    });
  return (
    <Page title={strings.title} lead={strings.lead} icon="lock">
      <Form onSubmit={submit}>
        <SecretField
          label={texts.open.label.passcode}
          value={typed}
          onType={setTyped}
          isNumeric={keypad.isNumeric}
          disabled={task.busy}
        >
          {keypad.toggle}
        </SecretField>
        <Failure error={task.error} />
        {task.busy ? (
          <Busy text={texts.open.working} />
        ) : (
          <Actions>
            <Button kind="primary">{texts.next}</Button>
            <Button kind="quiet" onClick={onSkip}>
              {strings.other}
            </Button>
          </Actions>
        )}
      </Form>
    </Page>
  );
}
