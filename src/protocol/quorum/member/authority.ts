/**
 * Decides who may activate a registration in a slot of an account (docs/spec/protocol.md, "Who controls an
 * account").
 *
 * The owner of the backup key has the account's owner key, and decides at once. Somebody who only has a login
 * must announce a registration and wait, and the owner can object during this time. So a login alone neither
 * replaces a recovery method nor adds one. (Attack: a thief with a stolen login locks the passcode, registers the
 * first recovery code, and cancels everything that the owner announces.)
 */

import { concatBytes, equalBytes, type Id } from '../../base/bytes.ts';
import { isFromRotation, type Registration } from '../../registration/registration.ts';
import {
  ALL_METHODS,
  type RecoveryMethodId,
  type SlotAddress,
  slotId,
  TYPED_METHODS,
} from '../../registration/slot.ts';
import { hash, keyId, matches, type Signed, tryVerify, verifySigned } from '../../statements/signed.ts';
import { weakQuorum } from '../certificate.ts';
import { type Machine, perform } from '../effects.ts';
import type { SlotRecord } from '../record.ts';
import { isRefusal, type Member, type Refusal } from '../requests.ts';
import { activeRegistration } from './active-registration.ts';
import { passedMs } from './cooling-off.ts';

/** The active registrations in an account, without deletions. */
export interface Account {
  /** The registration in the slot that the request is about. */
  readonly current: Registration | undefined;
  /** The registrations in the other slots of the account. */
  readonly others: readonly Registration[];
  /**
   * Slots in which this member voted for a registration that is not active. Somebody who holds the votes of
   * a quorum can activate it at any time.
   */
  readonly open: readonly (Pick<SlotRecord, 'heirs'> & {
    readonly method: RecoveryMethodId;
    readonly owner: Uint8Array | undefined;
  })[];
  /** True if the token counts a registration whose record neither this member nor enough others have. */
  readonly isLost: boolean;
}

/** Returns the account as a recovery by contacts sees it: only the registration of the contacts counts. */
export function accountOfOne(current: Registration): Account {
  return { current, others: [], open: [], isLost: false };
}

/** Returns all slots of the account. The driver locks them together. */
export function accountSlots(place: SlotAddress): readonly SlotAddress[] {
  const others = ALL_METHODS.filter(
    ({ kind, name }) => kind !== place.method.kind || !equalBytes(name, place.method.name),
  );
  return [place, ...others.map((method) => ({ ...place, method }))];
}

/** Tells whether the keys of a registration in this slot have authority over the account. */
export const givesAuthority = ({ method }: SlotAddress): boolean => method.kind !== 'key-history';

/**
 * Reads the account at this member.
 * @param peersSynced number of other members from which this member has just fetched the proofs of all these slots
 * @returns a refusal if the store is behind the token and others may know more: then the owner is unknown
 */
export function* loadAccount(
  member: Member,
  anySlot: SlotAddress,
  peersSynced: number,
): Machine<Account | Refusal> {
  const registrations: Registration[] = [];
  const open: Account['open'][number][] = [];
  let isLost = false;
  for (const address of accountSlots(anySlot).filter(givesAuthority)) {
    const state = yield* perform('load', { slot: slotId(address) });
    const { voted, active } = state.counters;
    const registration = activeRegistration(member, state);
    if (isRefusal(registration) && registration.refused !== 'not-found') {
      // Declare the record lost only after asking n-q+1 other members. If q members acknowledged it, at least
      // one of those did (docs/spec/protocol.md, "Lost records").
      if (peersSynced < weakQuorum(member.fleet)) return registration;
      isLost = true;
    } else if (!(isRefusal(registration) || registration.core.tombstone)) registrations.push(registration);
    const { votedOwner, heirs } = state.record ?? {};
    if (voted > active) open.push({ method: address.method, owner: votedOwner, ...(heirs && { heirs }) });
  }
  const own = slotId(anySlot);
  return {
    current: registrations.find(({ slot }) => slot === own),
    others: registrations.filter(({ slot }) => slot !== own),
    open,
    isLost,
  };
}

/** Returns the owner keys that control the account, without duplicates, ordered by their ids. */
export function ownersOf({ current: registration, others }: Account): readonly Uint8Array[] {
  const owners = new Map(
    [...(registration ? [registration] : []), ...others].map(({ core }) => [
      keyId(core.ownerKey),
      core.ownerKey,
    ]),
  );
  return [...owners].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, key]) => key);
}

/** Returns the owner keys that the account has once this registration is active. */
export function ownersAfter({ others }: Account, { core: next }: Registration): readonly Uint8Array[] {
  const added = next.tombstone || !givesAuthority(next.place) ? [] : [next.ownerKey];
  return [...others.map(({ core }) => core.ownerKey), ...added];
}

/**
 * Returns the owner key of a first deposit that this member voted for and that is not active yet. That key
 * has authority as if the deposit were active. (Attack: between the votes for the owner's first deposit and
 * its activation, a thief gets votes for another one, and activates it afterwards.)
 */
