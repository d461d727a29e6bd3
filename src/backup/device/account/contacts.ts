/** Manages recovery contacts for the CLI. The SDK does the work. */

import {
  type ContactRules,
  type Contacts,
  choosePasscode,
  failWithCause,
  type RecoveredByContacts,
} from '#client';
import type { NewSecretPrompt } from '#platform/prompts';
import { fail, Secret, systemClock, unlessLost } from '#protocol/base';
import { recipientOf } from '../../format/key.ts';
import { askContacts } from '../contacts/request.ts';
import { ownRequest } from '../contacts/request-note.ts';
import { type DeviceSession, withSession } from '../fleet/connect.ts';
import { describeThreshold, describeWait } from '../format.ts';
import type { DeviceHome } from '../home.ts';
import type { ConfirmLoss, Log } from '../ui.ts';
import { depositAt } from './account.ts';
import { withBackupKey } from './local-keys.ts';
import { recoverKey, type Unlock } from './recovery.ts';

/** A change of the contacts: with `show` one is added, otherwise removed. */
export interface ContactChange extends ContactRules {
  readonly name: string;
  readonly show?: (code: string) => void;
  readonly confirm: ConfirmLoss;
}

/**
 * Lists the recovery contacts, or adds or removes one. Only the backup key opens the list. @returns the
 * contacts, after the change if there is one
 */
export function manageContacts(
  home: DeviceHome,
  unlock: Unlock,
  log: Log,
  change?: ContactChange,
): Promise<Contacts> {
  return withSession(home, log, async ({ vault }) => {
    const key = (await recoverKey(vault, unlock, log)).key.reveal();
    const before = await vault.contacts(key);
    if (change === undefined) return before;
    const { name, show, confirm, ...rules } = change;
    const isNamed = before.names.includes(name);
    if (show === undefined && !isNamed) fail('not-found', `no contact of this account is called "${name}"`);
    if (isNamed) await confirm(describeLoss(before, change));
    if (before.ofEarlierKey)
      await confirm('Your earlier contacts stop working. They open an earlier backup key.');
    await (show ? vault.addContact(key, name, { ...rules, show }) : vault.removeContact(key, name, rules));
    return vault.contacts(key);
  });
}

/**
 * Describes what the user loses by this change of the contacts.
 * @throws `not-allowed` if too few would be left, before the person is asked in vain
 */
function describeLoss(before: Contacts, { show, needed = before.needed }: ContactChange): string {
  const left = before.names.length - (show ? 0 : 1);
  if (left > 0 && needed > left)
    fail(
      'not-allowed',
      `${needed} contacts must help, and you would have ${left}: add another first, or pass --needed ${left}`,
    );
  const reused = show ? 'You have a contact of this name already. ' : '';
  return `${reused}The code that this contact has now stops working. ${describeThreshold(before.needed, needed, left)}`;
}

/**
 * Asks for the key with the codes of contacts. After the waiting time it sets a new passcode.
 * @param askCodes returns further codes, or none if there are no more
 * @throws `cooling-off` while it waits; `cancelled`; `missing` for too few codes; `not-found`
 */
export function recoverByContacts(
  home: DeviceHome,
  askCodes: () => Promise<readonly string[]>,
  askNew: NewSecretPrompt,
  log: Log,
): Promise<void> {
  return withSession(home, log, async (session) => {
    const { vault, profile } = session;
    const { key: digits, opened } = expectOpened(await ask(home, session, askCodes, log));
    const about = [profile.user];
    if ((await vault.account.checkOwner(opened.owner).catch(unlessLost)) === 'replaced')
      fail('not-allowed', 'these contacts open an earlier backup key, and the passcode a newer one');
    await vault.store(await askNew((typed) => choosePasscode(typed, about)), digits, { about });
    const key = new Secret(opened.secret);
    await home.save(await withBackupKey(profile, key, depositAt(session, await recipientOf(key))));
  });
}

async function ask(
  home: DeviceHome,
  { vault }: DeviceSession,
  askCodes: () => Promise<readonly string[]>,
  log: Log,
) {
  const codes = [...(await askCodes())];
  for (let accepted = 0; ; ) {
    const got = await askContacts(vault, codes, systemClock, (request) => ownRequest.save(home, request));
    if (got.kind !== 'too-few' || got.accepted === accepted) return got;
    ({ accepted } = got);
    log(`${accepted} of the ${got.needed} contacts that must help`);
    codes.push(...(await askCodes()));
  }
}

function expectOpened<T extends RecoveredByContacts>(got: T): Extract<T, { kind: 'opened' }> {
  switch (got.kind) {
    case 'opened':
      return got as Extract<T, { kind: 'opened' }>;
    case 'waiting': {
      const secondsLeft = Math.ceil(got.waitMs / 1000);
      const when = describeWait(secondsLeft, systemClock());
      return fail(
        'cooling-off',
        `your codes are right, and the recovery waits. Enter the same codes on this device ${when}`,
        {
          secondsLeft,
        },
      );
    }
    case 'too-few':
      return fail(
        'missing',
        `these codes are from ${got.accepted} of your contacts, and at least ${got.needed} must help`,
      );
    case 'cancelled':
      return fail('cancelled', 'the owner of the account cancelled this recovery');
    case 'nothing':
      return fail('not-found', 'this account has no recovery contacts');
    default:
      return failWithCause(got, 'too few nodes answered: run the command again');
  }
}
