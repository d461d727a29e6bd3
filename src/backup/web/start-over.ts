/**
 * A new beginning for a person who can open nothing any more: announced, and active after the waiting time
 * unless the owner objects.
 */
import { ALL_WAYS, PASSCODE } from '#client';
import { HoldfastError } from '#protocol/base';
import { type Account, expectDeposited, makeKey } from './account.ts';
import { rememberBackup } from './remembered.ts';
import type { Session } from './session.ts';

/**
 * Announces that the other ways in go, and that a new key comes under this passcode. A fleet that is retiring
 * takes no new key: there everything goes, and then the account begins in the newer fleet.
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
  const key = makeKey();
  await vault
    .store(passcode, key.reveal(), { about: [session.name], replace: true })
    .catch((error: unknown) => {
      if (!(error instanceof HoldfastError && error.code === 'cooling-off')) throw error;
    });
  await rememberBackup(vault, key);
}
