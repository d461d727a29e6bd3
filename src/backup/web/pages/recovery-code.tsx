/**
 * A new recovery code: shown once, and checked against what the person wrote down.
 *
 * A first code is in force before it is shown, so that no reload can void what is on paper. One that replaces
 * another is in force only after the check: the old one may be all that the person has.
 */

import { useEffect, useState } from 'preact/hooks';
import { canonicalCode, generateRecoveryCode } from '#client';
import { systemRandom } from '#protocol/base';
import type { BackupKey } from '../../format/key.ts';
import { removeRecoveryCode } from '../account.ts';
import { useApp } from '../components/context.ts';
import { Field } from '../components/field.tsx';
import { Actions, Busy, Button, Form, Notice, Page } from '../components/page.tsx';
import { Failure, useTask, useWarningOnLeave } from '../components/task.tsx';
import { setCodeUnchecked } from '../remembered.ts';
import { texts } from '../texts.ts';

interface NewCodeProps {
  readonly backupKey: BackupKey;
  readonly step?: string;
  readonly maySkip?: boolean;
  readonly onDone: () => unknown;
}

export function NewCode({ backupKey, step, maySkip = false, onDone }: NewCodeProps) {
  const { vault, status } = useApp().account;
  const [code] = useState(() => generateRecoveryCode(systemRandom).reveal());
  const [replaces] = useState(status.recoveryCode);
  const [stage, setStage] = useState<'deposit' | 'show' | 'check'>(replaces ? 'show' : 'deposit');
  const task = useTask();
  const strings = texts.protect;
  const deposit = () =>
    task.run(async () => {
      setCodeUnchecked(backupKey, true);
      await vault.addRecoveryCode(backupKey.reveal(), { code });
      setStage('show');
    });
  useEffect(() => void (replaces || deposit()), []);
  useWarningOnLeave(replaces);
  const finish = (work: () => Promise<unknown>) =>
    task.run(async () => {
      await work();
      setCodeUnchecked(backupKey, false);
      await onDone();
    });
  const checked = () => finish(async () => replaces && vault.addRecoveryCode(backupKey.reveal(), { code }));
  const skip = () => finish(() => removeRecoveryCode(vault, backupKey));
  return (
    <Page
      title={stage === 'check' ? strings.check.title : strings.code.title}
      lead={stage === 'check' ? undefined : strings.code.lead}
      icon="paper"
      step={step}
    >
      <Failure error={task.error} />
      {task.busy && <Busy text={strings.working} />}
      <div class="stack" hidden={task.busy}>
        {stage === 'deposit' && task.error !== undefined && (
          <Button kind="primary" onClick={deposit}>
            {texts.failed.again}
          </Button>
        )}
        {stage === 'show' && replaces && <Notice tone="info">{strings.code.replaces}</Notice>}
        {stage === 'show' && (
          <ShowCode code={code} onWritten={() => setStage('check')} onSkip={maySkip ? skip : undefined} />
        )}
        {stage === 'check' && <CheckCode code={code} onRight={checked} onAgain={() => setStage('show')} />}
      </div>
    </Page>
  );
}

interface ShowCodeProps {
  readonly code: string;
  readonly onWritten: () => void;
  readonly onSkip: (() => unknown) | undefined;
}

function ShowCode({ code, onWritten, onSkip }: ShowCodeProps) {
  const { name } = useApp().session;
  const [copied, setCopied] = useState(false);
  const [skips, setSkips] = useState(false);
  const strings = texts.protect.code;
  const copy = () => navigator.clipboard.writeText(code).then(() => setCopied(true));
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
          <Button onClick={copy}>{copied ? strings.copied : strings.copy}</Button>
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
          <Button onClick={onSkip}>{strings.skipAnyway}</Button>
        </Notice>
      )}
    </>
  );
}

interface CheckCodeProps {
  readonly code: string;
  readonly onRight: () => unknown;
  readonly onAgain: () => void;
}

function CheckCode({ code, onRight, onAgain }: CheckCodeProps) {
  const groups = code.split('-');
  // Not the first: everybody writes that one down.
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
        <Button kind="primary">{texts.next}</Button>
        <Button onClick={onAgain}>{strings.again}</Button>
      </Actions>
    </Form>
  );
}
