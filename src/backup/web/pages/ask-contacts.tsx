/**
 * The page for recovery by contacts: it asks for their codes, shows the waiting period, and then sets a new
 * passcode.
 */

import { useState } from 'preact/hooks';
import { useApp } from '../components/context.ts';
import { Field } from '../components/field.tsx';
import { Button, Form, Notice, Page } from '../components/page.tsx';
import { TaskActions, useTask, WrongInput } from '../components/task.tsx';
import { errorOf } from '../results.ts';
import { texts } from '../texts.ts';
import { Change } from './change.tsx';

export function AskContacts() {
  const { account, go } = useApp();
  const [codes, setCodes] = useState<readonly string[]>([]);
  const [accepted, setAccepted] = useState(0);
  const [typed, setTyped] = useState('');
  const [news, setNews] = useState<string>();
  const [isUnlocked, setUnlocked] = useState(false);
  const task = useTask();
  const strings = texts.contacts;
  const submit = () =>
    task.run(async () => {
      setNews(undefined);
      const result = await account.unlock({ contactCodes: [...codes, typed] });
      if (result.kind === 'done') return setUnlocked(true);
      if (result.kind === 'wait') return setNews(strings.waiting(result.untilMs));
      if (result.kind !== 'refused' || result.reason !== 'too-few-contacts') throw errorOf(result);
      const { acceptedCodes = 0 } = result;
      if (acceptedCodes <= accepted) throw new WrongInput(strings.useless);
      setAccepted(acceptedCodes);
      setCodes([...codes, typed]);
      setTyped('');
      setNews(result.message);
    });
  if (isUnlocked) return <Change action="passcode" wasUnlocked onDone={() => go('overview')} endsAtOnce />;
  return (
    <Page title={strings.ask} lead={strings.askLead} icon="person">
      <Form onSubmit={submit}>
        <div role="status">{news && <Notice tone="info">{news}</Notice>}</div>
        <Field label={strings.code} value={typed} onType={setTyped} disabled={task.busy} />
        <TaskActions task={task} working={texts.open.working}>
          <Button kind="primary">{texts.next}</Button>
        </TaskActions>
      </Form>
    </Page>
  );
}
