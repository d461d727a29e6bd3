/**
 * The tombstones of a deletion by handle. They follow from the id of the request and all that was in force. So a
 * repeated call sends the same ones, and the owner's objection, which names a tombstone, holds for all of them.
 * But the time that they have waited never counts against an account that has changed.
 */
import { HoldfastError, type Id, idToBytes, utf8 } from '#protocol/base';
import { dealTombstone, failWithCause, type PendingDeposit, signActivation } from '#protocol/client';
import { parseRegistration } from '#protocol/registration';
import { hash } from '#protocol/statements';
import { memoryPendingStore } from '../../device-state/pending-store.ts';
import { DEFAULT_POLICY } from '../../low-level/options.ts';
import { failInDoubt } from '../interrupted.ts';
import type { DeletionHandle } from './deletion-handle.ts';
import { readSlot, type Slot } from './slots.ts';

/** How far an announced deletion is. All but `waiting` are final: store them, and call no more. */
export type DeletionState =
  /** The owner can still cancel it. Call again after this time. */
  | { readonly kind: 'waiting'; readonly secondsLeft: number }
  /** No fleet has a recovery method or secrets of the account. */
  | { readonly kind: 'done' }
  /** The owner has objected. */
  | { readonly kind: 'cancelled' }
  /** The account is no longer as it was at the announcement, or the nodes have forgotten that. */
  | { readonly kind: 'changed' };

export interface Tombstone {
  /** As it was last read. */
  readonly slot: Slot;
  readonly generation: number;
  readonly digest: Id;
  readonly deposit: PendingDeposit;
}

/** Names one request for one state of the account. */
export function seedOf({ requestId, slots }: Pick<DeletionHandle, 'requestId' | 'slots'>): Id {
  const state = slots.map(({ fleet, slot, inForce }) => [fleet, slot, inForce]);
  return hash(utf8(JSON.stringify([requestId, state])));
}

export function tombstoneFor(slot: Slot, seed: Id, generation: number): Tombstone {
  const { fleet, client } = slot.at;
  // The unlock key of a tombstone has no say at any node, so it need not be secret.
  const random = (): Uint8Array => idToBytes(hash(utf8(`tombstone ${client.slot(slot.method)} ${seed}`)));
  const dealt = dealTombstone(fleet, client.place(slot.method), generation, DEFAULT_POLICY, { random });
  const registration = parseRegistration(dealt.registration, fleet);
  const activation = signActivation(fleet, registration, dealt.sign);
  const deposit = { registration: dealt.registration, activation };
  return { slot, generation, digest: registration.digest, deposit };
}

/**
 * Nodes announce a tombstone that they do not know, and put one in force whose wait is over. The sender cannot choose.
 * @returns the state of this slot alone
 */
export const sendTombstone = (tombstone: Tombstone): Promise<DeletionState> =>
  send(tombstone).catch(failInDoubt);

async function send({ slot, generation, digest, deposit }: Tombstone): Promise<DeletionState> {
  const { at, method } = slot;
  // Given a saved tombstone, the client sends that one, and deals no other in its place.
  const pendingStore = memoryPendingStore();
  await pendingStore.save(at.client.slot(method), { deposit });
  const outcome = await at.client.remove(method, { pendingStore }).catch((error: unknown) => {
    if (error instanceof HoldfastError && error.code === 'stale-generation') return undefined;
    throw error;
  });
  // Its generation is used up: by the owner, or by a second call with this handle.
  if (outcome === undefined || outcome.kind === 'superseded')
    return { kind: (await readSlot(at, method)).digest === digest ? 'done' : 'changed' };
  if (outcome.kind === 'deposited') return { kind: 'done' };
  if (outcome.kind === 'waiting') return { kind: 'waiting', secondsLeft: outcome.secondsLeft };
  if (outcome.agreed?.code === 'cancelled') return { kind: 'cancelled' };
  // Another registration may have overtaken it between the votes and the activation.
  const inForce = await readSlot(at, method);
  if (inForce.generation >= generation && inForce.digest !== digest) return { kind: 'changed' };
  return failWithCause(outcome, 'the deletion is not done yet: call again');
}
