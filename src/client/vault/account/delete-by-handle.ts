/**
 * Deletes an account for a backend that signs logins, and keeps nothing but a handle. To the nodes it is an
 * ordinary announcement. `AccountManager` documents these calls.
 *
 * The tombstones follow from the id of the request. So a repeated call sends the same ones, and the owner's
 * objection, which names a tombstone, holds for all of them.
 */
import { fail, HoldfastError, type Id, idToBytes, unlessLost, utf8 } from '#protocol/base';
import { dealTombstone, failWithCause, type PendingDeposit, signActivation } from '#protocol/client';
import { ALL_METHODS, PASSCODE, parseRegistration, type RecoveryMethodId } from '#protocol/registration';
import { hash } from '#protocol/statements';
import { memoryPendingStore } from '../../device-state/pending-store.ts';
import { DEFAULT_POLICY } from '../../low-level/options.ts';
import { type Account, inAllFleets } from './account.ts';
import {
  type DeletionHandle,
  encodeHandle,
  parseHandle,
  REQUEST_ID_MAX,
  type SlotRecord,
} from './deletion-handle.ts';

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

/** The result of `AccountManager.announceDeletion`. With `nothing`, no fleet has a key for this login. */
export type AnnouncedDeletion = { readonly kind: 'nothing' } | (DeletionState & { readonly handle: string });

interface Slot {
  readonly at: Account;
  readonly method: RecoveryMethodId;
  /** Undefined if the slot was never used. */
  readonly inForce: SlotRecord['inForce'] | undefined;
  /** Whether a quorum has the tombstone in force, or the slot was never used. */
  readonly isEmpty: boolean;
}

interface Tombstone {
  readonly slot: Slot;
  readonly digest: Id;
  readonly deposit: PendingDeposit;
}

export async function announceDeletion(account: Account, requestId: string): Promise<AnnouncedDeletion> {
  if (typeof requestId !== 'string' || requestId === '' || requestId.length > REQUEST_ID_MAX)
    fail('malformed', `the id of a request is a text of 1 to ${REQUEST_ID_MAX} characters`);
  const slots = await readSlots(account);
  if (slots.every(({ isEmpty }) => isEmpty)) return { kind: 'nothing' };
  const records: SlotRecord[] = [];
  for (const { at, method, inForce, isEmpty } of slots) {
    if (inForce === undefined) continue;
    const announced = !isEmpty && { generation: await at.client.nextGeneration(method) };
    records.push({ fleet: at.fleet.id, slot: at.client.slot(method), inForce, ...announced });
  }
  const handle = { account: account.client.slot(PASSCODE), requestId, slots: records };
  return { ...(await advance(account, handle, slots, true)), handle: encodeHandle(handle) };
}

export async function finishDeletion(account: Account, text: string): Promise<DeletionState> {
  const handle = parseHandle(text);
  if (handle.account !== account.client.slot(PASSCODE))
    fail(
      'not-allowed',
      'this handle belongs to another account: log in as the user whose deletion it announced',
    );
  return advance(account, handle, await readSlots(account), false);
}

/** The passcode in this fleet comes last: while it is in force, the owner can open the account and object. */
async function readSlots(account: Account): Promise<readonly Slot[]> {
  const slots: Slot[] = [];
  for (const at of inAllFleets(account))
    for (const method of ALL_METHODS) slots.unshift(await readSlot(at, method));
  return slots;
}

async function readSlot(at: Account, method: RecoveryMethodId): Promise<Slot> {
  const status = await at.client.status(method).catch(unlessLost);
  if (status === undefined) return { at, method, inForce: 'lost', isEmpty: false };
  const { registration, reports } = status;
  if (registration === undefined) return { at, method, inForce: undefined, isEmpty: true };
  const { digest, generation, core } = registration;
  const holders = reports.filter((report) => report.generation >= generation);
  return { at, method, inForce: digest, isEmpty: core.tombstone && holders.length >= at.fleet.quorum };
}

/** Looks at the whole account before it sends anything, so that one objection or change stops all tombstones. */
async function advance(
  account: Account,
  handle: DeletionHandle,
  slots: readonly Slot[],
  mayAnnounce: boolean,
): Promise<DeletionState> {
  const tombstones = slots.flatMap((slot) => tombstoneFor(slot, handle) ?? []);
  const unsent = tombstones.filter(({ slot }) => !slot.isEmpty);
  const { announced, cancelled } = await readEvents(tombstones);
  // One node's word is enough: of the quorum that took an objection, only one may be among those that answer.
  if (tombstones.some(({ digest, slot }) => cancelled.has(digest) && slot.inForce !== digest))
    return { kind: 'cancelled' };
  if (!isUnchanged(slots, handle)) return { kind: 'changed' };
  // Nodes that have lost an announcement, as in a restore, may have lost the objection to it too.
  const isKnown = ({ digest, slot }: Tombstone) => announced.has(digest) || slot.inForce === digest;
  if (!mayAnnounce && !unsent.every(isKnown)) return { kind: 'changed' };
  if (unsent.length === 0) return verdictOf(slots, handle);
  return sendAll(account, handle, unsent).catch((error: unknown) => {
    if (!(error instanceof HoldfastError)) throw error;
    return fail(error.code, error.message, { ...error.evidence, mayBeInForce: true }, error);
  });
}

