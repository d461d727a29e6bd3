/** What a person began in this browser and has not finished. None of it opens anything without a passcode. */

import type { OwnRequest } from '../device/contacts/request.ts';
import type { PendingKey, PendingKeyStore } from '../device/rotation/pending-keys.ts';
import type { Session } from './session.ts';

function note<T>(name: string) {
  const itemOf = (session: Session): string => `${name}-${session.name}`;
  return {
    read: (session: Session): T | undefined =>
      JSON.parse(localStorage.getItem(itemOf(session)) ?? 'null') ?? undefined,
    save: (session: Session, value: T): void => localStorage.setItem(itemOf(session), JSON.stringify(value)),
    clear: (session: Session): void => localStorage.removeItem(itemOf(session)),
  };
}

export const unfinishedRotation = note<true>('rotation');
/** The name of a contact whose code was shown and not stored. */
export const unsavedContact = note<string>('invitation');
export const ownRequest = note<OwnRequest>('contact-request');

const pendingKeys = note<readonly PendingKey[]>('rotation-keys');

export const pendingKeysOf = (session: Session): PendingKeyStore => ({
  load: async () => pendingKeys.read(session) ?? [],
  update: async (change) => pendingKeys.save(session, change(pendingKeys.read(session) ?? [])),
});
