/**
 * `holdfast operator publish`, `refresh` and `retire`: put an entry into the log, and deliver a bundle to the
 * nodes.
 *
 * check log -> draft -> sign -> nodes -> submit -> check log -> countersign -> bundle -> deliver
 *
 * A command may be interrupted at every arrow. The next one continues with the same entry, and finds in the
 * log what was submitted. The operator countersigns only a log that `checkLog` has just verified.
 */

import { changeIdsIn } from '#protocol/attestation';
import { DAY_MS, EXPIRIES, fail, HoldfastError, type Id, REMEDIES } from '#protocol/base';
import type { EntryFleet, EntryNode, FleetEntry } from '#protocol/fleet';
import type { NoteSignature } from '#protocol/notes';
import { parseProof } from '#protocol/tlog';
import {
  checkCustody,
  checkSpread,
  isoTime,
  lastSignedBy,
  linesOf,
  parseSignedEntry,
  type Root,
  type SignedEntry,
  signingFleets,
} from '#protocol/trust';
import { checkDraft } from '#transparency/admission';
import { describe } from '../report.ts';
import { checkAttested } from './attestations.ts';
import { addSignatures, type Candidate, readCandidate } from './candidate.ts';
import { type CheckedLog, checkLog } from './check-log.ts';
import type { OperatorContext } from './context.ts';
import { cosignersNeeded, isRepair } from './cosigners-needed.ts';
import { countersignAndBundle } from './countersign.ts';
import { type DeliveryResult, deliver } from './deliver.ts';
import { type Change, type DraftOptions, hasSameFleets, nextEntry } from './draft.ts';
import { requireNoDroppedRelease } from './dropped-releases.ts';
import {
  fleetsWith,
  type ReadmissionFlags,
  reportRetired,
  requireOutage,
  whyNoSecond,
} from './readmission.ts';
import { adoptCountersigned, adoptDelivered } from './recover-state.ts';
import { withRunningReleases } from './running-releases.ts';
import { signEntry } from './sign-entry.ts';

export interface PublishResult extends DeliveryResult {
  /** The sequence of the entry. */
  readonly sequence: number;
  readonly entry: string;
  readonly bundle: string;
  /** Number of entries in the log. */
  readonly size: number;
  /** Whether a new entry went into the log. */
  readonly admitted: boolean;
  /** When the entry and the newest root expire. */
  readonly validUntil: string;
  readonly rootExpires: string;
  /** Warnings about what somebody must do soon. */
  readonly warnings: readonly string[];
}

export interface PublishOptions extends ReadmissionFlags {
  readonly change?: Change | undefined;
  /** Makes a new entry although nothing changed, to renew its validity. */
  readonly renew?: boolean | undefined;
  /** Lost nodes. The entry states that they do not sign it. They stay absent until `counting` names them. */
  readonly without?: readonly Id[] | undefined;
  readonly counting?: readonly Id[] | undefined;
  readonly readmit?: readonly Id[] | undefined;
  readonly endReadmission?: DraftOptions['endReadmission'];
  readonly restore?: DraftOptions['restore'];
  /** Permits only the releases in the configuration, even if an unreachable node may run another. */
  readonly dropReleases?: boolean | undefined;
  /** Permits a release although an earlier entry has dropped it. */
  readonly permitDroppedRelease?: boolean | undefined;
}

/**
 * Publishes a new entry if needed, and delivers a bundle.
 * @throws errors of keys, nodes and witness; run it again to continue
 */
