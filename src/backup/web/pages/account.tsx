/** Shows the account's recovery methods and its history. Each change asks for a current recovery method. */

import type { AccountMethod } from '#client';
import { historyOf, readableEvents } from '../../device/account/events.ts';
import { useApp } from '../components/context.ts';
import { Go } from '../components/go.tsx';
import type { IconName } from '../components/icon.tsx';
import { Problem, UnsavedInvitation } from '../components/notices.tsx';
import { Item, Page } from '../components/page.tsx';
import { texts } from '../texts.ts';
import { isUsedUp } from '../use-account.ts';

export function Account() {
  const app = useApp();
  const { state, overview, isChecked, go } = app;
  const { guessesLeft, methods } = state;
  const strings = texts.account;
  const row = (icon: IconName, name: string, about: string | undefined, action: string, change: string) => (
    <Item
      key={change}
      icon={icon}
      tone={change === 'passcode' && isLocked ? 'bad' : undefined}
      name={name}
      state={about}
    >
      <button type="button" aria-label={`${name}: ${action}`} onClick={() => go(`change/${change}`)}>
        {action}
      </button>
    </Item>
  );
  const has = (kind: AccountMethod['kind']) => methods.some((method) => method.kind === kind);
  const history = overview && isChecked ? readableEvents(historyOf(overview)) : [];
  const isLocked = isUsedUp(app);
  const guesses = isLocked ? texts.overview.usedUp : guessesLeft && texts.open.left(guessesLeft);
  const { add, change, codeMissing: none } = strings;
  return (
    <Page title={strings.title}>
      <Problem />
      <UnsavedInvitation />
      <section class="stack tight">
        <h2>{strings.methods}</h2>
        <div class="card list">
          {row('keypad', strings.passcode, guesses || none, guesses ? change : add, 'passcode')}
          {has('recovery-code')
            ? row('paper', strings.code, strings.codeSet, strings.replace, 'code')
            : row('paper', strings.code, none, add, 'code')}
          {methods
            .filter(({ kind }) => kind === 'passkey')
            .map(({ id, name = '', relyingParty }) =>
              row('key', name, relyingParty, strings.removeOne, `unkey/${id}`),
            )}
          {row('key', strings.passkey, strings.passkeyNone, add, 'passkey')}
          {has('contacts')
            ? row('person', texts.contacts.title, strings.contactsSet, change, 'contacts')
            : row('person', texts.contacts.title, none, add, 'contacts')}
          {row('paper', strings.printedKey, strings.printedKeyAbout, texts.show, 'print')}
        </div>
      </section>
      <Go to="lost-device">{texts.lost.title}</Go>
      <section class="stack tight">
        <h2>{strings.history}</h2>
        <ol class="card plain" hidden={history.length === 0}>
          {history.map((event) => (
            <li key={`${event.slot} ${event.kind} ${event.generation} ${event.attempt} ${event.digest}`}>
              <p>{texts.event(event)}</p>
              <p class="muted small">{texts.time(event.timeMs)}</p>
            </li>
          ))}
        </ol>
      </section>
      <Go kind="danger" to="change/delete">
        {texts.change.delete.action}
      </Go>
    </Page>
  );
}
