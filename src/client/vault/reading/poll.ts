/**
 * Decides when a poll can stand in for a reading (docs/spec/protocol.md, "Polls"). A device polls first and reads
 * afterwards. So a node that later reports the same state has nothing that the reading lacks.
 */
import { DAY_MS, toHex, utf8 } from '#protocol/base';
import { type AccountEvents, ownerOf, type PollReport, type Reconciled } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { hash } from '#protocol/statements';
import { type Account, inAllFleets, secretOf } from '../account.ts';
import { hasRecordsToSend, loadReconciled } from '../fleet-restore/conflicts.ts';
import { pendingAnnouncements } from '../low-level/pending-changes.ts';
import { ignoreFleetFailure } from '../transport/fleet-failure.ts';
import { countIn, guessesLeftAt } from './passcode-state.ts';
import type { ReadOptions } from './read-options.ts';
import type { AccountReading, PollBaseline } from './reading.ts';
import type { Slot } from './slots.ts';

/**
 * How long polls may stand in for a reading. A coordinator can leave out what no member signs, such as the copies
 * for spares, so the device reads the account again now and then.
 */
const BASELINE_LIFE_MS = 30 * DAY_MS;
/** How long a device sends no polls after a node did not support one. Such a node answers at the cost of a status. */
const UNSUPPORTED_PAUSE_MS = 7 * DAY_MS;

export interface Poll extends Omit<PollBaseline, 'states'> {
  readonly reports: readonly PollReport[] | 'unsupported';
  /** The previous reading, if the poll shows that it is still true. */
  readonly unchanged?: AccountReading;
}

export const reconciledOf = ({ pendingStore, client }: Account): Promise<Reconciled> =>
  loadReconciled(pendingStore, client.slot(PASSCODE));

/** Polls the nodes, unless the account must be read in any case. */
export async function pollIfUseful(account: Account, options: ReadOptions): Promise<Poll | undefined> {
  const { previous, mayPoll, isThorough } = options;
  if (!mayPoll || isThorough || previous?.fingerprint === undefined) return undefined;
  const atMs = account.clock();
  const baseline = isRecent(previous.poll, atMs) ? previous.poll : undefined;
  if (baseline !== undefined && baseline.states === undefined) return undefined;

  const poll = { atMs, inputs: inputsOf(account, options), reports: await account.client.poll() };
  return isUnchanged(poll, baseline, account.fleet.quorum) ? { ...poll, unchanged: previous } : poll;
}

function isRecent(baseline: PollBaseline | undefined, nowMs: number): boolean {
  if (baseline === undefined || nowMs < baseline.atMs) return false;
  return nowMs - baseline.atMs < (baseline.states ? BASELINE_LIFE_MS : UNSUPPORTED_PAUSE_MS);
}

/** Hashes what a reading depends on besides the nodes' answers. */
function inputsOf(account: Account, { keys = [], ownChanges = [], resetHandle }: ReadOptions): string {
  const fleets = inAllFleets(account).map(({ fleet, isActive }) => [fleet.id, isActive]);
  const owners = keys.map((key) => toHex(ownerOf(secretOf(key)).publicKey));
  return hash(utf8(JSON.stringify([account.client.slot(PASSCODE), fleets, owners, ownChanges, resetHandle])));
}

/** One node that differs is enough for a reading, because all others may lie or lag. */
function isUnchanged({ inputs, reports }: Poll, baseline: PollBaseline | undefined, quorum: number): boolean {
  if (reports === 'unsupported' || inputs !== baseline?.inputs) return false;
  return (
    reports.length >= quorum && reports.every(({ signer, state }) => baseline.states?.[signer] === state)
  );
}

/** What the requests after a poll have found. */
interface Found {
  readonly passcode: Slot;
  readonly feed: AccountEvents;
  readonly reconciled: Reconciled;
  /** Whether the reading differs from the previous one. */
  readonly hasChanged: boolean;
}

/** Adds the poll that came before a reading to it, if later polls may stand in for that reading. */
export async function withBaseline(
  { poll: _, ...reading }: AccountReading,
  { atMs, inputs, reports }: Poll,
  found: Found,
): Promise<AccountReading> {
  if (reports === 'unsupported') return { ...reading, poll: { atMs, inputs } };
  // (Attack: a coordinator passes on a member's poll and leaves out its events, which are then never read.)
  const heard = reports.filter(({ signer }) => found.feed.nodes.includes(signer));
  if (heard.some((report) => isAheadOf(found.passcode, report)) || needsAnotherReading(found)) return reading;
  const steady = found.hasChanged ? await stillUnchanged(found.passcode.at, heard) : heard;
  const states = Object.fromEntries(steady.map(({ signer, state }) => [signer, state]));
  return { ...reading, poll: { atMs, inputs, states } };
}

/**
 * Tells whether a member knows of a passcode or a guess that the reading lacks. Another coordinator may be able to
 * prove it. (Attack: a liar and a lagging member form the quorum of a status.)
 */
function isAheadOf(passcode: Slot, { generation, tried, cleared }: PollReport): boolean {
  if (generation !== passcode.generation) return generation > passcode.generation;
  return tried > countIn(passcode, 'tried') || cleared > countIn(passcode, 'cleared');
}

/**
 * Polls again, and returns the reports that still hold. A change may have come between the first poll and the
 * reading. If the stores then lost it, they would match that poll, and the device would keep showing the change.
 */
async function stillUnchanged(
  { client }: Account,
  reports: readonly PollReport[],
): Promise<readonly PollReport[]> {
  const later = await client.poll().catch(ignoreFleetFailure);
  if (later === undefined || later === 'unsupported') return [];
  return reports.filter(({ signer, state }) =>
    later.some((report) => report.signer === signer && report.state === state),
  );
}

/** Tells whether the next reading may differ, or has work to do, even if no node changes. */
function needsAnotherReading({ passcode, feed: { events }, reconciled }: Found): boolean {
  // An announcement expires with time alone, and returns if the tenant lengthens that time.
  if (pendingAnnouncements(events, 0).length > 0) return true;
  if (events.some(({ seen }) => seen.some(({ isExpired }) => isExpired))) return true;
  // The coordinator may have left out the certificate of a lock.
  if (passcode.registration && !passcode.isLocked && guessesLeftAt(passcode) === 0) return true;
  // Each status sends this device's records to a fleet that lacks them.
  return passcode.isLost || hasRecordsToSend(reconciled, passcode.status);
}