export async function publish(
  context: OperatorContext,
  options: PublishOptions = {},
): Promise<PublishResult> {
  const { state, report, witness, roots, clock } = context;
  // Check the root before the custodians come, because no node would accept a bundle under an expired one.
  requireNotEnded('root', roots.latest.expires, clock());
  const previous = await checkAndReport(context);
  const last = previous && entryOf(previous);
  if (previous && options.readmit) await requireReadmissible(context, previous, options);
  const keepsRunning = context.keepRunningReleases && !options.dropReleases;
  const fleets = keepsRunning ? await withRunningReleases(context, last) : context.fleets;
  const candidate = draft({ ...context, fleets }, previous, options);
  const wanted = candidate?.entry ?? last;
  if (wanted && options.readmit) reportRetired(context, wanted, options.readmit);
  if (candidate === undefined)
    return distribute(context, previous ?? fail('missing', 'nothing was published yet'), false);
  if (candidate.entry.digest !== last?.digest) {
    if (last && !options.permitDroppedRelease) requireNoDroppedRelease(state, last, candidate.entry);
    const { text } = await signEntry(context, candidate);
    // Save before submitting. If the log shows this entry later, the operator must recognise it as its own.
    state.saveSubmitted(text);
    await witness.submit(text);
    report({ step: 'submit', message: `the witness admitted entry ${candidate.entry.sequence}` });
  }
  const now = await checkAndReport(context);
  if (now === undefined || entryOf(now).digest !== candidate.entry.digest)
    return fail('alarm', 'the witness admitted an entry that is not the last of its log', {
      entry: candidate.entry.digest,
    });
  const published = await distribute(context, now, true);
  state.dropCandidate();
  if (candidate.entry.digest !== last?.digest) return published;
  // Publish again if needed: an entry that an earlier command left unfinished, perhaps months ago, may lack
  // what this command asks for.
  return asksForMore({ ...context, fleets }, last, options) || needsRenewal(candidate, options, clock())
    ? publish(context, options)
    : published;
}

/** @throws `not-allowed` if a fleet has a readmission already, or needs none */
async function requireReadmissible(
  context: OperatorContext,
  checked: CheckedLog,
  options: PublishOptions,
): Promise<void> {
  const fleets = fleetsWith(entryOf(checked), options.readmit ?? []);
  const [refusal] = fleets.flatMap((listed) => whyNoSecond(listed, options) ?? []);
  if (refusal !== undefined) {
    // Deliver the existing readmission, as the timer would, because the command that began it may have been
    // interrupted.
    const outcome = await distribute(context, checked, false).then(
      ({ serving }) => `Nodes that have it: ${serving.join(', ')}`,
      (error: unknown) => `It could not be delivered now: ${describe(error)}`,
    );
    fail('not-allowed', `${refusal}. ${outcome}`);
  }
  const planned = context.fleets.flatMap(({ nodes }) => nodes);
  // Prefer the configured URL, because the node may have moved since the last entry.
  const isReady = (node: EntryNode) =>
    context.nodes.isReady((planned.find(({ id }) => id === node.id) ?? node).url);
  for (const listed of fleets) await requireOutage(listed, isReady, options);
}

/**
 * Whether an unfinished entry of an earlier command is too old for this command. Repeating a renewal within a day
 * does not make a second entry.
 */
function needsRenewal({ entry, draftedMs }: Candidate, { renew }: PublishOptions, nowMs: number): boolean {
  return validityLeft(entry, nowMs) <= RENEW_BELOW || (renew === true && nowMs - draftedMs > DAY_MS);
}

/** Whether the command changes a fleet of `last`. */
function asksForMore(
  { fleets, validDays, clock }: OperatorContext,
  last: FleetEntry,
  options: PublishOptions,
): boolean {
  const next = nextEntry(last, { namespace: last.namespace, fleets, validDays, nowMs: clock(), ...options });
  return !hasSameFleets(next, last);
}

/**
 * Gets new cosignatures for the log as it is. If this machine has the PINs of the entry-signing keys anyway, it
 * also renews an entry that is due.
 * @throws `missing` if nothing was published yet; `configuration` if the entry or the root has expired
 */
export async function refresh(context: OperatorContext): Promise<PublishResult> {
  const check = async () =>
    (await checkAndReport(context)) ??
    fail('missing', 'nothing was published yet: run "holdfast operator publish" first');
  const checked = await check();
  try {
    if (isRenewable(context, entryOf(checked))) return await publish(context);
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    // Refresh without the renewal: a new entry needs every node, and one that is down must not let the cosignatures
    // grow old.
    const { warnings, ...rest } = await distribute(context, await check(), false);
    return { ...rest, warnings: [`the entry was not renewed: ${error.message}`, ...warnings] };
  }
  return distribute(context, checked, false);
}

