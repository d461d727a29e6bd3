/**
 * A new recovery code: shown once, and checked against what the person wrote down. It is saved only after the check,
 * because the code that it replaces may be all that the person has.
 */

import { useState } from 'preact/hooks';
import { canonicalCode } from '#client/internal';
import { systemRandom } from '#protocol/base';
import { useApp } from '../components/context.ts';
import { Field } from '../components/field.tsx';
import { Actions, Busy, Button, CopyButton, Form, Notice, Page } from '../components/page.tsx';
import { Failure, useTask, useWarningOnLeave } from '../components/task.tsx';
import { texts } from '../texts.ts';

interface WriteDownCodeProps {
  readonly step?: string | undefined;
  readonly lead?: string;
  /** The text of the buttons that save, if that replaces or deletes anything. */
  readonly action?: string | undefined;
  /** Saves the code. If it fails, the person can try again with the same code. */
  readonly onChecked: (code: string) => Promise<void>;
  readonly onSkip?: () => Promise<void>;
  readonly onBack?: () => void;
}

export function WriteDownCode({ step, lead, action, onChecked, onSkip, onBack }: WriteDownCodeProps) {
  const { account, reading } = useApp();
  const [code] = useState(() => account.newRecoveryCode());
  const [isWritten, setWritten] = useState(false);
  const task = useTask();
  const strings = texts.protect;
  useWarningOnLeave(true);
  return (
    <Page
      title={isWritten ? strings.check.title : strings.code.title}
      lead={isWritten ? undefined : (lead ?? strings.code.lead)}
      icon="paper"
      step={step}
    >
      <Failure error={task.error} />
      {task.busy && <Busy text={strings.working} />}
      <div class="stack" hidden={task.busy}>
        {isWritten ? (
          <CheckCode
            code={code}
            action={action}
            onRight={() => task.run(() => onChecked(code))}
            onAgain={() => setWritten(false)}
          />
        ) : (
          <>
            <div class="unprinted">
              <Notice tone="info">
                {reading?.hasRecoveryCode ? strings.code.replaces : strings.code.notYet}
              </Notice>
            </div>
            <ShowCode
              code={code}
              action={action}
              onWritten={() => setWritten(true)}
              onSkip={onSkip && (() => task.run(onSkip))}
            />
            {onBack && (
              <Actions>
                <Button kind="quiet" onClick={onBack}>
                  {texts.back}
                </Button>
              </Actions>
            )}
          </>
        )}
      </div>
    </Page>
  );
}

interface ShowCodeProps {
  readonly code: string;
  readonly action: string | undefined;
  readonly onWritten: () => void;
  readonly onSkip: (() => unknown) | undefined;
}

function ShowCode({ code, action, onWritten, onSkip }: ShowCodeProps) {
  const { name } = useApp().session;
  const [skips, setSkips] = useState(false);
  const strings = texts.protect.code;
  return (
    <>
      <section class="card">
        <ol class="words code" aria-label={strings.label}>
          {code.split('-').map((group) => (
            <li key={group}>{group}</li>
          ))}
        </ol>
        <p class="printed">{strings.paper(name, location.origin + location.pathname)}</p>
        <div class="actions pair">
          <Button onClick={() => print()}>{strings.print}</Button>
          <CopyButton text={code} label={strings.copy} />
        </div>
      </section>
      <Actions>
        <Button kind="primary" onClick={onWritten}>
          {strings.written}
        </Button>
        {onSkip && !skips && (
          <Button kind="quiet" onClick={() => setSkips(true)}>
            {texts.later}
          </Button>
        )}
      </Actions>
      {onSkip && skips && (
        <Notice tone="warn">
          <p>{strings.skipped}</p>
          <Button onClick={onSkip}>{action ? strings.skipAnd(action) : strings.skipAnyway}</Button>
        </Notice>
      )}
    </>
  );
}

interface CheckCodeProps {
  readonly code: string;
  readonly action: string | undefined;
  readonly onRight: () => unknown;
  readonly onAgain: () => void;
}

function CheckCode({ code, action, onRight, onAgain }: CheckCodeProps) {
  const groups = code.split('-');
  // Ask for a random group other than the first, which everybody writes down.
  const [at] = useState(() => 1 + ((systemRandom(1)[0] ?? 0) % (groups.length - 1)));
  const [typed, setTyped] = useState('');
  const [wrong, setWrong] = useState(false);
  const strings = texts.protect.check;
  return (
    <Form onSubmit={() => (canonicalCode(typed) === groups[at] ? onRight() : setWrong(true))}>
      <Field
        label={strings.label(at + 1)}
        error={wrong ? strings.wrong : undefined}
        value={typed}
        onType={setTyped}
      />
      <Actions>
        <Button kind="primary">{action ?? texts.next}</Button>
        <Button onClick={onAgain}>{strings.again}</Button>
      </Actions>
    </Form>
  );
}
