/** Lists and edits recovery contacts, and recovers a key with their codes. `Vault` documents these calls. */
import { fail, HoldfastError } from '#protocol/base';
import {
  type ContactList,
  checkContacts,
  combineContacts,
  contactKeyOf,
  dealToContacts,
  generateRecoveryCode,
  openContactList,
  ownerOf,
  type Recovered,
} from '#protocol/client';
import { CONTACTS, type Policy, type Registration, UNLIMITED_GUESSES } from '#protocol/registration';
import { maxFaulty } from '#protocol/votes';
import { type Account, type BackupKey, keeps } from '../account.ts';
import { generateClientScalar } from '../login/client-key.ts';
import { isMadeWith, swapOf } from '../reading/slots.ts';
import { type Held, read, rewrite } from './data-slots.ts';
import { dropFailedActivation, loadNote, saveNote } from './interrupted.ts';
import { requireKey } from './require-key.ts';

/** The recovery contacts of an account. */
export interface Contacts {
  /** The owner's names for the contacts. Nodes cannot read them. */
  readonly names: readonly string[];
  /** How many contacts must help in a recovery; 0 without contacts. */
  readonly needed: number;
  /** How long a recovery waits, so that the owner can cancel it. */
  readonly waitSeconds: number;
  /**
   * Set if there are contacts that open an earlier key. Their names are unknown, and `addContact` removes
   * them.
   */
  readonly ofEarlierKey?: true;
}

/** Settings that apply to all contacts from now on. An omitted setting keeps its value. */
export interface ContactRules {
  /** How many contacts must help in a recovery. Initially one. */
  readonly needed?: number | undefined;
  /**
   * How long a recovery waits. Initially as long as a replacement of the passcode. The tenant sets limits.
   */
  readonly waitSeconds?: number | undefined;
}

/** The result of a recovery with the help of contacts. */
export type RecoveredByContacts =
  | Extract<Recovered, { kind: 'opened' | 'nothing' | 'unfinished' }>
  /** The codes are from `accepted` contacts, and at least `needed` must help. No recovery was requested. */
  | { readonly kind: 'too-few'; readonly accepted: number; readonly needed: number }
  /** The recovery is announced to the owner. Call again with the codes after this time, on this device. */
  | { readonly kind: 'waiting'; readonly waitMs: number }
  /** The owner cancelled the recovery. Another call would request a new one, with a new wait. */
  | { readonly kind: 'cancelled' };

const NONE: ContactList = { needed: 1, contacts: [] };

const listIn = ({ registration }: Held, key: BackupKey): ContactList =>
  (registration && openContactList([key], registration)) ?? NONE;

export async function listContacts(account: Account, key: BackupKey): Promise<Contacts> {
  const held = await read(account, CONTACTS);
  const { needed, contacts } = listIn(held, key);
  const waitSeconds = held.registration?.core.policy.coolingOffSeconds ?? 0;
  if (contacts.length > 0) return { names: contacts.map(({ name }) => name), needed, waitSeconds };
  return { names: [], needed: 0, waitSeconds, ...(held.registration && { ofEarlierKey: true }) };
}

function write({ client, tools }: Account, held: Held, key: BackupKey, list: ContactList, policy: Policy) {
  if (list.contacts.length === 0) return client.remove(CONTACTS, { owner: ownerOf(key), ...swapOf(held) });
  const { input, credential } = dealToContacts(key, client.slot(CONTACTS), list, tools.random);
  const how = { policy: { ...policy, guesses: UNLIMITED_GUESSES }, kdf: { kind: 'none' } } as const;
  return client.deposit(CONTACTS, key, input, { ...how, credential, ...swapOf(held) });
}

interface Edit extends ContactRules {
  readonly name: string;
  /** The code of a new contact. If it is absent, the contact is removed. */
  readonly code?: string | undefined;
  readonly onUnknown?: (() => void) | undefined;
}

function edited({ needed, contacts }: ContactList, { name, code, ...rules }: Edit): ContactList {
  const others = contacts.filter((contact) => contact.name !== name);
  const added = code === undefined ? [] : [{ name, publicKey: contactKeyOf(code) }];
  return { needed: rules.needed ?? needed, contacts: [...others, ...added] };
}