/** Publishes a restore, even if the entry before it lacks its majority of cosigners or was left unfinished. */
export async function publishRestore(
  context: OperatorContext,
  options: PublishOptions,
): Promise<PublishResult> {
  // Deliver the last entry first, because a new node signs an entry only if it has the one before.
  const { entry } = await refresh({ ...context, isRepairing: true });
  if (readCandidate(context.state)?.entry.digest === entry) context.state.dropCandidate();
  return publish(context, options);
}

/**
 * Whether a timer may renew the entry. A timer only extends the validity of what people published: changes to the
 * configuration wait for `publish`.
 */
function isRenewable(context: OperatorContext, last: FleetEntry): boolean {
  const { isReleaseUnattended, fleets, validDays, clock } = context;
  const nowMs = clock();
  if (!isReleaseUnattended || validityLeft(last, nowMs) > RENEW_BELOW) return false;
  return hasSameFleets(nextEntry(last, { namespace: last.namespace, fleets, validDays, nowMs }), last);
}

async function checkAndReport(context: OperatorContext): Promise<CheckedLog | undefined> {
  const { witness, roots, state, clock, report } = context;
  if (context.sharedLog) await adoptCountersigned(context);
  const checked = await checkLog(witness, roots.logs, state, clock);
  const size = checked?.checkpoint.size ?? 0;
  if (context.sharedLog) await adoptDelivered(context, size);
  report({
    step: 'look',
    message: `the log is in order: ${size} ${size === 1 ? 'entry' : 'entries'}, all of this operator`,
  });
  return checked;
}

const entryOf = ({ last }: CheckedLog): FleetEntry => parseSignedEntry(last.note).entry;

/** An entry is renewed when less than half of its validity is left. */
const RENEW_BELOW = 0.5;

/** Returns the unfinished entry, or drafts a new one. It returns undefined if the last one needs no change. */
function draft(
  context: OperatorContext,
  previous: CheckedLog | undefined,
  { renew, ...options }: PublishOptions,
): Candidate | undefined {
  const { state, fleets, validDays, clock, roots, report } = context;
  const last = previous && parseSignedEntry(previous.last.note);
  const unfinished = readCandidate(state);
  const { namespace } = roots.latest;
  const entryAt = (nowMs: number) =>
    nextEntry(last?.entry, { namespace, fleets, validDays, nowMs, ...options });
  // Continue with an entry that was admitted before its command was interrupted. There are two exceptions, in which
  // a new entry follows: it still waits for a majority of cosigners and the new one is a repair, or it has expired.
  if (
    unfinished !== undefined &&
    unfinished.entry.digest === last?.entry.digest &&
    last.entry.validUntil > clock()
  ) {
    const waits = cosignersNeeded(last.entry, context) > context.minCosigners;
    if (!(waits && isRepair(entryAt(clock()), last.entry))) return unfinished;
  }
  // Continue with a draft only if it is not due for renewal already.
  if (
    unfinished !== undefined &&
    entryAt(unfinished.draftedMs).digest === unfinished.entry.digest &&
    validityLeft(unfinished.entry, clock()) > RENEW_BELOW
  )
    return unfinished;
  const draftedMs = clock();
  const entry = entryAt(draftedMs);
  if (
    last !== undefined &&
    hasSameFleets(entry, last.entry) &&
    !renew &&
    validityLeft(last.entry, draftedMs) > RENEW_BELOW
  )
    return undefined;
  requireAdmissible(entry, last?.entry, roots.latest, draftedMs);
  report({
    step: 'draft',
    message: `drafted entry ${entry.sequence}: ${entry.fleets.length} ${entry.fleets.length === 1 ? 'fleet' : 'fleets'}`,
  });
  return addSignatures(
    state,
    { draftedMs, entry, signatures: [] },
    last === undefined ? [] : signedBefore(entry, last),
  );
}

