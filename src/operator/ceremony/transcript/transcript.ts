/**
 * The transcript of a ceremony: one line of JSON for each step. Each line names the hash of the previous one,
 * so nobody can change, remove or add a line without changing all later ones.
 *
 *   line = {"sequence","previous","time","step","role","who"?,"found","facts"}
 *              in UTF-8 without white space, ended by a line feed
 *   previous = SHA-256( the line before, without its line feed ); zeros in the first
 *
 * The step of the first line is `begin`, with the format, the plan, its digest and its parameters.
 * `exception` records what was not as planned, and who takes responsibility for it. `signature` covers all
 * lines before it (signature.ts). `correction` changes the settings of tokens (correction.ts). After `end` only
 * signatures follow.
 */

import { appendFileSync, copyFileSync, existsSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { writeAtomically } from '#platform/system';
import { type Clock, fail, type Id, isId, NO_ID, toBase64url, utf8 } from '#protocol/base';
import { fingerprintWords } from '#protocol/fingerprints';
import { isShallow } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { hash } from '#protocol/statements';
import type { Signer } from '../../signer.ts';
import type { Person, Role } from '../participants.ts';
import type { Fact, Facts, SpokenDigest } from '../plan.ts';
import { bytesToSign } from './signature.ts';

/** Appears in the facts of the first line. Transcripts of another format are refused. */
export const TRANSCRIPT_TYPE = 'holdfast/transcript/v1';
export const BEGIN = 'begin';
export const END = 'end';
export const EXCEPTION = 'exception';
export const CORRECTION = 'correction';
export const SIGNATURE = 'signature';

const fact: v.Schema<Fact> = v.lazy(() =>
  v.union([v.string(), v.number(), v.boolean(), v.array(fact), facts]),
);
export const facts: v.Schema<Facts> = v.dictionary(v.string(), fact);

const line = v.strictObject({
  sequence: v.int(1),
  previous: v.custom<Id>((value) => typeof value === 'string' && isId(value)),
  time: v.pipe(
    v.string(),
    v.check((time) => new Date(time).toJSON() === time, 'Invalid ISO datetime'),
  ),
  step: v.nonEmptyText(),
  role: v.picklist(['operator', 'observer', 'custodian']),
  /** The people who confirmed the step. */
  who: v.optional(v.list(v.nonEmptyText(), 1)),
  /** Whether the step's result already existed, because a run was interrupted before it recorded the step. */
  found: v.boolean(),
  facts,
});

export type Line = v.Output<typeof line>;

const digestOf = (text: string): Id => hash(utf8(text));

/**
 * Parses a transcript and checks the chain.
 * @returns the lines, and `head`, the digest of the last line. Somebody who wrote it down can detect a
 *   transcript that was rewritten from the start.
 * @throws `malformed` naming the line, or if the transcript has another format
 */
export function parseTranscript(text: string): { lines: Line[]; head: Id } {
  const texts = text.split('\n');
  if (texts.pop() !== '')
    fail('malformed', 'the transcript does not end with a line feed: its last line is truncated', {
      line: texts.length + 1,
    });
  let head: Id = NO_ID;
  const lines: Line[] = [];
  for (const [i, one] of texts.entries()) {
    const parsed = parseLine(one, i + 1);
    if (parsed.sequence !== i + 1 || parsed.previous !== head)
      fail('malformed', ...explainBreak(texts, i, parsed));
    head = digestOf(one);
    lines.push(parsed);
  }
  return { lines, head };
}

/** Checks the format of the first line, whose shape may differ in other formats. */
function requireFormat(value: unknown): void {
  const { step, facts: lineFacts } = (value ?? {}) as {
    readonly step?: unknown;
    readonly facts?: { readonly format?: unknown };
  };
  const format = lineFacts?.format ?? 'none';
  if (format === TRANSCRIPT_TYPE || (format === 'none' && step !== BEGIN)) return;
  fail(
    'malformed',
    'the transcript is of a format that this release does not know: read it with the release that wrote it',
    {
      expected: TRANSCRIPT_TYPE,
      got: typeof format === 'string' ? format : typeof format,
    },
  );
}

/** Explains why the line at index `at` breaks the hash chain. */
function explainBreak(
  texts: readonly string[],
  at: number,
  { sequence, previous }: Line,
): [string, Record<string, number>] {
  const expected = at + 1;
  const elsewhere = texts.findIndex((text) => sequenceIn(text) === expected);
  if (sequence > expected && elsewhere > at)
    return [
      `the transcript is not a chain: lines were exchanged: line ${expected} stands in another place`,
      { line: expected, elsewhere: elsewhere + 1 },
    ];
  if (sequence > expected)
    return [
      `the transcript is not a chain: before line ${expected} something was removed`,
      { line: expected, missing: sequence - expected },
    ];
  const next = texts[at + 1];
  if (
    sequence < expected &&
    next !== undefined &&
    at > 0 &&
    memberOf(next, 'previous') === digestOf(texts[at - 1] ?? '')
  )
    return [`the transcript is not a chain: line ${expected} was put in`, { line: expected, sequence }];
  if (sequence < expected)
    return [
      'the transcript is not a chain: a line was put in, or is in another place',
      { line: expected, sequence },
    ];
  if (at === 0) return ['the transcript is not a chain: its first line names one before it', { line: 1 }];
  const after = texts.findIndex((text) => digestOf(text) === previous);
  if (after >= 0)
    return ['the transcript is not a chain: lines were exchanged', { line: expected, after: after + 1 }];
  return explainDigest(texts, at);
}

/** Finds out which of two lines was changed, from the `previous` hash in the line after them. */
function explainDigest(texts: readonly string[], at: number): [string, Record<string, number>] {
  const line = at + 1;
  const [before = '', here = '', next] = texts.slice(at - 1, at + 2);
  const nextPrevious = next === undefined ? undefined : memberOf(next, 'previous');
  if (nextPrevious === undefined)
    return [
      `the transcript is not a chain: line ${at} was changed, or line ${line} is of another transcript`,
      { line: at },
    ];
  if (nextPrevious === digestOf(before))
    return [`the transcript is not a chain: line ${line} was put in: it is of another transcript`, { line }];
  if (nextPrevious === digestOf(here))
    return [
      `the transcript is not a chain: line ${at} was changed, or put in place of another`,
      { line: at },
    ];
  return [
    `the transcript is not a chain: line ${line} is of another transcript, or was changed with what it names before it`,
    { line },
  ];
}

const sequenceIn = (text: string): unknown => memberOf(text, 'sequence');

function memberOf(text: string, member: 'sequence' | 'previous'): unknown {
  try {
    return (JSON.parse(text) as Partial<Record<typeof member, unknown>> | null)?.[member];
  } catch {
    return undefined;
  }
}

const DEPTH_MAX = 32;

function parseLine(text: string, number: number): Line {
  const value = v.parseJson(text, 'a line of the transcript', { line: number });
  if (number === 1) requireFormat(value);
  // Limit the depth, because deeper values would overflow the stack of functions that walk through them.
  if (!isShallow(value, DEPTH_MAX))
    return fail('malformed', `a line of the transcript is more than ${DEPTH_MAX} levels deep`, {
      line: number,
    });
  const parsed = v.examine(line, value);
  if (!parsed.success)
    return fail('malformed', `a line of the transcript: ${v.describeIssue(parsed.issues[0])}`, {
      line: number,
    });
  // Accept only the canonical encoding, because the digest of a line must cover its meaning.
  return JSON.stringify(value) === text
    ? parsed.output
    : fail('malformed', 'a line of the transcript is not in canonical form', { line: number });
}

/** Leaves out a last line whose writing was interrupted. */
export const completeLines = (text: string): string => text.slice(0, text.lastIndexOf('\n') + 1);

export interface LineInput {
  readonly step: string;
  readonly role: Role;
  readonly who?: readonly string[];
  readonly found?: boolean;
  readonly facts: Facts;
}

/** A transcript that is being written to its file. */
export class Transcript {
  readonly #file: string;
  readonly #clock: Clock;
  readonly #lines: Line[];
  #head: Id;

  /**
   * Creates the file, or continues it. Removes an unfinished line at the end.
   * @throws `malformed` if the existing lines do not form a hash chain
   */
  constructor(file: string, clock: Clock) {
    this.#file = file;
    this.#clock = clock;
    const existing = existsSync(file) ? readFileSync(file, 'utf8') : '';
    const complete = completeLines(existing);
    if (complete !== existing) truncateSync(file, Buffer.byteLength(complete));
    const { lines, head } = parseTranscript(complete);
    this.#lines = lines;
    this.#head = head;
  }

  get lines(): readonly Line[] {
    return this.#lines;
  }

  get head(): Id {
    return this.#head;
  }

  /** Writes a line. It is on disk when this returns. */
  append({ step, role, who, found = false, facts: lineFacts }: LineInput, time = this.#now()): void {
    const next: Line = {
      sequence: this.#lines.length + 1,
      previous: this.#head,
      time,
      step,
      role,
      ...(who !== undefined && who.length > 0 && { who: [...who] }),
      found,
      facts: lineFacts,
    };
    const text = JSON.stringify(next);
    appendFileSync(this.#file, `${text}\n`, { mode: 0o600, flush: true });
    this.#lines.push(next);
    this.#head = digestOf(text);
  }

  /** Signs everything so far, and adds the signature as the next line. */
  async appendSignature({ role, name }: Person, signer: Signer): Promise<void> {
    const signing = { sequence: this.#lines.length + 1, previous: this.#head, time: this.#now(), role, name };
    const signature = toBase64url(await signer.sign(bytesToSign(signing)));
    this.append({ step: SIGNATURE, role, who: [name], facts: { key: signer.key, signature } }, signing.time);
  }

  /** Adds all lines that `write` appends, or none of them. */
  async appendTogether(write: (draft: Transcript) => Promise<void>): Promise<void> {
    const draftFile = `${this.#file}.draft`;
    copyFileSync(this.#file, draftFile);
    using cleanup = new DisposableStack();
    cleanup.defer(() => rmSync(draftFile));
    const draft = new Transcript(draftFile, this.#clock);
    await write(draft);
    writeAtomically(this.#file, readFileSync(draftFile));
    this.#lines.push(...draft.lines.slice(this.#lines.length));
    this.#head = draft.head;
  }

  #now(): string {
    return new Date(this.#clock()).toISOString();
  }
}

/** Formats a digest for people to read aloud or write down: 24 words in four numbered rows. */
export function wordRows(digest: Id): string[] {
  const words = fingerprintWords(digest);
  return [0, 6, 12, 18].map(
    (from) => `${`${from + 1}`.padStart(2)}  ${words.slice(from, from + 6).join(' ')}`,
  );
}

/** Formats a digest that the operator reads aloud. */
export function describeSpoken({ what, digest: digestOf }: SpokenDigest, recorded: Facts): string {
  const digest = digestOf(recorded);
  return [`Read aloud: ${what}`, digest, ...wordRows(digest)].join('\n  ');
}