async function sendAll(
  account: Account,
  handle: DeletionHandle,
  unsent: readonly Tombstone[],
): Promise<DeletionState> {
  const waits: number[] = [];
  for (const tombstone of unsent) {
    const state = await send(tombstone);
    if (state.kind === 'waiting') waits.push(state.secondsLeft);
    else if (state.kind !== 'done') return state;
  }
  if (waits.length > 0) return { kind: 'waiting', secondsLeft: Math.max(...waits) };
  return verdictOf(await readSlots(account), handle);
}

function verdictOf(slots: readonly Slot[], handle: DeletionHandle): DeletionState {
  if (!isUnchanged(slots, handle)) return { kind: 'changed' };
  if (slots.every(({ isEmpty }) => isEmpty)) return { kind: 'done' };
  return fail('no-quorum', 'too few nodes confirm the deletion yet: call again');
}

const recordOf = ({ at, method }: Slot, { slots }: DeletionHandle): SlotRecord | undefined =>
  slots.find(({ fleet, slot }) => fleet === at.fleet.id && slot === at.client.slot(method));

/** Whether each slot has what it had at the announcement, or the tombstone for that. */
function isUnchanged(slots: readonly Slot[], handle: DeletionHandle): boolean {
  const isAsRecorded = (slot: Slot): boolean =>
    slot.inForce === recordOf(slot, handle)?.inForce ||
    (slot.inForce !== undefined && slot.inForce === tombstoneFor(slot, handle)?.digest);
  const isListed = ({ fleet }: SlotRecord): boolean => slots.some(({ at }) => at.fleet.id === fleet);
  return slots.every(isAsRecorded) && handle.slots.every(isListed);
}

function tombstoneFor(slot: Slot, handle: DeletionHandle): Tombstone | undefined {
  const record = recordOf(slot, handle);
  if (record?.generation === undefined) return undefined;
  const { fleet, client } = slot.at;
  // The unlock key of a tombstone has no say at any node, so it need not be secret.
  const random = () => idToBytes(hash(utf8(`tombstone ${record.slot} ${handle.requestId}`)));
  const dealt = dealTombstone(fleet, client.place(slot.method), record.generation, DEFAULT_POLICY, {
    random,
  });
  const registration = parseRegistration(dealt.registration, fleet);
  const activation = signActivation(fleet, registration, dealt.sign);
  return { slot, digest: registration.digest, deposit: { registration: dealt.registration, activation } };
}

/** @returns the digests that any node lists as announced, and as cancelled, in the fleets of these tombstones */
async function readEvents(tombstones: readonly Tombstone[]) {
  const digests = { announced: new Set<Id>(), cancelled: new Set<Id>() };
  for (const { client } of new Set(tombstones.map(({ slot }) => slot.at)))
    for (const { kind, digest } of (await client.events(PASSCODE)).events)
      if (kind === 'announced' || kind === 'cancelled') digests[kind].add(digest);
  return digests;
}

async function send({ slot: { at, method }, digest, deposit }: Tombstone): Promise<DeletionState> {
  // Given a saved tombstone, the client sends that one, and deals no other in its place.
  const pendingStore = memoryPendingStore();
  await pendingStore.save(at.client.slot(method), { deposit });
  const outcome = await at.client.remove(method, { pendingStore }).catch((error: unknown) => {
    if (error instanceof HoldfastError && error.code === 'stale-generation') return undefined;
    throw error;
  });
  // Its generation is used up: by the owner, or by a second call with this handle.
  if (outcome === undefined || outcome.kind === 'superseded')
    return { kind: (await readSlot(at, method)).inForce === digest ? 'done' : 'changed' };
  if (outcome.kind === 'deposited') return { kind: 'done' };
  if (outcome.kind === 'waiting') return { kind: 'waiting', secondsLeft: outcome.secondsLeft };
  if (outcome.agreed?.code === 'cancelled') return { kind: 'cancelled' };
  return failWithCause(outcome, 'the deletion is not done yet: call again');
}
