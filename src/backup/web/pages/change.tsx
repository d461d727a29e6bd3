/**
 * Changes an account. Each change first asks for a recovery method, so that a stolen sign-in changes
 * nothing.
 */

import { useState } from 'preact/hooks';
import type { AccountItem, Passkey } from '#client';
import { setPasscode } from '../account.ts';
import { moveAccount, type Ownership, objectToAll, removePasskey } from '../account-actions.ts';
import { useApp } from '../components/context.ts';
import { OpenVault } from '../components/open-vault.tsx';
import { Actions, Busy, Button, Page } from '../components/page.tsx';
import { Failure, useTask } from '../components/task.tsx';
import { texts } from '../texts.ts';
import { AddPasskey } from './add-passkey.tsx';
import { ChoosePasscode } from './choose-passcode.tsx';
import { Contacts } from './contacts.tsx';
import { Overview } from './overview.tsx';
import { NewCode } from './recovery-code.tsx';
import { Superseded } from './superseded.tsx';

export type Action = keyof typeof texts.change;

/** "#change/passcode", or "#change/unkey/SLOT". */
export function LinkedChange() {
  const { account, go } = useApp();
  const [[, action = '', slot]] = useState(() => location.hash.split('/'));
  const [passkey] = useState(() => account.passkeys.find(({ registration }) => registration.slot === slot));
  if (!Object.hasOwn(texts.change, action) || (action === 'unkey' && !passkey)) return <Overview />;
  return <Change action={action as Action} passkey={passkey} onDone={() => go('account')} />;
}

interface ChangeProps {
  readonly action: Action;
  /** To remove. */
  readonly passkey?: Passkey | undefined;
  /** Whoever is told shows the result. */
  readonly endsAtOnce?: boolean;
  readonly onDone: () => void;
}

export function Change({ action, passkey, endsAtOnce = false, onDone }: ChangeProps) {
  const { account, session, reload, go } = useApp();
  const [owner, setOwner] = useState<Ownership>();
  const [question, setQuestion] = useState<{ found: Ownership; items: readonly AccountItem[] }>();
  const [isDone, setDone] = useState(false);
  const task = useTask();
  const strings = texts.change[action];
  const finish = async () => (endsAtOnce ? onDone() : reload().then(() => setDone(true)));
  /** What needs nothing more than the person's word. */
  const atOnce: Partial<Record<Action, (owner: Ownership) => Promise<void>>> = {
    object: (found) => objectToAll(account, found),
    delete: (found) => account.vault.delete(found.key.reveal()).then(() => go('overview')),
    move: async (found) => {
      const { superseded: items } = await moveAccount(session, found);
      if (items.length > 0) setQuestion({ found, items });
    },
    ...(passkey && { unkey: (found: Ownership) => removePasskey(account, found, passkey) }),
  };
  const decided = atOnce[action];
  if (isDone && question) {
    const close = () => setQuestion(undefined);
    const end = () => moveAccount(session, question.found, true).then(finish).then(close);
    return <Superseded items={question.items} onEnd={end} onKeep={close} />;
  }
  if (isDone) {
    return (
      <Page title={texts.saved} icon="check" tone="good">
        <Actions>
          <Button kind="primary" onClick={onDone}>
            {texts.done}
          </Button>
        </Actions>
      </Page>
    );
  }
  if (owner === undefined) {
    const opened = async (found: Ownership) =>
      decided ? void task.run(() => decided(found).then(finish)) : setOwner(found);
    return (
      <Page
        title={passkey ? `${strings.title}: ${passkey.name}` : strings.title}
        lead={strings.lead}
        icon={action === 'delete' ? 'alert' : 'lock'}
        tone={action === 'delete' ? 'bad' : undefined}
      >
        <Failure error={task.error} />
        {action === 'object' && task.error !== undefined && (
          <Button onClick={() => go('lost-device')}>{texts.lost.title}</Button>
        )}
        {task.busy ? (
          <Busy text={texts.protect.working} />
        ) : (
          <OpenVault action={strings.action} destroys={action === 'delete'} onOpened={opened} />
        )}
      </Page>
    );
  }
  if (action === 'code') return <NewCode backupKey={owner.key} onDone={finish} />;
  if (action === 'contacts') return <Contacts backupKey={owner.key} onDone={onDone} />;
  if (action === 'passkey')
    return <AddPasskey backupKey={owner.key} onDone={finish} onSkip={onDone} asksName />;
  return (
    <ChoosePasscode
      onChosen={(chosen) => setPasscode(account.vault, owner.key, chosen, session.name).then(finish)}
    />
  );
}
