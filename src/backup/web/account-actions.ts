/** What a person decides about their account: to object, move, or start over. */

import { ALL_WAYS, PASSCODE, type Passkey } from '#client';
import { HoldfastError } from '#protocol/base';
import { moveAll } from '../device/move/with-key.ts';
import { type BackupKey, generateBackupKey } from '../format/key.ts';
import { type Account, expectDeposited } from './account.ts';
import { UserError } from './components/task.tsx';
import { rememberBackup } from './remembered.ts';
import type { Session } from './session.ts';
import { texts } from './texts.ts';

/** What opened the account. */
export interface Ownership {
  readonly key: BackupKey;
  /** Set if the person typed the passcode. */
  readonly passcode?: string;
}

/** @throws UserError when something is active already */
export async function objectToAll({ vault }: Account, { key }: Ownership): Promise<void> {
  await vault.cancel(key.reveal()).catch((error: unknown) => {
    throw error instanceof HoldfastError && error.code === 'stale-generation'
      ? new UserError(error.evidence['keyGivenOut'] ? texts.failed.keyGivenOut : texts.failed.late)
      : error;
  });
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
