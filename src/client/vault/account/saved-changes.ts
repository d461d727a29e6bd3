/** Decides whether a deposit that this device has saved may still be finished. */
import { equalBytes } from '#protocol/base';
import type { Deposited } from '#protocol/client';
import { PASSCODE, parseRegistration, type RecoveryMethodId } from '#protocol/registration';
import { forgetChange } from '../interrupted.ts';
import { preconditionOf } from '../move/first-copy.ts';
import type { Account } from './account.ts';
import { isEmpty, readSlot } from './slots.ts';

/** Finishes the unfinished deposit of a slot, or drops it if it would bring a deleted or replaced key back. */
export async function finishSavedChange(
  account: Account,
  method: RecoveryMethodId,
): Promise<Deposited | undefined> {
  const { client, pendingStore, fleet } = account;
  const { deposit } = await pendingStore.load(client.slot(method));
  if (deposit === undefined || deposit.told) return undefined;
  // This also brings back what a restored fleet lacks, which the deposit may be based on.
  const { registration: passcode } = await readSlot(account, PASSCODE);
  const { core } = parseRegistration(deposit.registration, fleet);
  const isOfReplacedKey =
    passcode !== undefined &&
    !core.tombstone &&
    !equalBytes(core.ownerKey, passcode.core.ownerKey) &&
    deposit.replaces !== undefined &&
    deposit.votes === undefined;
  if (method !== PASSCODE && (isOfReplacedKey || (await isEmpty(account)))) {
    const { registration } = await client.status(method);
    await forgetChange(account, method);
    return { kind: 'superseded', generation: registration?.generation ?? 0 };
  }
  await client.push(method);
  return client.finish(method, { precondition: preconditionOf(account, deposit.note) });
}
