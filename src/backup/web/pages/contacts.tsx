/** The owner's list of recovery contacts, and the link that each of them keeps. */
import { useEffect, useState } from 'preact/hooks';
import type { Contacts as ContactList } from '#client';
import type { BackupKey } from '../../format/key.ts';
import { useApp } from '../components/context.ts';
import { Field } from '../components/field.tsx';
import { Actions, Busy, Button, Form, Item, Notice, Page } from '../components/page.tsx';
import { QrCode } from '../components/qr-code.tsx';
import { Failure, useTask, useWarningOnLeave } from '../components/task.tsx';
import { texts } from '../texts.ts';

const words = texts.contacts;

interface Invitation {
  readonly code: string;
  readonly onGiven: () => void;
}

export function Contacts({
  backupKey,
  onDone,
}: {
  readonly backupKey: BackupKey;
  readonly onDone: () => unknown;
}) {
  const { vault } = useApp().account;
  const [list, setList] = useState<ContactList>();
  const [name, setName] = useState('');
  const [isSecondNeeded, setSecondNeeded] = useState(false);
  const [invitation, setInvitation] = useState<Invitation>();
  const task = useTask();
  const key = backupKey.reveal();
  useWarningOnLeave(invitation !== undefined);
  const change = (work?: () => Promise<void>) =>
    task.run(async () => {
      await work?.();
      setName('');
      setSecondNeeded(false);
      setList(await vault.contacts(key));
    });
  useEffect(() => void change(), []);
  const show = (code: string) =>
    new Promise<void>((onGiven) => setInvitation({ code, onGiven })).then(() => setInvitation(undefined));
  const { names = [], needed = 0, waitSeconds = 0 } = list ?? {};
  const add = () =>
    change(() =>
      vault.addContact(key, name.trim(), { show, needed: Math.max(1, needed + Number(isSecondNeeded)) }),
    );
  const remove = (one: string) =>
    change(() => vault.removeContact(key, one, { needed: Math.min(needed, names.length - 1) }));
  if (invitation !== undefined) {
    return (
      <Page title={words.give(name)} lead={words.giveLead} icon="paper">
        <ContactCard code={invitation.code} />
        <Actions>
          <Button kind="primary" onClick={invitation.onGiven}>
            {words.given}
          </Button>
        </Actions>
      </Page>
    );
  }
  return (
    <Page
      title={words.title}
      lead={names.length > 0 ? words.rule(needed, names.length, waitSeconds) : words.lead}
    >
      {list?.ofEarlierKey && <Notice tone="warn">{words.earlier}</Notice>}
      {names.length > 0 && (
        <div class="card list">
          {names.map((one) => (
            <Item key={one} icon="person" name={one}>
              <button
                type="button"
                disabled={task.busy}
                aria-label={`${one}: ${texts.account.removeOne}`}
                onClick={() => remove(one)}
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
          <Field label={words.name} value={name} onType={setName} />
          {names.length > 0 && (
            <label class="choice">
              <input
                type="checkbox"
                checked={isSecondNeeded}
                onChange={() => setSecondNeeded(!isSecondNeeded)}
              />
              {words.together(needed + 1)}
            </label>
          )}
          <Actions>
            <Button kind="primary">{words.add}</Button>
            <Button onClick={onDone}>{texts.done}</Button>
          </Actions>
        </Form>
      )}
    </Page>
  );
}

/** The code is after the `#`, so no server gets it. */
function ContactCard({ code }: { readonly code: string }) {
  const [copied, setCopied] = useState(false);
  const link = `${location.origin}${location.pathname}#contact/${code}`;
  const { code: buttons } = texts.protect;
  return (
    <section class="card">
      <QrCode text={link} label={words.qr} />
      <p class="contact-code">{code}</p>
      <p class="printed">{words.keepLead}</p>
      <div class="actions pair">
        <Button onClick={() => print()}>{buttons.print}</Button>
        <Button onClick={() => navigator.clipboard.writeText(link).then(() => setCopied(true))}>
          {copied ? buttons.copied : words.copy}
        </Button>
      </div>
    </section>
  );
}

/** @returns the code, if the address is a contact's link */
export const contactCodeIn = (hash: string): string | undefined =>
  /^#contact\/([0-9A-Z-]{35})$/.exec(hash)?.[1];

/** What a contact sees who opens their link. It needs no sign-in. */
export function ForContact({ code }: { readonly code: string }) {
  return (
    <Page title={words.keep} lead={words.keepLead} icon="person">
      <ContactCard code={code} />
    </Page>
  );
}
