/** Lists, adds and removes recovery contacts. `BackupAccount` documents these actions. */
import { fail } from '#protocol/base';
import type { FleetContext } from '../context.ts';
import type { ContactChangeOptions, NewContactOptions } from '../options.ts';
import type { RequirePerson } from '../person-check.ts';
import { type ActionResult, requireAccepted } from '../results.ts';
import { requireCurrentKey, requireMoved } from './guards.ts';
import { removeMethod } from './methods.ts';

export async function listContacts(
  context: FleetContext,
  message = 'These are your contacts.',
): Promise<ActionResult> {
  const contacts = await context.vault.contacts(requireCurrentKey(context), { signal: context.signal });
  return { kind: 'done', contacts, message };
}

export async function addContact(
  context: FleetContext,
  name: string,
  { accept, code, show, ...rules }: NewContactOptions,
  requirePerson: RequirePerson,
): Promise<ActionResult> {
  if (code === undefined && show === undefined) fail('configuration', 'pass "code" or "show" to addContact');
  const { vault, signal } = context;
  const key = await requireMoved(context);
  const { names, ofEarlierKey } = await vault.contacts(key, { signal });
  if (names.includes(name)) requireAccepted('contact', accept);
  if (ofEarlierKey) requireAccepted('other-key', accept);
  requirePerson();
  await vault.addContact(key, name, {
    ...rules,
    ...(code !== undefined && { code }),
    show: show ?? (() => undefined),
  });
  return listContacts(context, 'Your contact is saved.');
}

export async function removeContact(
  context: FleetContext,
  name: string,
  { accept, ...rules }: ContactChangeOptions,
  requirePerson: RequirePerson,
): Promise<ActionResult> {
  const { vault, reading, signal } = context;
  const key = requireCurrentKey(context);
  const { names } = await vault.contacts(key, { signal });
  if (names.includes(name)) {
    requireAccepted('contact', accept);
    requirePerson();
    const contacts = reading.methods.find(({ kind }) => kind === 'contacts');
    // The last contact may be the account's last recovery method, and only `removeMethod` checks for that.
    if (names.length === 1 && contacts !== undefined) await removeMethod(context, contacts.id);
    else await vault.removeContact(key, name, rules);
  }
  return listContacts(context, 'The contact is removed.');
}
