/** Provides the owner key that an organisation's reset order names. `BackupAccount` documents `resetClaim`. */
import { fail, toHex } from '#protocol/base';
import type { Owner } from '#protocol/client';
import { refuseInput } from '#protocol/client';
import { claimOf, type ResetOrder } from '#protocol/registration';
import { decodeMessage } from '#protocol/statements';
import { generateKey } from '../../vault/vault.ts';
import type { FleetContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import { canApprove, ownerIn, publicKeyIn, scalarOf, withKey } from '../device/key-list.ts';
import { NO_FLEET } from '../session.ts';

/**
 * Returns this device's claim: the owner key for a reset order to name. The claim uses a separate key, because a
 * thief may have the owner key of any backup key.
 */
export async function resetClaim(device: Device): Promise<string> {
  if (!device.session.hasFleet) fail('configuration', NO_FLEET);
  const claim = device.requireKeys().find(({ isClaim }) => isClaim) ?? {
    ownerScalar: scalarOf({ key: generateKey() }),
  };
  await device.updateKeys((keys) => withKey(keys, claim, { isClaim: true }));
  return claimOf(ownerIn(claim));
}

/**
 * Finds the owner key that an order names.
 * @param given a backup key that the person has
 * @throws `not-allowed` if the order is for another device, or lacks a signature
 */
export function claimantOf({ device, vault }: FleetContext, order: ResetOrder, given?: string): Owner {
  const named = order
    .statementsFor(vault.fleet.fleet.id)
    .map(({ bytes }) => toHex(decodeMessage('tenant/free', bytes).owner));
  const keys = [...device.requireKeys().filter(canApprove), ...(given === undefined ? [] : [{ key: given }])];
  return ownerIn(
    keys.find((key) => named.includes(publicKeyIn(key))) ??
      refuseInput('not-allowed', 'this reset order names the claim of another device', {
        reason: 'other-claim',
      }),
  );
}
