/**
 * A new recovery code: shown once, and checked against what the person wrote down.
 *
 * A first code is active before it is shown, so that no reload can void what is on paper. One that replaces
 * another is active only after the check: the old one may be all that the person has. So is one that is the
 * account's only method.
 */

import { useEffect, useState } from 'preact/hooks';
import { canonicalCode } from '#client';
import { systemRandom } from '#protocol/base';
import { useApp } from '../components/context.ts';
import { Field } from '../components/field.tsx';
import { Actions, Busy, Button, Form, Notice, Page } from '../components/page.tsx';
import { Failure, useTask, useWarningOnLeave } from '../components/task.tsx';
import { setCodeUnchecked } from '../remembered.ts';
import { currentKey, requireDone } from '../results.ts';
import { texts } from '../texts.ts';

interface NewCodeProps {
  readonly step?: string;
  readonly maySkip?: boolean;
  readonly onDone: () => unknown;
}

export function NewCode({ step, maySkip = false, onDone }: NewCodeProps) {
  const { account, details } = useApp();
  const [replaces] = useState(details.status.recoveryCode);
  // A second try replaces what the first may have saved.
  const save = (recoveryCode: string) =>
    account.addMethod({ recoveryCode }, { accept: ['recovery-code'] }).then(requireDone);
  const saveFirst = async (code: string) => {
    setCodeUnchecked(await currentKey(account), true);
    await save(code);
  };
  const finish = async () => {
    setCodeUnchecked(await currentKey(account), false);
    await onDone();
  };
  const skip = async () => {
    const saved = account.state.methods.find(({ kind }) => kind === 'recovery-code');
    if (saved) requireDone(await account.removeMethod(saved.id));
    await finish();
  };
  return replaces ? (
    <WriteDownCode
      step={step}
      notice={texts.protect.code.replaces}
      onChecked={(code) => save(code).then(finish)}
    />
  ) : (
    <WriteDownCode step={step} saveFirst={saveFirst} onChecked={finish} onSkip={maySkip ? skip : undefined} />
  );
}

interface WriteDownCodeProps {
  readonly step?: string | undefined;
  readonly lead?: string;
  readonly notice?: string;
  /** Activates the code before it is shown. Otherwise `onChecked` does that. */
  readonly saveFirst?: (code: string) => Promise<void>;
  readonly onChecked: (code: string) => Promise<void>;
  readonly onSkip?: (() => Promise<void>) | undefined;
}

export function WriteDownCode({ step, lead, notice, saveFirst, onChecked, onSkip }: WriteDownCodeProps) {
  const { account } = useApp();
  const [code] = useState(() => account.newRecoveryCode());
  const [stage, setStage] = useState<'save' | 'show' | 'check'>(saveFirst ? 'save' : 'show');
  const task = useTask();
  const strings = texts.protect;
  const save = () => saveFirst && task.run(() => saveFirst(code).then(() => setStage('show')));
  useEffect(() => void save(), []);
  useWarningOnLeave(saveFirst === undefined);
  return (
    <Page
      title={stage === 'check' ? strings.check.title : strings.code.title}
      lead={stage === 'check' ? undefined : (lead ?? strings.code.lead)}
      icon="paper"
      step={step}
    >
      <Failure error={task.error} />
      {task.busy && <Busy text={strings.working} />}
      <div class="stack" hidden={task.busy}>
        {stage === 'save' && task.error !== undefined && (
          <Button kind="primary" onClick={save}>
            {texts.failed.again}
          </Button>
        )}
        {stage === 'show' && notice && <Notice tone="info">{notice}</Notice>}
        {stage === 'show' && (
          <ShowCode
            code={code}
            onWritten={() => setStage('check')}
            onSkip={onSkip && (() => task.run(onSkip))}
          />
        )}
        {stage === 'check' && (
          <CheckCode
            code={code}
            onRight={() => task.run(() => onChecked(code))}
            onAgain={() => setStage('show')}
          />
        )}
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
        <Button kind="primary">{texts.next}</Button>
        <Button onClick={onAgain}>{strings.again}</Button>
      </Actions>
    </Form>
  );
}
