/** What opens the account, and what happened to it. Each change asks for something that opens it now. */

import { readableEvents } from '../../device/account/events.ts';
import { type Place, useApp } from '../components/context.ts';
import { Actions, Button, Item, Page } from '../components/page.tsx';
import { UnsavedInvitation } from '../components/unsaved-invitation.tsx';
import { texts } from '../texts.ts';

export function Account() {
  const { account, go } = useApp();
  const { status, passkeys, retiring } = account;
  const strings = texts.account;
  const button = (name: string, action: string, to: Place) => (
    <button type="button" aria-label={`${name}: ${action}`} onClick={() => go(to)}>
      {action}
    </button>
  );
  // A fleet that is being retired takes nothing new: the key moves first.
  const changes = !retiring;
  const { locked, recoveryCode } = status;
  return (
    <Page title={strings.title}>
      <UnsavedInvitation />
      <section class="stack tight">
        <h2>{strings.methods}</h2>
        <div class="card list">
          <Item
            icon="keypad"
            tone={locked ? 'bad' : undefined}
            name={strings.passcode}
            state={locked ? strings.passcodeLocked : texts.open.left(status.guessesLeft)}
          >
            {changes && button(strings.passcode, strings.change, 'change/passcode')}
          </Item>
          <Item icon="paper" name={strings.code} state={recoveryCode ? strings.codeSet : strings.codeMissing}>
            {changes && button(strings.code, recoveryCode ? strings.replace : strings.add, 'change/code')}
          </Item>
          {passkeys.map(({ name, relyingParty, registration: { slot } }) => (
            <Item key={slot} icon="key" name={name} state={relyingParty}>
              {button(name, strings.removeOne, `change/unkey/${slot}`)}
            </Item>
          ))}
          <Item icon="key" name={strings.passkey} state={strings.passkeyNone}>
            {changes && button(strings.passkey, strings.add, 'change/passkey')}
          </Item>
          <Item
            icon="person"
            name={texts.contacts.title}
            state={status.contacts ? strings.contactsSet : strings.codeMissing}
          >
            {changes &&
              button(texts.contacts.title, status.contacts ? strings.change : strings.add, 'change/contacts')}
          </Item>
        </div>
      </section>
      <Button onClick={() => go('lost-device')}>{texts.lost.title}</Button>
      <section class="stack tight">
        <h2>{strings.history}</h2>
        <ol class="card plain">
          {readableEvents(status.history).map((event) => (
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
