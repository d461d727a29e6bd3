/**
 * Stores what a user began in this browser and has not finished. None of it opens anything without a
 * passcode.
 */

import type { PendingKey, PendingKeyStore } from '../device/rotation/pending-keys.ts';

/** The signed-in user. */
interface Person {
  readonly name: string;
}

function note<T>(name: string) {
  const itemOf = (person: Person): string => `${name}-${person.name}`;
  return {
    read: (person: Person): T | undefined =>
      JSON.parse(localStorage.getItem(itemOf(person)) ?? 'null') ?? undefined,
    save: (person: Person, value: T): void => localStorage.setItem(itemOf(person), JSON.stringify(value)),
    clear: (person: Person): void => localStorage.removeItem(itemOf(person)),
  };
}

export const unfinishedRotation = note<true>('rotation');
/** The name of a contact whose code was shown and not stored. */
export const unsavedContact = note<string>('invitation');
/** A setup with only a recovery code or a passkey has begun, and may lack its second write. */
export const setupWithoutPasscode = note<true>('setup-without-passcode');

const pendingKeys = note<readonly PendingKey[]>('rotation-keys');

export const pendingKeysOf = (person: Person): PendingKeyStore => ({
  load: async () => pendingKeys.read(person) ?? [],
  update: async (change) => pendingKeys.save(person, change(pendingKeys.read(person) ?? [])),
});
