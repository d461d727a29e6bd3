/** Converts the slots of an account into `AccountItem`s, which an app can display. */
import type { Id } from '#protocol/base';
import { openContactList } from '#protocol/client';
import { decodeCredential, type RecoveryMethodId } from '#protocol/registration';
import { tryVerify } from '#protocol/statements';
import type { BackupKey } from '../account.ts';
import type { Slot } from './slots.ts';

/** A recovery method of an account, or its secrets or earlier keys. */
export interface AccountItem {
  readonly kind: RecoveryMethodId['kind'];
  /**
   * The name of a passkey, or of a contact if a known key opens the contact list. Show it as plain text: a
   * thief may have chosen it.
   */
  readonly name?: string;
  /** The id of the fleet that has it, or had it. */
  readonly fleet: Id;
}

/**
 * Describes slots to an app: one item for each slot, or for each contact.
 * @param keys used to decrypt the names of contacts
 */
export function itemsOf(slots: readonly Slot[], keys: readonly BackupKey[]): readonly AccountItem[] {
  return slots.flatMap((slot) => {
    const item = { kind: slot.method.kind, fleet: slot.at.fleet.id };
    const names = namesIn(slot, keys);
    return names.length === 0 ? [item] : names.map((name) => ({ ...item, name }));
  });
}

function namesIn({ method, registration }: Slot, keys: readonly BackupKey[]): readonly string[] {
  if (registration === undefined) return [];
  if (method.kind === 'passkey') return [decodeCredential(registration.core.credential).name];
  if (method.kind !== 'contacts') return [];
  return tryVerify(() => openContactList(keys, registration))?.contacts.map(({ name }) => name) ?? [];
}
