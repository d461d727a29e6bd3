/** What the owner of an account decides about it, with something that opens it. */

import { ALL_WAYS, ownerOf, type Passkey, type Registration, type WayIn } from '#client';
import { copyAll } from '../device/move/copy.ts';
import { type BackupKey, recipientOf } from '../format/key.ts';
import { type Account, expectDeposited } from './account.ts';
import { UserError } from './components/task.tsx';
import { rememberBackup } from './remembered.ts';
import type { Session } from './session.ts';
import { texts } from './texts.ts';

/** What opened the account: the backup key, and the registration that keeps it. */
export interface Ownership {
  readonly key: BackupKey;
  readonly registration: Registration;
}

/**
 * Objects to everything that is announced.
 * @throws UserError when something is active already, or too few nodes took the objection
 */
export async function objectToAll(
  { vault: { client }, status }: Account,
  { key, registration }: Ownership,
): Promise<void> {
  for (const { way, ...announced } of status.waiting) {
    const objected = await client.cancel(way, announced, { registration, owner: ownerOf(key) });
    if (objected.kind === 'late') throw new UserError(texts.failed.late);
    if (objected.kind === 'unfinished') throw new UserError(texts.failed.noQuorum, objected);
  }
}

/** The passcode last: while it is active, the account is shown, and what was interrupted can go on. */
const REMOVED: readonly WayIn[] = ALL_WAYS.toReversed();

/**
 * Deletes every way in, in every fleet. If one is left in an older fleet, the account cannot start over.
 * @throws UserError unless all are gone
 */
export async function deleteAccount(session: Session, { vault }: Account, { key }: Ownership): Promise<void> {
  for (const { fleet } of [...vault.otherFleets, vault.fleet]) {
    const { client } = await session.vault(fleet.id);
    for (const way of REMOVED) {
      if (['registration', 'lost'].includes(await client.holds(way)))
        expectDeposited(await client.remove(way, { owner: ownerOf(key) }));
    }
  }
}

/**
 * Moves every way in that opens the key to the fleet that takes registrations. If it is interrupted, the next
 * call continues it.
 * @throws UserError unless all are active there
 */
export async function moveAccount(session: Session, { unmoved }: Account, { key }: Ownership): Promise<void> {
  const to = await session.vault();
  const recipient = await recipientOf(key);
  for (const id of unmoved) {
    const from = await session.vault(id);
    const { copied } = await copyAll(from.client, to.client, { key, recipient }, () => undefined);
    await rememberBackup(to, key);
    for (const way of copied.toReversed())
      expectDeposited(await from.client.remove(way, { owner: ownerOf(key), movedTo: to.client.fleet }));
  }
}

/** @throws UserError unless the passkey is gone */
export async function removePasskey(
  { vault: { client } }: Account,
  { key }: Ownership,
  passkey: Passkey,
): Promise<void> {
  expectDeposited(await client.removePasskey(passkey, key));
}
