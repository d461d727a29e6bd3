/**
 * Re-uploads this device's saved records of an account when it first sees new HSM tokens, because those may have
 * restored a fleet snapshot. A record that cannot be brought back is a conflict (docs/spec/restore.md, "Devices").
 */

import { equalBytes, type Id } from '#protocol/base';
import {
  type Comparison,
  type Conflict,
  compareWithKept,
  fetchStatus,
  hasFurtherCopies,
  type KeptRecord,
  type Reconciled,
  type SlotStatus,
  sendActivation,
} from '#protocol/client';
import {
  ALL_METHODS,
  KEY_HISTORY,
  PASSCODE,
  type RecoveryMethodId,
  type Registration,
} from '#protocol/registration';
import { isByLaterTokens, registrationOf, sideOfRestore } from '#protocol/votes';
import { isSuccessorOf } from '../attachments/key-history.ts';
import { saveKept } from '../device-state/kept-registration.ts';
import type { PendingStore } from '../device-state/pending-store.ts';
import { ignoreFleetFailure } from '../transport/fleet-failure.ts';
import { cautious } from './cautious-store.ts';
import { hasMet, hasRecordsToSend, loadReconciled, NOT_RECONCILED, successorsIn } from './conflicts.ts';
import { keepRecord, loadRecord, type Reader, saveReconciled, slotAt } from './records.ts';
import { restoreAfter } from './restore.ts';

interface Kept {
  readonly method: RecoveryMethodId;
  readonly record: KeptRecord;
  readonly registration: Registration;
}

interface Outcome extends Kept {
  readonly status: SlotStatus;
  readonly comparison: Comparison;
}

/** The running reconciliations. A call may read all slots concurrently, and those reads share one run. */
const running = new WeakMap<PendingStore, { readonly account: Id; readonly done: Promise<boolean> }>();

/**
 * Reconciles this device's records with the fleet, if that is due. Only calls that read a slot get here:
 * `announced`, and the low-level `events`, `deposit` and `remove`, may read none.
 * @returns whether the status may be outdated now
 */
export async function reconcileIfDue(reader: Reader, status: SlotStatus): Promise<boolean> {
  if (!(await isDue(reader, status))) return false;
  if (status.restored !== undefined || (await isBehind(reader, status))) return reconcileOnce(reader, status);
  // There is no sign of a restore, so ignore fleet failures. After a spare's ordinary takeover, a problem with one
  // slot must not block the others.
  return (await reconcileOnce(reader, status).catch(ignoreFleetFailure)) ?? false;
}

function reconcileOnce(reader: Reader, status: SlotStatus): Promise<boolean> {
  const { pendingStore } = reader;
  const account = slotAt(reader, PASSCODE);
  const other = running.get(pendingStore);
  // If the other call fails, run again: its abort signal must not end this call.
  if (other?.account === account) return other.done.catch(() => reconcile(reader, status));
  const done = reconcile(reader, status).finally(() => running.delete(pendingStore));
  running.set(pendingStore, { account, done });
  return done;
}

async function isDue(reader: Reader, status: SlotStatus): Promise<boolean> {
  if (successorsIn(status).length === 0) return false;
  const reconciled = await loadReconciled(reader.pendingStore, slotAt(reader, PASSCODE)).catch(
    () => NOT_RECONCILED,
  );
  return hasRecordsToSend(reconciled, status) || isBehind(reader, status);
}

async function isBehind(reader: Reader, status: SlotStatus): Promise<boolean> {
  const { fleet, place } = reader.client;
  const kept = await loadRecord(reader, place.method);
  return kept !== undefined && ['missing', 'replaced'].includes(compareWithKept(fleet, kept, status));
}

/**
 * Re-uploads the device's records, and saves the conflicts. It marks the HSM tokens as seen last, so that the next
 * call starts again after an interruption.
 * @returns whether the device has any record
 */
async function reconcile(given: Reader, status: SlotStatus): Promise<boolean> {
  const pendingStore = cautious(given.pendingStore);
  const reader = { ...given, pendingStore };
  const account = slotAt(reader, PASSCODE);
  const outcomes = await sendAll(reader);
  const reconciled = await loadReconciled(pendingStore, account).catch(() => NOT_RECONCILED);
  const conflicts = await conflictsAfter(reader, reconciled, outcomes);
  const isDecided = outcomes.every(({ comparison }) => comparison !== 'undecided');
  const met = isDecided ? successorsIn(status).filter((token) => !hasMet(reconciled, token)) : [];
  if (await saveReconciled(pendingStore, account, { tokens: [...reconciled.tokens, ...met], conflicts })) {
    // Save the active records in place of the replaced ones. Nodes never accept a replaced record, and after
    // another restore they need the active one.
    for (const outcome of outcomes) {
      if (outcome.comparison === 'replaced') await saveKept(pendingStore, outcome.registration.slot);
      await keepRecord(reader, outcome.method, outcome.status);
    }
  }
  return outcomes.length > 0;
}

