/** Lists and changes the recovery contacts, and recovers the key with their help. */
import type { ActionResult, ContactRules, Contacts, Loss } from '#client';
import type { NewSecretPrompt } from '#platform/prompts';
import { fail, systemClock } from '#protocol/base';
import { describeThreshold, describeWait } from '../format.ts';
import type { ConfirmLoss } from '../ui.ts';
import { storePasscode, unlockCurrent } from './passcode.ts';
import { expectDone } from './results.ts';
import { readState, type Session } from './session.ts';
import { keyFrom, type Unlock } from './unlock.ts';

/** A change of the contacts: with `show` one is added, otherwise removed. */
export interface ContactChange extends ContactRules {
  readonly name: string;
  readonly show?: (code: string) => void;
  readonly confirm: ConfirmLoss;
}

const contactsIn = (result: ActionResult): Contacts => expectDone(result).contacts as Contacts;

/**
 * Lists the recovery contacts, or adds or removes one. Only the backup key opens the list.
 * @returns the contacts, after the change if there is one
 */
export async function manageContacts(
  session: Session,
  how: Unlock,
  change?: ContactChange,
): Promise<Contacts> {
  const { account } = session;
  await unlockCurrent(session, how);
  const before = contactsIn(await account.contacts());
  if (change === undefined) return before;
  const { name, show, confirm, ...rules } = change;
  const isNamed = before.names.includes(name);
  if (show === undefined && !isNamed) fail('not-found', `no contact of this account is called "${name}"`);
  if (isNamed) await confirm(describeLoss(before, change));
  if (before.ofEarlierKey)
    await confirm('Your earlier contacts stop working. They open an earlier backup key.');
  const accept: readonly Loss[] = isNamed ? ['contact'] : before.ofEarlierKey ? ['other-key'] : [];
  const options = { ...rules, accept };
  return contactsIn(
    await (show ? account.addContact(name, { ...options, show }) : account.removeContact(name, options)),
  );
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

export interface CodeSource {
  readonly ask: () => Promise<readonly string[]>;
  /** Whether it can be asked for further codes. */
  readonly isInteractive: boolean;
}

/**
 * Asks for the key with the codes of contacts. After the waiting time it sets a new passcode.
 * @throws `cooling-off` while it waits; `cancelled`; `missing` for too few codes; `not-found`
 */
export async function recoverByContacts(
  session: Session,
  source: CodeSource,
  askNew: NewSecretPrompt,
): Promise<void> {
  await readState(session);
  const result = await askUntilEnough(session, source);
  if (result.kind === 'wait' && result.cause === undefined) {
    const secondsLeft = Math.ceil((result.untilMs - systemClock()) / 1000);
    const when = describeWait(secondsLeft, systemClock());
    fail(
      'cooling-off',
      `your codes are right, and the recovery waits. Enter the same codes on this device ${when}`,
      { secondsLeft },
    );
  }
  if (isTooFew(result)) fail('missing', result.message);
  if (result.kind === 'refused' && result.reason === 'cancelled')
    fail('cancelled', 'the owner of the account cancelled this recovery');
  if (result.kind === 'wrong') fail('not-found', 'this account has no recovery contacts');
  if (result.kind === 'earlier-key')
    fail('not-allowed', 'these contacts open an earlier backup key, and the passcode a newer one');
  await storePasscode(session, (await keyFrom(session, result)).key, askNew);
}

const isTooFew = (result: ActionResult): boolean =>
  result.kind === 'refused' && result.reason === 'too-few-contacts';

/** Asks for further codes for as long as each brings one more contact. */
async function askUntilEnough({ account, log }: Session, source: CodeSource): Promise<ActionResult> {
  const contactCodes: string[] = [];
  for (let last = ''; ;) {
    contactCodes.push(...(await source.ask()));
    const result = await account.unlock({ contactCodes });
    if (!isTooFew(result) || !source.isInteractive || result.message === last) return result;
    last = result.message;
    log(last);
  }
}
