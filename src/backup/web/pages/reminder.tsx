/** Asks whether the person still knows their passcode. The answer is a real guess, so the page asks only once. */
import { useState } from 'preact/hooks';
import { useApp } from '../components/context.ts';
import { SecretField, useKeypad } from '../components/field.tsx';
import { Go, Success } from '../components/go.tsx';
import { Actions, Button, Form, Page } from '../components/page.tsx';
import { TaskActions, useTask } from '../components/task.tsx';
import { errorOf } from '../results.ts';
import { texts } from '../texts.ts';
import { mayBeForgotten } from '../use-account.ts';
import { Overview } from './overview.tsx';

const strings = texts.reminder;

export function Reminder() {
  const { account, state, announce } = useApp();
  const [typed, setTyped] = useState('');
  const [isRight, setRight] = useState(false);
  const keypad = useKeypad();
  const task = useTask();
  const check = async () => {
    // The page may have been open for hours, and the answer must not use one of the last guesses.
    const now = await account.refresh();
    if (mayBeForgotten(now) || !now.alerts.some(({ kind }) => kind === 'passcode-reminder')) return;
    const result = await account.unlock({ passcode: typed });
    if (result.kind === 'wrong') return;
    if (result.kind !== 'done') throw errorOf(result);
    if (result.cancelled) announce(result.message);
    setRight(true);
  };
  if (isRight) return <Success title={strings.right} />;
  if (mayBeForgotten(state)) return <Forgotten />;
  if (!task.busy && !state.alerts.some(({ kind }) => kind === 'passcode-reminder')) return <Overview />;
  return (
    <Page title={strings.title} lead={strings.lead} icon="lock">
      <Form onSubmit={() => task.run(check)}>
        <SecretField
          label={texts.open.label.passcode}
          value={typed}
          onType={setTyped}
          isNumeric={keypad.isNumeric}
          disabled={task.busy}
        >
          {keypad.toggle}
        </SecretField>
        <TaskActions task={task} working={texts.open.working}>
          <Button kind="primary">{texts.next}</Button>
          <Go to="change/passcode/forgotten">{texts.overview.choose}</Go>
        </TaskActions>
      </Form>
    </Page>
  );
}

function Forgotten() {
  const { methods, guessesLeft = 0 } = useApp().state;
  const lead = methods.length > 1 ? strings.replace : strings.onlyMethod;
  return (
    <Page title={strings.wrong} lead={`${texts.open.left(guessesLeft)}. ${lead}`} icon="alert" tone="warn">
      <Actions>
        <Go kind="primary" to="change/passcode">
          {texts.overview.choose}
        </Go>
        <Go to="overview">{texts.later}</Go>
      </Actions>
    </Page>
  );
}