/** Returns the signatures of absent nodes from the last entry. */
function signedBefore(entry: FleetEntry, { note }: SignedEntry): readonly NoteSignature[] {
  return entry.fleets.flatMap((fleet) =>
    fleet.nodes.flatMap((node) =>
      lastSignedBy(fleet, node) === undefined ? [] : linesOf(note, fleet, node),
    ),
  );
}

const validityLeft = ({ validFrom, validUntil }: FleetEntry, nowMs: number): number =>
  (validUntil - nowMs) / (validUntil - validFrom);

/** Checks the entry as the witness will, before anybody signs it. */
function requireAdmissible(entry: FleetEntry, last: FleetEntry | undefined, root: Root, nowMs: number): void {
  const violations = [
    checkDraft(entry, last, nowMs),
    ...signingFleets(entry).map((fleet) => checkSpreadUnder(root, fleet)),
    ...signingFleets(entry).map(checkAttested),
    ...entry.fleets.map((fleet) => (fleet.state === 'active' ? checkCustody(fleet, root) : undefined)),
  ];
  const first = violations.find((violation) => violation !== undefined);
  if (first !== undefined)
    fail('configuration', `the witness would not admit this entry: ${first.message}`, first.evidence);
}

function checkSpreadUnder({ spread }: Root, fleet: EntryFleet): ReturnType<typeof checkSpread> {
  const violation = checkSpread(fleet, spread);
  if (violation === undefined || checkSpread(fleet, 'regions') !== undefined) return violation;
  const allow = 'To allow that, sign a next root with "spread": "regions". The nodes stay as they are';
  return { ...violation, message: `${violation.message}. ${allow}` };
}

async function distribute(
  context: OperatorContext,
  checked: CheckedLog,
  admitted: boolean,
): Promise<PublishResult> {
  const { roots, clock } = context;
  const entry = entryOf(checked);
  const { sequence, digest, validUntil } = entry;
  requireNotEnded('root', roots.latest.expires, clock());
  requireNotEnded('entry', validUntil, clock());
  const { bundle, warnings } = await countersignAndBundle(context, checked);
  if (changeIdsIn(entry).length > 0)
    context.state.saveCheckpoint(sequence, parseProof(bundle.proof).checkpoint);
  return {
    sequence,
    entry: digest,
    bundle: bundle.digest,
    size: checked.checkpoint.size,
    admitted,
    validUntil: isoTime(validUntil),
    rootExpires: isoTime(roots.latest.expires),
    warnings: [...endingSoon(entry, roots.latest, clock()), ...warnings],
    ...(await deliver(context, bundle)),
  };
}

// The things that expire in a published fleet, and that the operator must renew.

type Renewed = 'entry' | 'root';

const warnMsOf = (what: Renewed): number => EXPIRIES[what].warnDays * DAY_MS;
const remedyOf = (what: Renewed): string => REMEDIES[EXPIRIES[what].problem];

const MEANWHILE = 'people can recover, but cannot register';
const dayOf = (ms: number): string => new Date(ms).toISOString().slice(0, 10);

/**
 * Refuses an expired entry or root.
 * @throws `configuration` naming the command that renews it
 */
function requireNotEnded(what: Renewed, endMs: number, nowMs: number): void {
  if (nowMs >= endMs)
    fail('configuration', `the ${what} ended on ${dayOf(endMs)}, so ${MEANWHILE}. ${remedyOf(what)}`);
}

/** Returns a warning for the entry and for the root, if they expire soon. */
function endingSoon({ validFrom, validUntil }: FleetEntry, { expires }: Root, nowMs: number): string[] {
  const warning = (what: Renewed, endMs: number, warnMs: number = warnMsOf(what)): string[] =>
    endMs - nowMs > warnMs
      ? []
      : [`the ${what} ends on ${dayOf(endMs)}, and then ${MEANWHILE}. ${remedyOf(what)}`];
  const entryWarnMs = Math.min(warnMsOf('entry'), (validUntil - validFrom) / 2);
  return [...warning('entry', validUntil, entryWarnMs), ...warning('root', expires)];
}
