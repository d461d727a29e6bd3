/** What a person decides about their account: to object, move, or start over. */

import { type Moved, ownerOf, type Passkey, type SkippedChange } from '#client';
import { HoldfastError } from '#protocol/base';
import type { BackupKey } from '../format/key.ts';
import type { Account } from './account.ts';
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

/** @throws UserError when something is active already, or still waits */
export async function objectToAll({ vault }: Account, { key }: Ownership): Promise<void> {
  const skipped: SkippedChange[] = [];
  await vault
    .cancel(key.reveal(), { onSkipped: (change) => skipped.push(change) })
    .catch((error: unknown) => {
      throw error instanceof HoldfastError && error.code === 'stale-generation'
        ? new UserError(error.evidence['keyGivenOut'] ? texts.failed.keyGivenOut : texts.failed.late)
        : error;
    });
  if (skipped.length > 0) throw new UserError(texts.failed.skipped);
}

/** Moves the account to the fleet that takes registrations. If it is interrupted, the next call continues it. */
export async function moveAccount(
  session: Session,
  { key }: Ownership,
  endSuperseded = false,
): Promise<Moved> {
  const to = await session.vault();
  return to.move(key.reveal(), { endSuperseded, beforeDeletion: () => rememberBackup(to, key) });
}

export function removePasskey({ vault }: Account, { key }: Ownership, passkey: Passkey): Promise<void> {
  return vault.account.remove({ ...passkey, passkey }, ownerOf(key));
}

/** The new key is in the fleet that takes registrations, wherever the old one was. */
export async function finishStartOver(
  session: Session,
  key: BackupKey,
  passcode: string,
  handle: string | undefined,
): Promise<void> {
  const vault = await session.vault();
  await vault.finishStartOver(passcode, key.reveal(), { about: [session.name], handle });
  await rememberBackup(vault, key);
}
