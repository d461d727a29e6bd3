/** For a person who cannot get in: the codes of their contacts, the waiting time, and then a new passcode. */

import { useState } from 'preact/hooks';
import { askContacts } from '../../device/contacts/request.ts';
import { now } from '../clock.ts';
import { useApp } from '../components/context.ts';
import { Field } from '../components/field.tsx';
import { Actions, Busy, Button, Form, Notice, Page } from '../components/page.tsx';
import { Failure, UserError, useTask } from '../components/task.tsx';
import { ownRequest } from '../notes.ts';
import { texts } from '../texts.ts';
import { ChoosePasscode } from './choose-passcode.tsx';

export function AskContacts() {
  const { account, session, reload, go } = useApp();
  const [codes, setCodes] = useState<readonly string[]>([]);
  const [typed, setTyped] = useState('');
  const [news, setNews] = useState<string>();
  const [key, setKey] = useState<string>();
  const task = useTask();
  const strings = texts.contacts;
  const submit = () =>
    task.run(async () => {
      setNews(undefined);
      const got = await askContacts(account.vault, [...codes, typed], now, (request) =>
        ownRequest.save(session, request),
      );
      if (got.kind === 'unfinished') throw new UserError(texts.failed.noQuorum, got);
      if (got.kind === 'nothing' || got.kind === 'cancelled') throw new UserError(strings[got.kind]);
      if (got.kind === 'opened') return setKey(got.key);
      if (got.kind === 'waiting') return setNews(strings.waiting(got.waitMs / 1000));
      if (got.accepted === codes.length) throw new UserError(strings.unknown);
      setCodes([...codes, typed]);
      setTyped('');
      setNews(strings.more(got.needed - got.accepted));
    });
  if (key !== undefined) {
    const store = (passcode: string) => account.vault.store(passcode, key, { about: [session.name] });
    return (
      <ChoosePasscode
        onChosen={(passcode) =>
          store(passcode)
            .then(reload)
            .then(() => go('overview'))
        }
      />
    );
  }
  return (
    <Page title={strings.ask} lead={strings.askLead} icon="person">
      <Form onSubmit={submit}>
        <div role="status">{news && <Notice tone="info">{news}</Notice>}</div>
        <Field label={strings.code} value={typed} onType={setTyped} disabled={task.busy} />
        <Failure error={task.error} />
        {task.busy ? (
          <Busy text={texts.open.working} />
        ) : (
          <Actions>
            <Button kind="primary">{texts.next}</Button>
          </Actions>
        )}
      </Form>
    </Page>
  );
}
