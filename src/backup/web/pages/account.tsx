/** Shows the account's recovery methods and its history. Each change asks for a current recovery method. */

import { readableEvents } from '../../device/account/events.ts';
import { type Place, useApp } from '../components/context.ts';
import { Actions, Button, Item, Page } from '../components/page.tsx';
import { UnsavedInvitation } from '../components/unsaved-invitation.tsx';
import { isUsedUp } from '../details.ts';
import { texts } from '../texts.ts';

export function Account() {
  const { state, details, go } = useApp();
  const { status } = details;
  const { guessesLeft, methods } = state;
  const strings = texts.account;
  const button = (name: string, action: string, to: Place) => (
    <button type="button" aria-label={`${name}: ${action}`} onClick={() => go(to)}>
      {action}
    </button>
  );
  const { recoveryCode } = status;
  const locked = isUsedUp(details);
  const hasPasscode = locked || guessesLeft !== undefined;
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
            state={
              locked
                ? texts.overview.usedUp
                : guessesLeft === undefined
                  ? strings.codeMissing
                  : texts.open.left(guessesLeft)
            }
          >
            {button(strings.passcode, hasPasscode ? strings.change : strings.add, 'change/passcode')}
          </Item>
          <Item icon="paper" name={strings.code} state={recoveryCode ? strings.codeSet : strings.codeMissing}>
            {button(strings.code, recoveryCode ? strings.replace : strings.add, 'change/code')}
          </Item>
          {methods
            .filter(({ kind }) => kind === 'passkey')
            .map(({ id, name = '', relyingParty }) => (
              <Item key={id} icon="key" name={name} state={relyingParty}>
                {button(name, strings.removeOne, `change/unkey/${id}`)}
              </Item>
            ))}
          <Item icon="key" name={strings.passkey} state={strings.passkeyNone}>
            {button(strings.passkey, strings.add, 'change/passkey')}
          </Item>
          <Item
            icon="person"
            name={texts.contacts.title}
            state={status.contacts ? strings.contactsSet : strings.codeMissing}
          >
            {button(texts.contacts.title, status.contacts ? strings.change : strings.add, 'change/contacts')}
          </Item>
          <Item icon="paper" name={strings.printedKey} state={strings.printedKeyAbout}>
            {button(strings.printedKey, texts.show, 'change/print')}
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
