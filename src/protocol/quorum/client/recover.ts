/**
 * Recovers the secret with one guess. The client saves the attempt before it sends it, so that it finishes an
 * interrupted guess instead of making another. It saves the confirmation too, so that the nodes always learn
 * of a success.
 *
 * The guess goes to one node (coordinator/attempt.ts), which has all members count and answer it
 * (member/attempt.ts). src/client/vault/low-level/run-machine.ts performs this machine's effects.
 */

import { equalBytes, type Id } from '../../base/bytes.ts';
import { fail } from '../../base/errors.ts';
import { requireRecord } from '../../base/record-lost.ts';
import { type Fleet, shareIndex } from '../../fleet/fleet.ts';
import type { Registration } from '../../registration/registration.ts';
import type { Message } from '../../statements/message.ts';
import { hash, keyId, matches, type Signed, signMessage } from '../../statements/signed.ts';
import { weakQuorum } from '../certificate.ts';
import { isExhausted, isGuessable, maxStep } from '../counters.ts';
import { type FreshReply, ifAnswered, send, verifiedStatements } from './calls.ts';
import {
  type CallResult,
  type Client,
  type ClientMachine,
  loadPending,
  type Opened,
  type OpenResult,
  type PendingAttempt,
  perform,
  switchCoordinator,
  updatePending,
} from './effects.ts';
import { credibleDelayMs, fetchGuessDelay } from './guess-delay.ts';
import { type MissingNodes, missingForLock } from './missing-nodes.ts';
import { explainRefusals, type Refusals } from './refusals.ts';
import { pushConfirmation } from './resend.ts';
import {
  credibleMax,
  type FromSnapshot,
  fetchProvenStatus,
  fetchStatus,
  nextNumber,
  nextWithin,
  type SlotStatus,
  type Status,
} from './status.ts';

/** Result of a guess. */
export type Recovered =
  /**
   * The passcode was right. `confirmed`: q nodes have refilled the guesses. If false, the confirmation is
   * saved, and the next call sends it again. `liars`: nodes whose answers were wrong.
   */
  | {
      readonly kind: 'opened';
      readonly opened: Opened;
      readonly registration: Registration;
      readonly liars: readonly Id[];
      readonly confirmed: boolean;
    }
  /**
   * The passcode was wrong. `sure` is false if fewer than t nodes answered correctly: the attempt is saved,
   * so try the same passcode again when more nodes are up. `waitMs`: time until the next guess is counted.
   */
  | {
      readonly kind: 'wrong';
      readonly sure: boolean;
      readonly guessesLeft: number;
      readonly waitMs: number;
      readonly liars: readonly Id[];
      readonly fromSnapshot?: FromSnapshot;
    }
  /** Too soon after the last wrong guess. This guess was not made. */
  | { readonly kind: 'waiting'; readonly waitMs: number; readonly guessesLeft: number }
  /** A lock certificate proves that the guesses are permanently used up. */
  | { readonly kind: 'locked' }
  /**
   * All guesses are used, but the last one may have been right: another device may be confirming it. This guess was
   * not made. `waitMs`: time until the nodes decide, or 0 if they should have decided already. `awaits`: set if
   * they cannot decide, because too many nodes do not answer or vote.
   */
  | { readonly kind: 'last-guess'; readonly waitMs: number; readonly awaits?: MissingNodes }
  | { readonly kind: 'nothing' }
  /** Too few nodes answered. The attempt is saved, and the same passcode continues it. */
  | ({ readonly kind: 'unfinished' } & Refusals);

const ROUNDS_MAX = 16;
/** How many attempt numbers one recovery may abandon when fewer than n-q+1 members refuse them. */
const FORCED_MAX = 2;

/** Options that make a recovery faster for the user. */
export interface Shortcuts {
  /** A status that was read while the person typed. */
  readonly prepared?: SlotStatus | undefined;
  /** A status that was read just now, for the first round. */
  readonly current?: SlotStatus | undefined;
  /** Leaves it to the caller to send the saved confirmation, unless this is the last guess. */
  readonly confirmLater?: boolean | undefined;
  /** Called with each status that is read, so that the caller need not ask for it again. */
  readonly onStatus?: (status: SlotStatus) => void;
}

