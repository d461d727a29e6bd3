/** A device that has recovered a key from a fleet of release 0.1 (fleet.ts) makes its backups with it from then on. */
import type { RecoveryMethodId } from '#client';
import { ownerScalar } from '#client/internal';
import { toBase64url } from '#protocol/base';
import { type BackupKey, recipientOf, x25519RecipientOf } from '../../format/key.ts';
import type { Session } from '../account/session.ts';
import { isV1Registration } from './fleet.ts';

/**
 * Saves the key's recipient in the profile, because `BackupAccount` cannot follow a key there.
 * @returns false if the fleet runs a later release
 */
export async function adoptV1Key(
  { account, home }: Session,
  method: RecoveryMethodId,
  key: BackupKey,
): Promise<boolean> {
  if (account.state.owner !== undefined) return false;
  const vault = await account.vault();
  const registration = await vault.account.registration(method);
  if (registration === undefined || !isV1Registration(registration)) return false;
  const place = { fleet: vault.fleet.fleet.id, entry: vault.entry.digest, slot: vault.account.id };
  const recipients = { recipient: await recipientOf(key), x25519: await x25519RecipientOf(key) };
  const backup = { ...place, ...recipients, fleetFormat: 1 } as const;
  const owner = toBase64url(ownerScalar(key).reveal());
  await home.save({ ...(await home.load()), backup, owner, confirmed: registration.digest });
  return true;
}
