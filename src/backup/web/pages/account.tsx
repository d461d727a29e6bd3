/** What opens the account, and what happened to it. Each change asks for something that opens it now. */

import { readableHistory } from '../../device/account/events.ts';
import { type Place, useApp } from '../components/context.ts';
import { Actions, Button, Item, Page } from '../components/page.tsx';
import { UnsavedInvitation } from '../components/unsaved-invitation.tsx';
import { texts } from '../texts.ts';

export function Account() {
  const { account, go } = useApp();
  const { status, passkeys, retiring } = account;
  const words = texts.account;
  const button = (name: string, action: string, to: Place) => (
    <button type="button" aria-label={`${name}: ${action}`} onClick={() => go(to)}>
      {action}
    </button>
  );
  // A fleet that is being retired takes nothing new: the key moves first.
  const changes = !retiring;
  const { locked, recoveryCode } = status;
  return (
    <Page title={words.title}>
      <UnsavedInvitation />
      <section class="stack tight">
        <h2>{words.methods}</h2>
        <div class="card list">
          <Item
            icon="keypad"
            tone={locked ? 'bad' : undefined}
            name={words.passcode}
            state={locked ? words.passcodeLocked : texts.open.left(status.guessesLeft)}
          >
            {changes && button(words.passcode, words.change, 'change/passcode')}
          </Item>
          <Item icon="paper" name={words.code} state={recoveryCode ? words.codeSet : words.codeMissing}>
            {changes && button(words.code, recoveryCode ? words.replace : words.add, 'change/code')}
          </Item>
          {passkeys.map(({ name, relyingParty, registration: { slot } }) => (
            <Item key={slot} icon="key" name={name} state={relyingParty}>
              {button(name, words.removeOne, `change/unkey/${slot}`)}
            </Item>
          ))}
          <Item icon="key" name={words.passkey} state={words.passkeyNone}>
            {changes && button(words.passkey, words.add, 'change/passkey')}
          </Item>
          <Item
            icon="person"
            name={texts.contacts.title}
            state={status.contacts ? words.contactsSet : words.codeMissing}
          >
            {changes &&
              button(texts.contacts.title, status.contacts ? words.change : words.add, 'change/contacts')}
          </Item>
        </div>
      </section>
      <Button onClick={() => go('lost-device')}>{texts.lost.title}</Button>
      <section class="stack tight">
        <h2>{words.history}</h2>
        <ol class="card plain">
          {readableHistory(status.history).map((event) => (
            <li key={`${event.slot} ${event.kind} ${event.generation} ${event.attempt} ${event.digest}`}>
              <p>{texts.event(event)}</p>
              <p class="muted small">{texts.time(event.timeMs)}</p>
            </li>
          ))}
        </ol>
      </section>
      <Actions>
        <Button kind="danger" onClick={() => go('change/delete')}>
          {texts.change.delete.action}
        </Button>
      </Actions>
    </Page>
  );
}