/**
 * Makes one guess: reads the status, sends the blinded passcode, opens the secret, and confirms a success.
 */
export function* recover(
  client: Client,
  { prepared, current, confirmLater, onStatus }: Shortcuts = {},
): ClientMachine<Recovered> {
  const guessed = prepared && !prepared.lost ? yield* guessAtOnce(client, prepared, confirmLater) : undefined;
  if (guessed !== undefined) return guessed;
  let forced = 0;
  let unanswered = 0;
  let allRefusals: CallResult['refused'] = [];
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    const given = round === 0 ? current : undefined;
    const status = requireRecord(given ?? (yield* fetchProvenStatus(client)));
    if (given === undefined) onStatus?.(status);
    const { reports, registration, locked } = status;
    if (registration === undefined || registration.core.tombstone) return { kind: 'nothing' };
    if (locked) {
      yield* updatePending({ attempt: undefined });
      return { kind: 'locked' };
    }
    const pending =
      (yield* resumeAttempt(registration)) ?? (yield* beginAttempt(client, registration, reports));
    if (pending === 'used-up') return yield* unsettled(client, reports);
    const reply = yield* sendAttempt(registration, pending, reports);
    const answers = verifiedAnswers(client, registration, pending, reply);
    if (answers.length >= client.fleet.threshold) {
      const answered = { answers, votes: reply.votes ?? [] };
      return yield* finishAttempt(client, registration, pending, answered, reports, confirmLater);
    }

    // Too few answers. Only signed refusals count: a coordinator could claim one for every number.
    const { waits, refusals } = signedRefusals(client, registration, pending, reply);
    const waitMs = credibleDelayMs(client, waits);
    if (waitMs > 0)
      return { kind: 'waiting', waitMs, guessesLeft: guessesLeft(client.fleet, registration, reports, 0) };
    allRefusals = [...reply.refused, ...allRefusals];
    if (refusals.length === 0) {
      // Send the same guess through the next node, which costs nothing. (Attack: a hostile coordinator makes
      // the others refuse each time, for example with an invalid vote.)
      unanswered += 1;
      if (unanswered === client.fleet.nodes.length)
        return { kind: 'unfinished', ...explainRefusals(client, allRefusals) };
      yield* switchCoordinator();
      continue;
    }
    const blocking = weakQuorum(client.fleet);
    const { guesses } = registration.core.policy;
    if (refusals.filter((counters) => isExhausted(counters, guesses)).length >= blocking) {
      yield* updatePending({ attempt: undefined });
      return yield* unsettled(client, reports);
    }
    // The number is used up (by a split vote or another device), so take the next one. While nodes are down,
    // fewer refusals must suffice, or a split vote could never be overcome. But then one lying node could
    // spend all guesses, so do this only twice in one recovery. A recovery code or passkey has too many
    // attempt numbers for that (`isGuessable`).
    if (refusals.length < blocking && isGuessable(guesses)) {
      if (forced === FORCED_MAX) return { kind: 'unfinished', ...explainRefusals(client, allRefusals) };
      forced += 1;
    }
    yield* updatePending({ attempt: undefined });
  }
  return fail(
    'no-quorum',
    'other guesses took every attempt number that was tried: is another device recovering?',
  );
}

/**
 * Sends the guess with a status that was read earlier. That status may be outdated, so this returns undefined
 * unless at least t nodes answer. The attempt then stays saved, and the next round continues it with a new status.
 */
function* guessAtOnce(
  client: Client,
  { reports, registration, locked }: SlotStatus,
  confirmLater: boolean | undefined,
): ClientMachine<Recovered | undefined> {
  if (registration === undefined || registration.core.tombstone || locked) return undefined;
  const pending =
    (yield* resumeAttempt(registration)) ?? (yield* beginAttempt(client, registration, reports));
  if (pending === 'used-up') return undefined;
  const reply = yield* sendAttempt(registration, pending, reports);
  const answered = {
    answers: verifiedAnswers(client, registration, pending, reply),
    votes: reply.votes ?? [],
  };
  if (answered.answers.length < client.fleet.threshold) return undefined;
  return yield* finishAttempt(client, registration, pending, answered, reports, confirmLater);
}

