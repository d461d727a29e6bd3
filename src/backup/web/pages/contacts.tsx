/** The owner's list of recovery contacts, and the link that each of them keeps. */
import { useEffect, useState } from 'preact/hooks';
import type { Contacts as ContactList, Vault } from '#client';
import { newContactCard } from '../../device/contacts/link.ts';
import type { BackupKey } from '../../format/key.ts';
import { now } from '../clock.ts';
import { ContactCard } from '../components/contact-card.tsx';
import { useApp } from '../components/context.ts';
import { Field } from '../components/field.tsx';
import { Actions, Busy, Button, Form, Item, Notice, Page } from '../components/page.tsx';
import { Failure, UserError, useTask, useWarningOnLeave } from '../components/task.tsx';
import { UnsavedInvitation } from '../components/unsaved-invitation.tsx';
import { unsavedContact } from '../notes.ts';
import { texts } from '../texts.ts';

const strings = texts.contacts;

interface Invitation {
  readonly code: string;
  readonly onGiven: () => void;
}

/** A change that ends the code of a contact. */
interface Question {
  readonly title: string;
  readonly threshold: string;
  readonly action: string;
  readonly onAgreed: () => unknown;
}

export function Contacts({
  backupKey,
  onDone,
}: {
  readonly backupKey: BackupKey;
  readonly onDone: () => unknown;
}) {
  const { account, session } = useApp();
  const [question, setQuestion] = useState<Question>();
  const [list, setList] = useState<ContactList>();
  const [name, setName] = useState('');
  const [isSecondNeeded, setSecondNeeded] = useState(false);
  const [invitation, setInvitation] = useState<Invitation>();
  const task = useTask();
  const key = backupKey.reveal();
  useWarningOnLeave(invitation !== undefined);
  const change = (work?: (vault: Vault) => Promise<void>) =>
    task.run(async () => {
      const vault = await account.vault();
      await work?.(vault);
      setName('');
      setSecondNeeded(false);
      setList(await vault.contacts(key));
    });
  useEffect(() => void change(), []);
  const newName = name.trim();
  const show = async (code: string) => {
    unsavedContact.save(session, newName);
    await new Promise<void>((onGiven) => setInvitation({ code, onGiven }));
    setInvitation(undefined);
  };
  const { names = [], needed = 0, waitSeconds = 0 } = list ?? {};
  const add = () => {
    const then = Math.max(1, needed + Number(isSecondNeeded));
    const onAgreed = () =>
      change(async (vault) => {
        await vault.addContact(key, newName, { show, needed: then });
        unsavedContact.clear(session);
      });
    if (!names.includes(newName)) return onAgreed();
    const threshold = texts.threshold(needed, then, names.length);
    return setQuestion({
      title: strings.replace(newName),
      threshold,
      action: texts.account.replace,
      onAgreed,
    });
  };
  const remove = (contact: string) => {
    const then = Math.min(needed, names.length - 1);
    const onAgreed = () =>
      change(async (vault) => {
        // Another device may have changed the list, and with it what the person has agreed to.
        const fresh = await vault.contacts(key);
        setList(fresh);
        if (JSON.stringify(fresh) !== JSON.stringify(list)) throw new UserError(strings.changed);
        await vault.removeContact(key, contact, { needed: then });
      });
    const threshold = texts.threshold(needed, then, names.length - 1);
    setQuestion({ title: strings.remove(contact), threshold, action: texts.account.removeOne, onAgreed });
  };
  if (question !== undefined) return <Confirm {...question} onClose={() => setQuestion(undefined)} />;
  if (invitation !== undefined) return <Invite {...invitation} name={newName} />;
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
      <Failure error={task.error} />
      {task.busy ? (
        <Busy text={texts.protect.working} />
      ) : (
        <Form onSubmit={add}>
          <Field label={strings.name} value={name} onType={setName} />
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
          <Actions>
            <Button kind="primary">{strings.add}</Button>
            <Button onClick={onDone}>{texts.done}</Button>
          </Actions>
        </Form>
      )}
    </Page>
  );
}

function Invite({ name, code, onGiven }: Invitation & { readonly name: string }) {
  const { session } = useApp();
  return (
    <Page title={strings.give(name)} lead={strings.giveLead} icon="paper">
      <ContactCard card={newContactCard(code, session.name, now())} />
      <Actions>
        <Notice tone="info">{strings.notYet}</Notice>
        <Button kind="primary" onClick={onGiven}>
          {strings.given}
        </Button>
      </Actions>
    </Page>
  );
}

function Confirm({
  title,
  threshold,
  action,
  onAgreed,
  onClose,
}: Question & { readonly onClose: () => void }) {
  const agree = () => {
    onClose();
    onAgreed();
  };
  return (
    <Page title={title} lead={`${strings.codeEnds} ${threshold}`} icon="person" tone="warn">
      <Actions>
        <Button kind="danger" onClick={agree}>
          {action}
        </Button>
        <Button onClick={onClose}>{texts.cancel}</Button>
      </Actions>
    </Page>
  );
}
