/** The owner's list of recovery contacts, and the link that each of them keeps. */
import { useEffect, useState } from 'preact/hooks';
import type { ActionResult, Contacts as ContactList, Loss } from '#client';
import { newContactCard } from '../../device/contacts/link.ts';
import { now } from '../clock.ts';
import { ContactCard } from '../components/contact-card.tsx';
import { useApp } from '../components/context.ts';
import { Field } from '../components/field.tsx';
import { UnsavedInvitation } from '../components/notices.tsx';
import { Actions, Button, Form, Item, Notice, Page } from '../components/page.tsx';
import { TaskActions, UserError, useTask, useWarningOnLeave } from '../components/task.tsx';
import { unsavedContact } from '../notes.ts';
import { requireDone } from '../results.ts';
import { texts } from '../texts.ts';

const strings = texts.contacts;

const CONTACTS_MAX = 5;

/** A change that ends the code of a contact. */
interface Question {
  readonly title: string;
  readonly threshold: string;
  readonly action: string;
  readonly onAgreed: () => unknown;
}

export function Contacts({ onDone }: { readonly onDone: () => unknown }) {
  const { account, session } = useApp();
  const [question, setQuestion] = useState<Question>();
  const [list, setList] = useState<ContactList>();
  const [name, setName] = useState('');
  const [isSecondNeeded, setSecondNeeded] = useState(false);
  const [code, setCode] = useState<string>();
  const task = useTask();
  const show = (result: ActionResult) => {
    setList(requireDone(result).contacts);
    setName('');
    setSecondNeeded(false);
  };
  useEffect(() => void task.run(() => account.contacts().then(show)), []);
  const newName = name.trim();
  const { names = [], needed = 0, waitSeconds = 0 } = list ?? {};
  const neededThen = Math.max(1, needed + Number(isSecondNeeded));
  const invite = () => {
    unsavedContact.save(session, newName);
    setCode(account.newRecoveryCode());
  };
  const save = async () => {
    const accept: Loss[] = [];
    if (names.includes(newName)) accept.push('contact');
    if (list?.ofEarlierKey) accept.push('other-key');
    show(await account.addContact(newName, { code, needed: neededThen, accept }));
    unsavedContact.clear(session);
    setCode(undefined);
  };
  const add = () => {
    if (!names.includes(newName)) return invite();
    const threshold = strings.afterChange(neededThen, names.length);
    const action = texts.account.replace;
    setQuestion({ title: strings.replace(newName), threshold, action, onAgreed: invite });
  };
  const remove = (contact: string) => {
    const then = Math.min(needed, names.length - 1);
    const onAgreed = () =>
      task.run(async () => {
        // Another device may have changed the list, and with it what the person has agreed to.
        const { contacts: fresh } = requireDone(await account.contacts());
        setList(fresh);
        if (JSON.stringify(fresh) !== JSON.stringify(list)) throw new UserError(strings.changed);
        show(await account.removeContact(contact, { needed: then, accept: ['contact'] }));
      });
    const threshold = strings.afterChange(then, names.length - 1);
    setQuestion({ title: strings.remove(contact), threshold, action: texts.account.removeOne, onAgreed });
  };
  if (question !== undefined) {
    const { title, threshold, action, onAgreed } = question;
    const close = () => setQuestion(undefined);
    const agree = () => {
      close();
      onAgreed();
    };
    return (
      <Page title={title} lead={`${strings.codeEnds} ${threshold}`} icon="person" tone="warn">
        <Actions>
          <Button kind="danger" onClick={agree}>
            {action}
          </Button>
          <Button onClick={close}>{texts.cancel}</Button>
        </Actions>
      </Page>
    );
  }
  if (code !== undefined) return <Invite name={newName} code={code} onGiven={save} />;
  return (
    <Page
      title={strings.title}
      lead={names.length > 0 ? strings.rule(needed, names.length, waitSeconds) : strings.lead}
    >
      {!task.busy && <UnsavedInvitation />}
      {list?.ofEarlierKey && <Notice tone="warn">{strings.earlier}</Notice>}
      {names.length > 0 && (
        <div class="card list">
          {names.map((other) => (
            <Item key={other} icon="person" name={other}>
              <button
                type="button"
                disabled={task.busy}
                aria-label={`${other}: ${texts.account.removeOne}`}
                onClick={() => remove(other)}
              >
                {texts.account.removeOne}
              </button>
            </Item>
          ))}
        </div>
      )}
      <Form onSubmit={add}>
        <Field label={strings.name} value={name} onType={setName} disabled={task.busy} />
        {names.length > 0 && (
          <label class="choice">
            <input
              type="checkbox"
              checked={isSecondNeeded}
              onChange={() => setSecondNeeded(!isSecondNeeded)}
            />
            {strings.together(needed + 1)}
          </label>
        )}
        <TaskActions task={task}>
          <Button kind="primary" disabled={names.length >= CONTACTS_MAX && !names.includes(newName)}>
            {strings.add}
          </Button>
          <Button onClick={onDone}>{texts.done}</Button>
        </TaskActions>
      </Form>
    </Page>
  );
}

interface InviteProps {
  readonly name: string;
  readonly code: string;
  readonly onGiven: () => Promise<void>;
}

function Invite({ name, code, onGiven }: InviteProps) {
  const { session } = useApp();
  const task = useTask();
  useWarningOnLeave(true);
  return (
    <Page title={strings.give(name)} lead={strings.giveLead} icon="paper">
      <ContactCard card={newContactCard(code, session.name, now())} />
      <TaskActions task={task}>
        <Notice tone="info">{strings.notYet}</Notice>
        <Button kind="primary" onClick={() => task.run(onGiven)}>
          {strings.given}
        </Button>
      </TaskActions>
    </Page>
  );
}
