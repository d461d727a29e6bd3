/**
 * For a person who can open nothing any more: announces the deletion of the whole account, and later carries it out
 * and stores a new key. `Vault` documents these calls.
 */
import { fail, HoldfastError, type Id, isoSeconds, utf8, withoutInvisible } from '#protocol/base';
import { type Deposited, isAtMost, ownerOf, type PendingOperations, type SeenEvent } from '#protocol/client';
import { ALL_METHODS, KEY_HISTORY, PASSCODE } from '#protocol/registration';
import { decodeMessage, hash } from '#protocol/statements';
import type { PendingStore } from '../../device-state/pending-store.ts';
import { DEFAULT_POLICY } from '../../low-level/options.ts';
import { pendingAnnouncements } from '../../low-level/pending-changes.ts';
import { choosePasscode } from '../../passcode/passcode.ts';
import { failInDoubt, forgetChange } from '../interrupted.ts';
import type { FinishStartOverOptions, StartOver } from '../results.ts';
import { store } from '../store.ts';
import { type Account, type BackupKey, inAllFleets, requireDeposited } from './account.ts';
import { allowedWait, deleteSlot, isMadeWith, isOccupied, readSlot, readSlots, type Slot } from './slots.ts';

interface OldSlot extends Slot {
  /** Whether this device has announced its deletion, and that still stands. */
  readonly isAnnounced: boolean;
}

/** The note of a deletion for which this device has asked the nodes to vote. */
const SENT = 'sent';

export async function startOver(account: Account): Promise<StartOver> {
  const slots = await readOldSlots(account);
  const savedMs = await loadDate(account);
  const isUnderWay = savedMs !== undefined && areAnnounced(slots);
  // After a cut, the date of an earlier try must not count for this one.
  if (!isUnderWay) await saveDate(account, undefined);
  let seconds = 0;
  for (const slot of slots) {
    // An announced deletion is not sent again, because nodes carry it out once its time is over.
    const canStay = isUnderWay || (slot.isAnnounced && !slot.isLost);
    seconds = Math.max(seconds, canStay ? waitSecondsOf(slot) : await announce(slot));
  }
  if (!isUnderWay && !areAnnounced(await readOldSlots(account)))
    fail('no-quorum', 'too few nodes list the announcement: try again');
  // The saved date is too late if the device's clock was ahead then.
  const untilMs = Math.min(account.clock() + 1000 * seconds, isUnderWay ? savedMs : Infinity);
  await saveDate(account, untilMs);
  return { untilMs };
}

export async function pendingStartOver(account: Account): Promise<StartOver | undefined> {
  const untilMs = await loadDate(account);
  if (untilMs === undefined) return undefined;
  return areAnnounced(await readOldSlots(account)) ? { untilMs } : undefined;
}

export async function finishStartOver(
  account: Account,
  passcode: string,
  key: BackupKey,
  { about = [] }: FinishStartOverOptions,
): Promise<{ readonly fleet: Id }> {
  // What can keep the new key out must fail before the old one is gone.
  await choosePasscode(withoutInvisible(passcode), about, account.policy.pinDigits);
  const home = await account.home();
  home.client.requireRegistering();

  const slots = await readOldSlots(account, key);
  if (slots.length > 0) await requireWaitOver(account, slots);
  try {
    if (slots.length > 0) await deleteAll(account, slots);
    for (const at of inAllFleets(account)) await requireEmpty(at, key);
    await storeWithinLimits(home, passcode, key, about);
    await deleteEarlierKeys(home, key);
    await saveDate(account, undefined);
  } catch (error) {
    failInDoubt(error);
  }
  return { fleet: home.fleet.id };
}

/** Only an owner key can delete them, so this comes after the new key. */
async function deleteEarlierKeys(home: Account, key: BackupKey): Promise<void> {
  const earlierKeys = await readSlot(home, KEY_HISTORY);
  if (isOccupied(earlierKeys) && !isMadeWith(earlierKeys.registration, key))
    requireDeposited(await home.client.remove(KEY_HISTORY, { owner: ownerOf(key) }));
}

/** The old passcode, whose waiting time the tenant allowed, is gone by now. */
async function storeWithinLimits(
  home: Account,
  passcode: string,
  key: BackupKey,
  about: readonly string[],
): Promise<void> {
  try {
    await store(home, passcode, key, { about, replace: false });
  } catch (error) {
    if (!(error instanceof HoldfastError && 'minSeconds' in error.evidence)) throw error;
    const coolingOffSeconds = allowedWait({ ...DEFAULT_POLICY, ...home.policy }, error.evidence);
    await store(home, passcode, key, { about, replace: false, policy: { coolingOffSeconds } });
  }
}

async function requireWaitOver(account: Account, slots: readonly OldSlot[]): Promise<void> {
  const untilMs = await loadDate(account);
  if (untilMs === undefined)
    fail('not-allowed', 'this device has not announced that the account starts over');
  if (!areAnnounced(slots)) refuseAsCancelled();
  // Methods may wait for different times, and all must work until the last is over.
  if (account.clock() < untilMs) refuseUntil(account, untilMs);
}

