/** What a person decides about their account: to object, move, delete, or start over. */

import { ALL_WAYS, ownerOf, PASSCODE, type Passkey, type Registration, type WayIn } from '#client';
import { HoldfastError } from '#protocol/base';
import { moveAll } from '../device/move/with-key.ts';
import { type BackupKey, generateBackupKey } from '../format/key.ts';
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
  const adopt = () => rememberBackup(to, key);
  for (const id of unmoved) {
    const { client } = await session.vault(id);
    await moveAll(client, to.client, key, adopt, () => undefined, expectDeposited);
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

/**
 * For a person who can open nothing any more. Announces that the other ways in go, and that a new key comes
 * under this passcode. A fleet that is retiring takes no new key: there everything goes, and then the account
 * begins in the newer fleet.
 * @throws UserError where it is refused
 */
export async function announceStartOver(
  session: Session,
  { vault, retiring }: Account,
  passcode = '',
): Promise<void> {
  const { client } = vault;
  for (const way of ALL_WAYS) {
    if (way === PASSCODE && !retiring) continue;
    if ((await client.holds(way)) === 'nothing') continue;
    const done = await client.remove(way);
    if (done.kind !== 'waiting') expectDeposited(done);
  }
  if (retiring) return;
  const key = generateBackupKey();
  await vault
    .store(passcode, key.reveal(), { about: [session.name], replace: true })
    .catch((error: unknown) => {
      if (!(error instanceof HoldfastError && error.code === 'cooling-off')) throw error;
    });
  await rememberBackup(vault, key);
}
