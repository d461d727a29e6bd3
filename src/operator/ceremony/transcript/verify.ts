/**
 * Verifies a finished ceremony from its transcript alone. It makes the plan again from the parameters, and
 * checks the chain, the order of the steps, every condition (or an exception for it), all confirmations and
 * all signatures. Then it derives the results, such as a fleet entry or a root. It cannot detect a transcript
 * that was rewritten with other people's keys. For that, compare the keys with what you know about these
 * people, or the head's digest with what they wrote down.
 */

import { fail, fromBase64url, type Id } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { isSignedBy } from '../../signer.ts';
import { lintPlan } from '../lint.ts';
import { allParticipants, type Person, type Role, signersOf, withRole } from '../participants.ts';
import { type Facts, type Plan, planDigest, type Step } from '../plan.ts';
import type { Outcome } from '../plans/kind.ts';
import { kindOf } from '../plans/kinds.ts';
import { checkStep } from '../run/execute.ts';
import { describeAttendance } from './attendance.ts';
import { checkCorrection, describeChange } from './correction.ts';
import { currentWording, planAsRecorded } from './legacy-plans.ts';
import { bytesToSign } from './signature.ts';
import { correctionIn, repeatedSteps, withCorrection } from './state.ts';
import { BEGIN, CORRECTION, END, EXCEPTION, type Line, parseTranscript, SIGNATURE } from './transcript.ts';

export interface RecordedException {
  readonly line: number;
  readonly by: Person;
  /** What the exception is about, usually a step. */
  readonly about: string;
  readonly text: string;
  /** The condition that did not hold, if there was one. */
  readonly must?: string;
}

export interface RecordedCorrection {
  readonly line: number;
  /** A description of each changed setting. */
  readonly changes: readonly string[];
}

export interface VerifiedTranscript
  extends Pick<Outcome, 'succession' | 'successions' | 'custody' | 'proposedSpare'> {
  readonly plan: string;
  /**
   * Whether this version's plan has the same wording as the recorded one. If so, its script shows what people
   * confirmed.
   */
  readonly sameWords: boolean;
  readonly lines: number;
  /** Digest of the last line. */
  readonly head: Id;
  /** Milliseconds since 1970, according to the transcript. */
  readonly begunMs: number;
  readonly endedMs: number;
  /**
   * Steps whose result already existed: they were interrupted before they were recorded, or somebody else did them
   * before the ceremony.
   */
  readonly found: readonly string[];
  readonly exceptions: readonly RecordedException[];
  readonly corrections: readonly RecordedCorrection[];
  /** The signers, with their keys from the transcript. Empty for a development plan. */
  readonly signers: readonly (Person & { readonly key: string; readonly signatures: number })[];
  /** Who took part and how, in sentences. Empty if everybody was in one room, each with one role. */
  readonly attendance: readonly string[];
  /** The files derived from what was read back, by name. */
  readonly files: Readonly<Record<string, string>>;
  /** The fleet entry, if the ceremony makes one. */
  readonly entry?: FleetEntry;
}

/**
 * Verifies a transcript against its plan, and derives the ceremony's results.
 * @param published files in use, by name, to compare with the derived ones
 * @throws `malformed` naming the line; `not-signed` naming line and signer; `alarm` if what was read back does not
 * fulfil the plan, or differs from what is published
 */
export function verifyTranscript(
  text: string,
  published: Readonly<Record<string, string>> = {},
): VerifiedTranscript {
  const { lines, head } = parseTranscript(text);
  const [first, ...rest] = lines;
  const end = rest.findIndex(({ step }) => step === END);
  const last = rest[end];
  if (first?.step !== BEGIN)
    return fail(
      'malformed',
      'the transcript has no beginning: it is empty, or its first lines were removed',
      { lines: lines.length },
    );
  if (last === undefined)
    return fail(
      'malformed',
      `the transcript has no end: it is truncated after line ${lines.length}, or the ceremony was not finished`,
      {
        lines: lines.length,
      },
    );
  const plan = planOf(first, rest);
  const sameWords = planDigest(plan) === first.facts['digest'];
  const verifier = new TranscriptVerifier(plan, sameWords);
  for (const line of rest) verifier.verifyLine(line);
  const recorded = verifier.finish();
  const { derive, attended } = kindOf(plan.name);
  const outcome = derive(verifier.plan.parameters, recorded);
  compareOutcome(outcome, published);
  return {
    plan: plan.name,
    sameWords,
    lines: lines.length,
    head,
    begunMs: Date.parse(first.time),
    endedMs: Date.parse(last.time),
    found: rest.filter((line) => line.found).map(({ step }) => step),
    exceptions: verifier.exceptions,
    corrections: verifier.corrections,
    signers: verifier.signers(),
    attendance: attended ? describeAttendance(attended.parse(verifier.plan.parameters), recorded) : [],
    ...outcome,
  };
}