async function deleteAll(account: Account, slots: readonly OldSlot[]): Promise<void> {
  // What this device began with the old account must not go on in the new one.
  for (const at of inAllFleets(account)) for (const method of ALL_METHODS) await forgetChange(at, method);
  const waits: number[] = [];
  for (const slot of slots) {
    const { deposit, ...rest } = await loadOwn(slot);
    if (deposit !== undefined) await saveOwn(slot, { ...rest, deposit: { ...deposit, note: SENT } });
    const done = await sendDeletion(slot);
    if (done.kind === 'waiting') waits.push(done.secondsLeft);
    else requireDeposited(done);
    // Nodes do not count the time while they are down. If the longest wait is not over, nothing may go.
    if (done.kind === 'waiting' && slot === slots[0]) break;
  }
  if (waits.length === 0) return;
  const laterMs = account.clock() + 1000 * Math.max(...waits);
  await saveDate(account, laterMs);
  refuseUntil(account, laterMs);
}

/** An old device may have added a recovery method during the deletions, or hold the votes for one. */
async function requireEmpty(at: Account, key: BackupKey): Promise<void> {
  for (const slot of await readSlots(at)) {
    if (isOld(slot, key)) refuseAsCancelled();
    const isFree = !isOccupied(slot) && slot.method !== PASSCODE && slot.method !== KEY_HISTORY;
    if (isFree && slot.reports.length > 0 && !isAtMost(at, slot, 'voted', slot.generation))
      await deleteSlot(slot, key);
  }
}

function refuseAsCancelled(): never {
  return fail(
    'cancelled',
    'the owner has objected, the account has changed, or too few nodes still have the announcement: start over again',
  );
}

function refuseUntil({ clock }: Account, untilMs: number): never {
  const secondsLeft = Math.ceil((untilMs - clock()) / 1000);
  return fail('cooling-off', `the owner can object until ${isoSeconds(untilMs)}`, { secondsLeft, untilMs });
}

/** @param key the new one, which an earlier call may have stored already */
const isOld = (slot: Slot, key?: BackupKey): boolean =>
  slot.method !== KEY_HISTORY && isOccupied(slot) && !(key && isMadeWith(slot.registration, key));

/** @returns those of all fleets, the longest wait first. Among equals, passcodes come last, as in every deletion. */
async function readOldSlots(account: Account, key?: BackupKey): Promise<readonly OldSlot[]> {
  const all: OldSlot[] = [];
  for (const at of inAllFleets(account)) {
    const slots = (await readSlots(at)).filter((slot) => isOld(slot, key));
    const { events } = await at.client.events(PASSCODE);
    for (const slot of slots) all.push({ ...slot, isAnnounced: await isAnnounced(slot, events) });
  }
  return all.sort((a, b) => waitSecondsOf(a) - waitSecondsOf(b)).reverse();
}

const areAnnounced = (slots: readonly OldSlot[]): boolean => slots.every((slot) => slot.isAnnounced);

async function isAnnounced(slot: Slot, events: readonly SeenEvent[]): Promise<boolean> {
  const { deposit, begun } = await loadOwn(slot);
  if (waitSecondsOf(slot) === 0) return begun?.before === slot.generation;
  if (deposit === undefined) return false;
  const { digest, generation } = decodeMessage('unlock/activate', deposit.activation.bytes);
  // Another change may have taken the votes for this generation.
  const isFree = slot.isLost || deposit.note === SENT || isAtMost(slot.at, slot, 'voted', generation - 1);
  // With fewer nodes this slot would wait again, when others are deleted already.
  const own = events.filter(
    (event) =>
      event.digest === digest && (event.kind !== 'announced' || event.seen.length >= slot.at.fleet.quorum),
  );
  return isFree && pendingAnnouncements(own, slot.generation).length > 0;
}

/** Only the nodes know how long a lost record waits. */
const waitSecondsOf = ({ registration }: Slot): number =>
  registration?.core.policy.coolingOffSeconds ?? Infinity;

/** @returns the seconds to wait */
async function announce(slot: Slot): Promise<number> {
  await saveOwn(slot, { begun: { before: slot.generation } });
  // Nodes would delete it at once.
  if (waitSecondsOf(slot) === 0) return 0;
  const done = await sendDeletion(slot);
  if (done.kind === 'waiting') return done.secondsLeft;
  requireDeposited(done);
  return 0;
}

const sendDeletion = (slot: Slot): Promise<Deposited> =>
  slot.at.client.remove(slot.method, { pendingStore: separateStore(slot) });

/** Saves the deletion where neither `resume` nor any other call finds it, also of an earlier release. */
function separateStore({ at: { client, pendingStore }, method }: Slot): PendingStore {
  const nameOf = (id: Id): Id => (id === client.slot(method) ? hash(utf8(`start over ${id}`)) : id);
  return {
    load: (id) => pendingStore.load(nameOf(id)),
    save: (id, pending) => pendingStore.save(nameOf(id), pending),
  };
}

const loadOwn = (slot: Slot): Promise<PendingOperations> =>
  separateStore(slot).load(slot.at.client.slot(slot.method));

const saveOwn = (slot: Slot, pending: PendingOperations): Promise<void> =>
  separateStore(slot).save(slot.at.client.slot(slot.method), pending);

const dateKeyOf = ({ client }: Account): Id => hash(utf8(`start over at ${client.slot(PASSCODE)}`));

/** Each fleet has its own store, and the next vault may connect to another fleet. */
async function loadDate(account: Account): Promise<number | undefined> {
  const records = await Promise.all(inAllFleets(account).map((at) => at.pendingStore.load(dateKeyOf(at))));
  const dates = records.flatMap(({ untilMs }) => untilMs ?? []);
  return dates.length > 0 ? Math.max(...dates) : undefined;
}

async function saveDate(account: Account, untilMs: number | undefined): Promise<void> {
  const record = untilMs === undefined ? {} : { untilMs: Math.ceil(untilMs) };
  for (const at of inAllFleets(account)) await at.pendingStore.save(dateKeyOf(at), record);
}