function* unsettled(client: Client, reports: readonly Status[]): ClientMachine<Recovered> {
  const awaits = missingForLock(client.fleet, reports);
  return { kind: 'last-guess', waitMs: yield* fetchGuessDelay(client), ...(awaits && { awaits }) };
}

/** Returns the interrupted guess, if this is the same passcode and the same registration. */
function* resumeAttempt({ generation, digest }: Registration): ClientMachine<PendingAttempt | undefined> {
  const { attempt } = yield* loadPending();
  if (attempt === undefined || attempt.generation !== generation || attempt.digest !== digest)
    return undefined;
  const { element } = yield* perform('blind', { blind: attempt.blind });
  return equalBytes(element, attempt.element) ? attempt : undefined;
}

/** Chooses the next attempt number, blinds the passcode, and saves both. */
function* beginAttempt(
  { fleet }: Client,
  { generation, digest, core }: Registration,
  reports: readonly Status[],
): ClientMachine<PendingAttempt | 'used-up'> {
  const { guesses } = core.policy;
  const current = reports.filter((report) => matches(report, { generation, digest }));
  const tried = current.map((report) => report.tried);
  const attempt = isGuessable(guesses)
    ? nextNumber(tried, fleet)
    : nextWithin(maxStep(guesses), tried, fleet);
  const cleared = Math.max(0, ...current.map((report) => report.cleared));
  if (attempt > cleared + guesses) return 'used-up';
  const { blind, element } = yield* perform('blind', {});
  const pending = { generation, digest, attempt, element, blind };
  yield* updatePending({ attempt: pending });
  return pending;
}

/**
 * Sends an attempt with the statuses of members that have counted the previous number: with this proof, members
 * that are behind accept the new number (member/next-number.ts).
 */
function* sendAttempt(
  { slot, generation, digest }: Registration,
  { attempt, element }: PendingAttempt,
  reports: readonly Status[],
): ClientMachine<FreshReply> {
  const { request, nonce } = yield* perform('request', {
    operation: 'attempt',
    slot,
    generation,
    digest,
    attempt,
    body: hash(element),
  });
  const counted = (report: Status) => matches(report, { generation, digest }) && report.tried >= attempt - 1;
  const shown = attempt === 1 ? [] : reports.filter(counted).map((report) => report.as);
  return yield* send({ call: { op: 'attempt', request, element, shown }, nonce });
}

export interface NodeAnswer {
  readonly node: Id;
  readonly index: number;
  readonly evaluated: Uint8Array;
}

/**
 * Returns the answers that members signed for exactly this attempt and this request (docs/spec/protocol.md,
 * invariant 6).
 */
export function verifiedAnswers(
  client: Client,
  { slot, generation, digest }: Registration,
  { attempt, element }: Pick<PendingAttempt, 'attempt' | 'element'>,
  { said, nonce }: FreshReply,
): NodeAnswer[] {
  const expected = { slot, generation, digest, attempt, element: hash(element), nonce };
  return verifiedStatements(client, 'node/answer', said, expected).map(({ signer, evaluated }) => ({
    node: signer,
    index: shareIndex(client.fleet, signer),
    evaluated,
  }));
}

/**
 * Returns the members' signed refusals of this attempt: `waits` if it is too soon, `refusals` if its number is
 * used.
 */
function signedRefusals(
  client: Client,
  { slot, generation, digest }: Registration,
  { attempt, element }: PendingAttempt,
  { refused, nonce }: FreshReply,
): { readonly waits: Message<'node/wait'>[]; readonly refusals: Message<'node/refusal'>[] } {
  const statements = refused.flatMap(({ node, refusal: { statement } }) =>
    statement ? [{ node, signed: statement }] : [],
  );
  const expected = { slot, generation, digest, attempt, nonce };
  return {
    waits: verifiedStatements(client, 'node/wait', statements, expected),
    refusals: verifiedStatements(client, 'node/refusal', statements, { ...expected, element: hash(element) }),
  };
}