/** Loads the device's records, the passcode first, because its outcome decides whether the others may be sent. */
async function loadInOrder(reader: Reader): Promise<readonly Kept[]> {
  const all: Kept[] = [];
  for (const method of new Set([PASSCODE, KEY_HISTORY, ...ALL_METHODS])) {
    const record = await loadRecord(reader, method);
    if (record !== undefined)
      all.push({ method, record, registration: registrationOf(record, reader.client.fleet) });
  }
  return all;
}

async function sendAll(reader: Reader): Promise<readonly Outcome[]> {
  const { run, client } = reader;
  const outcomes: Outcome[] = [];
  for (const kept of await loadInOrder(reader)) {
    const { method, record } = kept;
    let status = await run(method, fetchStatus);
    const isNeeded =
      compareWithKept(client.fleet, record, status) !== 'held' ||
      hasFurtherCopies(client.fleet, record, status);
    const passcode = outcomes.find((outcome) => outcome.method === PASSCODE);
    if (isNeeded && (await maySend(reader, kept, passcode))) {
      await run(method, () => sendActivation(record));
      status = await run(method, fetchStatus);
    }
    outcomes.push({ ...kept, status, comparison: compareWithKept(client.fleet, record, status) });
  }
  return outcomes;
}

/**
 * Tells whether a saved record may be re-uploaded. Without the matching passcode, a removal may delete the last
 * recovery method, and secrets may be under a key that nothing can recover.
 */
async function maySend(
  { run }: Reader,
  { method, registration: { core } }: Kept,
  passcode: Outcome | undefined,
): Promise<boolean> {
  if (method === PASSCODE || passcode?.comparison === 'held') return true;
  // A device has no saved passcode once it has seen it locked, or if the account never had one. If it last read the
  // passcode with release 0.5, it sends its removals only once the passcode is restored.
  const active = (passcode?.status ?? (await run(PASSCODE, fetchStatus))).registration?.core;
  if (passcode === undefined && (active === undefined || active.tombstone)) return true;
  // An empty account has nothing to lose, and a recovery code may be all that is left of it.
  return !core.tombstone && (active === undefined || equalBytes(core.ownerKey, active.ownerKey));
}

async function conflictsAfter(
  reader: Reader,
  reconciled: Reconciled,
  outcomes: readonly Outcome[],
): Promise<readonly Conflict[]> {
  const final = reconciled.conflicts.filter(({ state }) => state === 'replaced');
  const bySlot = new Map(final.map((conflict) => [conflict.slot, conflict]));
  for (const outcome of outcomes) {
    const { slot } = outcome.registration;
    const state = await conflictIn(reader, reconciled, outcome);
    if (state !== undefined) bySlot.set(slot, { slot, kind: outcome.method.kind, state });
  }
  return [...bySlot.values()];
}

async function conflictIn(
  reader: Reader,
  reconciled: Reconciled,
  outcome: Outcome,
): Promise<Conflict['state'] | undefined> {
  const { comparison, record, registration, status } = outcome;
  const earlier = reconciled.conflicts.find(({ slot }) => slot === registration.slot)?.state;
  if (comparison === 'undecided') return earlier;
  if (comparison !== 'held') return comparison;

  // Changes since the restore may have passed the record's generation. Limit: if that happened before this
  // device's first call, and the backup key is the same, no conflict is reported.
  const { proof } = status;
  if (proof === undefined || !isByLaterTokens(proof, record)) return undefined;
  if (earlier === 'missing') return 'replaced';
  const restore = losesKey(outcome) && (await restoreAfter(reader, record, status));
  if (!restore || restore.tokens.some((token) => hasMet(reconciled, token))) return undefined;
  return sideOfRestore(restore, proof) === 'after' ? 'replaced' : undefined;
}

/** Tells whether the active passcode's key is neither the saved passcode's nor its successor by one rotation. */
function losesKey({ method, registration: { core }, status: { registration: active } }: Outcome): boolean {
  if (method !== PASSCODE || core.tombstone || active === undefined) return false;
  return !equalBytes(active.core.ownerKey, core.ownerKey) && !isSuccessorOf(active, core.ownerKey);
}