/**
 * Verifies an unfinished transcript up to the signatures under its last correction. The settings in that correction
 * decide which module gets the PINs, so they must be verified before the ceremony continues.
 * @throws as `verifyTranscript`
 */
export function verifyCorrections([first, ...rest]: readonly Line[]): void {
  const last = rest.findLastIndex(({ step }) => step === CORRECTION);
  if (first === undefined || last < 0) return;
  const verifier = new TranscriptVerifier(planOf(first, rest), false);
  for (const line of rest.slice(0, last + 1 + verifier.signers().length)) verifier.verifyLine(line);
  verifier.finish('the correction');
}

function planOf({ facts }: Line, rest: readonly Line[]): Plan<never> {
  const current = kindOf(facts['plan']).plan(facts['parameters']);
  const plan = planDigest(current) === facts['digest'] ? current : planAsRecorded(current, rest);
  const [problem] = lintPlan(plan);
  if (problem !== undefined)
    return fail('malformed', `the plan of the transcript is not sound: ${problem}`, { line: 1 });
  return plan;
}

/** Checks the lines after the first one, in order. */
class TranscriptVerifier {
  readonly exceptions: RecordedException[] = [];
  readonly corrections: RecordedCorrection[] = [];
  #plan: Plan<never>;
  /**
   * The exceptions that still apply. One that was recorded for a replaced token does not apply to its replacement.
   */
  #excuses: RecordedException[] = [];
  readonly #sameWords: boolean;
  #recorded = new Map<string, Facts>();
  readonly #signers: (Person & { readonly key: string })[];
  readonly #signed = new Map<string, number>();
  /** The people who must sign before any other line may follow. */
  #pendingSigners = new Set<string>();
  #ended = false;

  constructor(plan: Plan<never>, sameWords: boolean) {
    this.#plan = plan;
    this.#sameWords = sameWords;
    this.#signers = plan.participants === undefined ? [] : signersOf(plan.participants);
  }

  get plan(): Plan<never> {
    return this.#plan;
  }