export function firstDepositorKey({
  current: registration,
  others,
  open,
  isLost,
}: Account): Uint8Array | undefined {
  if (registration !== undefined || others.length > 0 || isLost) return undefined;
  return open.find(({ method }) => method.kind === 'passcode')?.owner;
}

/**
 * Returns an id of the owner keys that can cancel an announcement. Waiting time counts only while these
 * keys stay the same. (Attack: a thief with a login registers first, announces a replacement, lets it wait,
 * and deletes the account. The owner deposits a key, and the replacement would take its place at once.)
 */
export function objectorsId(account: Account): Id {
  const firstDepositor = firstDepositorKey(account);
  if (firstDepositor !== undefined) return hash(concatBytes(Uint8Array.of(2), firstDepositor));
  return hash(concatBytes(Uint8Array.of(account.isLost ? 1 : 0), ...ownersOf(account)));
}

/**
 * Tells whether one of these owner keys approved exactly this registration. An approval that does not verify
 * counts as none.
 */
export function isApproved(
  member: Member,
  owners: readonly Uint8Array[],
  next: Registration,
  approval: Signed | undefined,
): boolean {
  if (approval === undefined) return false;
  const keyOf = (signer: string) => owners.find((key) => keyId(key) === signer);
  const approved = tryVerify(() =>
    verifySigned('owner/approve', approval, member.fleet.id, keyOf, member.verify),
  );
  const { slot, generation, digest } = next;
  return approved !== undefined && matches(approved, { slot, generation, digest });
}

/**
 * How long a registration that this member voted for is treated as active before its activation arrives. The
 * device sends the activation at once, and repeats it until it succeeds.
 */
const ACTIVATION_SECONDS = 3600;

/**
 * Detects a handover of the account to another backup key: the registration removes the very owner key that
 * approves it. Returns the owner keys that the account has afterwards, or undefined if this is no handover.
 */
export function successorKeys(
  member: Member,
  account: Account,
  next: Registration,
  approval: Signed | undefined,
): readonly Uint8Array[] | undefined {
  // A rotation is exempt. Its client checks for a thief's votes itself, and needs the old owner key to start over
  // if it is interrupted (docs/spec/rotation.md).
  if (isFromRotation(next)) return undefined;
  const approver = ownersOf(account).find((key) => isApproved(member, [key], next, approval));
  const after = ownersAfter(account, next);
  return approver === undefined || after.length === 0 || hasKey(after, approver) ? undefined : after;
}

/**
 * Returns for how long this member still refuses approvals by an owner key that has handed the account over. The
 * owner may be replacing a stolen backup key. Without the wait, the thief could use it to collect votes before the
 * owner's activation, and activate them later. The old key may still approve registrations that name the new key,
 * because the owner's device must deposit again if another device took its generation.
 */
export function handoverLeftMs(
  member: Member,
  { open }: Account,
  next: Registration,
  approval: Signed | undefined,
): number {
  const waits = open.flatMap(({ heirs }) => {
    if (heirs === undefined) return [];
    const { owners, waited } = heirs;
    const isForNewKey = hasKey(owners, next.core.ownerKey) || isApproved(member, owners, next, approval);
    return isForNewKey ? [] : [ACTIVATION_SECONDS * 1000 - passedMs(waited, member.now)];
  });
  return Math.max(0, ...waits);
}

export function hasKey(keys: readonly Uint8Array[], wanted: Uint8Array): boolean {
  return keys.some((key) => equalBytes(key, wanted));
}

/**
 * Tells whether this registration needs the owner key's approval, as passkeys, contacts and secrets do. Otherwise a
 * login alone could occupy all these slots in the tokens, whose entries are never freed. A person who lost every
 * key can still announce the deletion of such a registration, even if it only has votes and is not active, or its
 * record may be lost.
 */
export function needsOwnerKey(
  { core: { place, tombstone }, slot }: Registration,
  { current: registration, open, isLost }: Account,
): boolean {
  // The slot of the earlier backup keys (`key-history`) allows no announced change, because the owner would
  // not see it there.
  if (!givesAuthority(place)) return true;
  const isSlotInUse =
    registration !== undefined || isLost || open.some(({ method }) => slotId({ ...place, method }) === slot);
  return !TYPED_METHODS.some(({ kind }) => kind === place.method.kind) && !(tombstone && isSlotInUse);
}

/**
 * Returns how long a registration without approval waits for a cancellation: as long as the owner's own
 * registrations demand. If one of them is lost, the tenant's maximum counts.
 */
export function coolingOffSeconds({ coolingOff }: Member, account: Account): number {
  const { current: registration, others, isLost } = account;
  if (isLost) return coolingOff.maxSeconds;
  if (firstDepositorKey(account) !== undefined) return ACTIVATION_SECONDS;
  return (
    registration?.core.policy.coolingOffSeconds ??
    Math.max(...others.map(({ core }) => core.policy.coolingOffSeconds))
  );
}