interface Answered {
  readonly answers: readonly NodeAnswer[];
  readonly votes: readonly Signed[];
}

/** How often to ask for more answers, if fewer than t of the first ones are right. */
const RETRIES_MAX = 2;

/**
 * Opens the secret with the answers. Each answer carries a proof. If fewer than t are right, the client sends
 * the same guess again through other nodes, which costs nothing. (Attack: lying nodes, one of which
 * coordinates, leave out honest answers.)
 */
function* openWithRetries(
  client: Client,
  registration: Registration,
  pending: PendingAttempt,
  first: Answered,
  reports: readonly Status[],
): ClientMachine<OpenResult & Answered> {
  let { answers, votes } = first;
  let opening = yield* perform('open', { registration, blind: pending.blind, answers });
  for (let retry = 0; retry < RETRIES_MAX; retry += 1) {
    if (opening.opened !== undefined || opening.sure) break;
    yield* switchCoordinator();
    const reply = yield* ifAnswered(sendAttempt(registration, pending, reports));
    if (reply === undefined) continue;
    const answeredBy = new Set(answers.map(({ node }) => node));
    const more = verifiedAnswers(client, registration, pending, reply).filter(
      ({ node }) => !answeredBy.has(node),
    );
    if (more.length === 0) continue;
    answers = [...answers, ...more];
    votes = reply.votes ?? votes;
    opening = yield* perform('open', { registration, blind: pending.blind, answers });
  }
  return { ...opening, answers, votes };
}

/** Opens the secret. Reports a wrong passcode, or saves and sends the confirmation of a right one. */
function* finishAttempt(
  client: Client,
  registration: Registration,
  pending: PendingAttempt,
  answered: Answered,
  before: readonly Status[],
  confirmLater = false,
): ClientMachine<Recovered> {
  const { slot, generation, digest } = registration;
  const opening = yield* openWithRetries(client, registration, pending, answered, before);
  const { opened, sure, answers, votes } = opening;
  const liars = answers.filter(({ index }) => opening.liars.includes(index)).map(({ node }) => node);
  if (opened === undefined) {
    if (sure) yield* updatePending({ attempt: undefined });
    // A member may be unreachable now, or have another active registration. Then its earlier status counts:
    // without it, the client would miss the last success, and tell the person that no guess is left.
    const status = yield* ifAnswered(fetchStatus(client));
    const after = status?.reports.filter((report) => report.generation === generation) ?? [];
    const latest = new Map([...before, ...after].map((report) => [report.signer, report]));
    const left = guessesLeft(client.fleet, registration, [...latest.values()], pending.attempt);
    return { kind: 'wrong', sure, guessesLeft: left, waitMs: yield* fetchGuessDelay(client), liars };
  }
  const signer = keyId(registration.core.unlockKey);
  const confirm = signMessage(
    'unlock/confirm',
    { fleet: client.fleet.id, signer, slot, generation, digest, attempt: pending.attempt },
    opened.sign,
  );
  yield* updatePending({ attempt: undefined, confirmation: { confirm, votes } });
  // Confirm the last guess at once: nodes lock the passcode if it is not confirmed within minutes.
  const mayWait = confirmLater && guessesLeft(client.fleet, registration, before, pending.attempt) > 0;
  const confirmed = !mayWait && ((yield* ifAnswered(pushConfirmation(client))) ?? false);
  return { kind: 'opened', opened, registration, liars, confirmed };
}

/** Returns how many guesses are certainly left, ignoring counters that lying nodes may have invented. */
export function guessesLeft(
  fleet: Fleet,
  { generation, core }: Registration,
  reports: readonly Status[],
  attempt: number,
): number {
  const current = reports.filter((report) => report.generation === generation);
  const credible = (counter: 'tried' | 'cleared') =>
    credibleMax(
      current.map((report) => report[counter]),
      fleet,
    );
  const tried = Math.max(attempt, credible('tried'));
  return Math.max(0, credible('cleared') + core.policy.guesses - tried);
}
