/** Decides whether a deposit that this device has saved may still be finished. */
import type { Deposited } from '#protocol/client';
import { PASSCODE, type RecoveryMethodId } from '#protocol/registration';
import { decodeMessage, keyId } from '#protocol/statements';
import type { Account } from '../account.ts';
import { isTombstone } from '../device-state/kept-registration.ts';
import { preconditionOf } from '../move/first-copy.ts';
import { isEmpty, readSlot } from '../reading/slots.ts';
import { forgetChange } from './interrupted.ts';

/** Finishes the unfinished deposit of a slot, or drops it if it would bring a deleted or replaced key back. */
export async function finishSavedChange(
  account: Account,
  method: RecoveryMethodId,
): Promise<Deposited | undefined> {
  const { client, pendingStore, fleet } = account;
  const { deposit } = await pendingStore.load(client.slot(method));
  if (deposit === undefined || deposit.told) return undefined;
  // Read the passcode first. This also re-uploads records that a restored fleet lacks, which the deposit may
  // depend on.
  const { registration: passcode } = await readSlot(account, PASSCODE);
  const { approval, replaces, votes, announced } = deposit;
  const approver = approval && decodeMessage('owner/approve', approval.bytes).signer;
  // An announced deletion has served its waiting time, so it does not matter which key approved it.
  const needsApproval = votes === undefined && !(announced && isTombstone(deposit, fleet));
  const isOfReplacedKey =
    replaces && approver && needsApproval && passcode && approver !== keyId(passcode.core.ownerKey);
  if (method !== PASSCODE && (isOfReplacedKey || (await isEmpty(account)))) {
    const { registration } = await client.status(method);
    await forgetChange(account, method);
    return { kind: 'superseded', generation: registration?.generation ?? 0 };
  }
  await client.push(method);
  return client.finish(method, { precondition: preconditionOf(account, deposit.note) });
}

/**
 * Finishes a saved deposit before a recovery method is added. Unlike `finishSavedChange`, it never carries
 * out a deletion that this device has announced.
 */
export async function finishSavedDeposit(
  account: Account,
  method: RecoveryMethodId,
): Promise<Deposited | undefined> {
  const { deposit } = await account.pendingStore.load(account.client.slot(method));
  return deposit?.announced && isTombstone(deposit, account.fleet)
    ? undefined
    : finishSavedChange(account, method);
}