  verifyLine(line: Line): void {
    if (line.step === SIGNATURE) return this.#checkSignature(line);
    if (this.#ended)
      fail('malformed', 'after the end of a ceremony there are only signatures', { line: line.sequence });
    if (line.step === EXCEPTION) return this.#checkException(line);
    if (line.step === CORRECTION) return this.#checkCorrection(line);
    const [missing] = this.#pendingSigners;
    if (missing !== undefined)
      fail('not-signed', `${missing} did not sign before this line`, { line: line.sequence });
    if (line.step === END) this.#checkEnd(line);
    else this.#checkStep(line);
  }

  finish(what = 'the end of the ceremony'): ReadonlyMap<string, Facts> {
    const [missing] = this.#pendingSigners;
    if (missing !== undefined) fail('not-signed', `${missing} did not sign ${what}`);
    return this.#recorded;
  }

  signers(): VerifiedTranscript['signers'] {
    return this.#signers.map((signer) => ({ ...signer, signatures: this.#signed.get(signer.name) ?? 0 }));
  }

  #checkStep(line: Line): void {
    const { step: id, sequence, role, facts } = line;
    const step: Step<never> | undefined = this.#plan.steps.find((step) => step.id === id);
    if (step === undefined || this.#recorded.has(id) || step.role !== role)
      return fail(
        'malformed',
        'a line of the transcript names a step that the plan does not have, or that was done before',
        {
          line: sequence,
          step: id,
        },
      );
    const missing = step.dependsOn.find((prerequisite) => !this.#recorded.has(prerequisite));
    if (missing !== undefined)
      fail('malformed', 'a step was done before a step that it depends on', { line: sequence, missing });
    this.#checkConfirmations(step, line);
    const excused = this.#excuses.filter(({ about, must }) => about === id && must !== undefined);
    checkStep(step, facts, this.#recorded, new Set(excused.map(({ must }) => currentWording(String(must)))));
    this.#recorded.set(id, facts);
    if (step.sign) this.#expectSignatures();
  }

  /** Checks that everybody who had to confirm or compare did, and that nobody else is named. */
  #checkConfirmations({ id, confirm = [], readAloud = [] }: Step<never>, { sequence, who = [] }: Line): void {
    const roles: Role[] = [
      ...confirm.map(({ by }) => by),
      ...(readAloud.length > 0 ? (['observer'] as const) : []),
    ];
    const { participants } = this.#plan;
    const expected =
      participants === undefined
        ? []
        : roles.flatMap((role) => withRole(participants, role)).map(({ name }) => name);
    const absent = expected.find((name) => !who.includes(name));
    if (absent !== undefined)
      fail('malformed', `${absent} did not confirm a step`, { line: sequence, step: id });
    // If the plan's wording differs, allow any participant: another version of the plan may have required
    // more confirmations.
    const allowed =
      this.#sameWords || participants === undefined
        ? expected
        : allParticipants(participants).map(({ name }) => name);
    const unexpected = who.find((name) => !allowed.includes(name));
    if (unexpected !== undefined)
      fail('malformed', `${unexpected} confirmed a step that the plan did not ask them to confirm`, {
        line: sequence,
        step: id,
      });
  }

  #checkException({ sequence, role, who = [], facts }: Line): void {
    const { about, text, must } = facts;
    const [name = ''] = who;
    const { participants } = this.#plan;
    const recorded =
      participants !== undefined && withRole(participants, role).some((person) => person.name === name);
    if (!recorded || typeof about !== 'string' || typeof text !== 'string' || text.trim() === '')
      return fail('malformed', 'an exception lacks its reason, or names no responsible person in the room', {
        line: sequence,
      });
    const exception = {
      line: sequence,
      by: { role, name },
      about,
      text,
      ...(typeof must === 'string' && { must }),
    };
    this.exceptions.push(exception);
    this.#excuses.push(exception);
  }

  #checkCorrection(line: Line): void {
    const { sequence, who = [] } = line;
    const observers = this.#signers.filter(({ role }) => role === 'observer');
    if (observers.length === 0 || observers.some(({ name }) => !who.includes(name)))
      fail('malformed', 'not every observer confirmed a correction', { line: sequence });
    const correction = correctionIn(line);
    const corrected = kindOf(this.#plan.name).plan(correction.parameters);
    const changes = checkCorrection(this.#plan, corrected, this.#recorded, correction);
    this.corrections.push({ line: sequence, changes: changes.map(describeChange) });
    this.#plan = corrected;
    this.#recorded = withCorrection(this.#recorded, correction);
    this.#excuses = this.#excuses.filter(({ about }) => !repeatedSteps(correction.replaced).includes(about));
    this.#expectSignatures();
  }

  #checkSignature({ sequence, previous, time, role, who = [], found, facts }: Line): void {
    const [name = ''] = who;
    const signer = this.#signers.find(
      (signer) => signer.role === role && signer.name === name && signer.key === facts['key'],
    );
    if (signer === undefined || found || who.length !== 1)
      return fail(
        'not-signed',
        'a signature is from someone who is not a signer of this ceremony, or was made with the wrong key',
        {
          line: sequence,
          name,
        },
      );
    const bytes = bytesToSign({ sequence, previous, time, role, name });
    if (!isSignedBy(signer.key, bytes, fromBase64url(String(facts['signature']))))
      fail('not-signed', `the signature of ${name} does not verify`, { line: sequence });
    this.#signed.set(name, (this.#signed.get(name) ?? 0) + 1);
    this.#pendingSigners.delete(name);
  }

  #checkEnd({ sequence, facts }: Line): void {
    const left = this.#plan.steps.find(({ id }) => !this.#recorded.has(id));
    if (left !== undefined)
      fail('malformed', 'a step of the plan is not in the transcript', { step: left.id });
    if (facts['steps'] !== this.#plan.steps.length)
      fail('malformed', 'the last line counts a different number of steps than the plan has', {
        line: sequence,
      });
    this.#ended = true;
    this.#expectSignatures();
  }

  #expectSignatures(): void {
    this.#pendingSigners = new Set(this.#signers.map(({ name }) => name));
  }
}

/** Compares published files with the derived ones. @throws `alarm` naming the first member that differs */
function compareOutcome({ files }: Outcome, published: Readonly<Record<string, string>>): void {
  for (const [file, text] of Object.entries(published)) {
    const derived = files[file];
    if (derived === undefined) fail('alarm', `the transcript produces no file called ${file}`);
    if (derived.trimEnd() === text.trimEnd()) continue;
    const [where, follows, actual] = firstDifference(parse(derived), parse(text));
    fail('alarm', `${file} does not match the transcript: ${where}`, { follows, published: actual });
  }
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null;
const preview = (value: unknown): string =>
  value === undefined ? 'nothing' : JSON.stringify(value).slice(0, 120);

function firstDifference(a: unknown, b: unknown, path = ''): [where: string, a: string, b: string] {
  if (isObject(a) && isObject(b)) {
    for (const name of new Set([...Object.keys(a), ...Object.keys(b)])) {
      if (JSON.stringify(a[name]) !== JSON.stringify(b[name]))
        return firstDifference(a[name], b[name], path === '' ? name : `${path}.${name}`);
    }
  }
  return [path || 'the text', preview(a), preview(b)];
}