/** Returns the code of a new contact, after checking that the contact can be added. */
export async function newContactCode(account: Account, key: BackupKey, edit: Edit): Promise<string> {
  account.client.requireRegistering();
  await requireKey(account, key);
  const code = edit.code ?? generateRecoveryCode(account.tools.random).reveal();
  checkContacts(edited(listIn(await read(account, CONTACTS), key), { ...edit, code }));
  return code;
}

export async function editContacts(account: Account, key: BackupKey, edit: Edit): Promise<void> {
  await requireKey(account, key);
  await rewrite(account, CONTACTS, key, async (held, isFirstTry) => {
    // Check the key again after reading the slot. Otherwise this could overwrite the contacts of a newer key.
    const ofPasscode = await requireKey(account, key);
    const list = listIn(held, key);
    const isNamed = list.contacts.some(({ name }) => name === edit.name);
    if (!isNamed && isFirstTry) edit.onUnknown?.();
    if (edit.code === undefined && !isNamed && (list === NONE || (isFirstTry && held.isSettled)))
      return undefined;
    // Keep the slot's waiting time only if this key set it. A thief with an earlier key may have chosen it.
    const policy = isMadeWith(held.registration, key) ? held.registration.core.policy : ofPasscode;
    const coolingOffSeconds = edit.waitSeconds ?? policy.coolingOffSeconds;
    return write(account, held, key, edited(list, edit), { ...policy, coolingOffSeconds });
  });
}

/** Writes the contacts of this key again. Their codes stay valid, and all pending recoveries end. */
async function renewContacts(account: Account, key: BackupKey): Promise<void> {
  if (!keeps(await account.client.registration(CONTACTS), key)) return;
  await rewrite(account, CONTACTS, key, (held) => {
    const list = held.registration && openContactList([key], held.registration);
    return list && held.registration && write(account, held, key, list, held.registration.core.policy);
  });
}

/**
 * Ends this device's recovery by contacts after a new passcode is stored. Until then the recovery can be repeated
 * without waiting. If this step fails, the recovery stays announced, and the owner can cancel it.
 */
export async function endRecovery(account: Account, key: BackupKey): Promise<void> {
  try {
    if ((await loadNote(account, CONTACTS)).begun === undefined) return;
    await renewContacts(account, key);
    await saveNote(account, CONTACTS, {});
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
  }
}

export async function recoverWithContacts(
  here: Account,
  codes: readonly string[],
): Promise<RecoveredByContacts> {
  const { registration, at: account } = await read(here, CONTACTS);
  if (registration === undefined) return { kind: 'nothing' };
  const { input, ...counts } = combineContacts(codes, registration);
  if (input === undefined) return { kind: 'too-few', ...counts };
  await dropFailedActivation(account, CONTACTS);
  const got = await account.client.recover(CONTACTS, input, { blind: await blindFor(account, registration) });
  if (got.kind === 'opened' || got.kind === 'nothing') return got;
  if (got.kind !== 'unfinished')
    return fail('stale-generation', 'the contacts were changed meanwhile: try again');
  const refusedWith = (code: string) => got.refusals.filter(({ refusal }) => refusal.refused === code);
  if (refusedWith('cancelled').length > maxFaulty(account.fleet)) {
    await saveNote(account, CONTACTS, {});
    return { kind: 'cancelled' };
  }
  const waits = refusedWith('cooling-off').map(
    ({ refusal }) => Number(refusal.evidence?.['secondsLeft']) || 0,
  );
  const seconds = Math.min(Math.max(...waits), registration.core.policy.coolingOffSeconds);
  return waits.length > 0 ? { kind: 'waiting', waitMs: 1000 * seconds } : got;
}

/**
 * Returns the saved OPRF blind of this recovery, or saves a new one. Nodes count the waiting time for one
 * blinded element, so every try must use the same blind. It is useless without the codes.
 */
async function blindFor(account: Account, { generation }: Registration): Promise<Uint8Array> {
  const { begun } = await loadNote(account, CONTACTS);
  if (begun?.blind !== undefined && begun.before === generation) return begun.blind;
  const blind = generateClientScalar().reveal();
  await saveNote(account, CONTACTS, { begun: { before: generation, blind } });
  return blind;
}
