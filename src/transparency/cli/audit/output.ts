/**
 * Prints an audit's report as text or JSON, and sets the exit code. The auditing commands have their own exit
 * codes.
 */

import { styleText } from 'node:util';
import { plainLine, print, printJson, printStyled } from '#platform/output';
import type { Colour } from '#platform/table';
import { NONE_COMPARED } from '../../audit/cosigners.ts';
import { meaningOf } from '../../audit/explanations.ts';
import { type Failure, hasSoftwareTokens, worstOf } from '../../audit/failures.ts';
import { type Finding, OUTCOMES, type Outcome, type Report, type Result } from '../../audit/report.ts';

const EXITS: Readonly<Record<Outcome, number>> = { good: 0, bad: 1, unknown: 2, stale: 3 };

export const AUDIT_EXIT_CODES = `Exit codes of this command:
  0  good: every check passed
  1  bad: a check failed
  2  could not tell: something did not answer or was not given (or wrong usage)
  3  stale: it was valid once, but is too old to rely on`;

const ONLY_SOFTWARE =
  'BAD: this check demands security hardware, and the keys are in software. No other check found a fault.';

const RESULT_STYLES: Readonly<Record<Result, { readonly word: string; readonly colour: Colour }>> = {
  good: { word: 'good', colour: 'green' },
  noted: { word: 'note', colour: 'yellow' },
  stale: { word: 'STALE', colour: 'yellow' },
  unknown: { word: 'UNKNOWN', colour: 'yellow' },
  bad: { word: 'BAD', colour: 'red' },
};

interface OutputOptions {
  readonly json?: true | undefined;
  readonly explain?: true | undefined;
  /** If set, a failed check is described in plain words, and its own message is shown only with `explain`. */
  readonly failureOf?: (finding: Finding) => Failure | undefined;
}

/** @param more fields that only the JSON form has */
export function showReport(
  report: Report,
  { json, explain, failureOf }: OutputOptions,
  more: object = {},
): void {
  const exitCode = EXITS[report.outcome];
  process.exitCode = exitCode;
  if (json) {
    // The JSON calls the message `words` (docs/spec/formats.md).
    const findings = report.findings.map((finding) => ({
      name: finding.name,
      result: finding.result,
      words: finding.message,
      evidence: finding.evidence,
      ...meaningOf(finding.name),
      ...failureOf?.(finding),
    }));
    return printJson({ ...report, exitCode, findings, ...more });
  }
  const nameWidth = Math.max(...report.findings.map(({ name }) => name.length));
  for (const finding of report.findings) {
    const { problem = finding.message } = failureOf?.(finding) ?? {};
    const hasDetails = problem !== finding.message;
    printStyled(lineOf(finding, nameWidth, hasDetails ? problem : detailsOf(finding)));
    if (explain && hasDetails) print(`         ${wrapLine(`Details: ${detailsOf(finding)}`)}`);
    const meaning = explain && meaningOf(finding.name);
    if (meaning) print(`         Means: ${meaning.means}\n         Does not prove: ${meaning.provesNot}\n`);
  }
  const worst = worstOf(report.findings, report.outcome);
  print(`\n${worst && hasSoftwareTokens(worst) ? ONLY_SOFTWARE : OUTCOMES[report.outcome]}`);
  const uncompared = report.findings.find(({ name }) => name === NONE_COMPARED);
  if (uncompared !== undefined) print(uncompared.message);
  const next = worst && failureOf?.(worst)?.next;
  if (next !== undefined) print(`What to do: ${next}${explain ? '' : ' --explain shows details.'}`);
  print('\nThis does not prove:');
  for (const what of report.doesNotProve) print(`  - ${what}`);
}

function detailsOf(finding: Finding): string {
  const { result, evidence } = finding;
  const message = finding.message;
  const facts = Object.entries(evidence).map(([key, value]) => `${key}: ${value}`);
  // Digests help to investigate a failure. With a good result they are noise.
  return result === 'good' || facts.length === 0 ? message : `${message} (${facts.join(', ')})`;
}

function lineOf({ name, result }: Finding, nameWidth: number, text: string): string {
  const { word, colour } = RESULT_STYLES[result];
  return `${styleText(colour, word.padEnd(MARGIN - 1), { stream: process.stdout })} ${wrapLine(`${name.padEnd(nameWidth)}  ${text}`)}`;
}

/** The columns that the result of a check takes, with the space after it. */
const MARGIN = 9;

/** Estimates the width of a string in a terminal. Any character beyond ASCII may take two columns. */
const widthOf = (text: string): number => text.replace(/\P{ASCII}/gu, '..').length;

/**
 * Escapes a line. For a terminal it also wraps and indents it, which keeps untrusted text away from the left
 * edge, where results appear. (Attack: a name is so long that the line wraps right before "GOOD: ...".)
 */
export function wrapLine(text: string): string {
  const line = plainLine(text);
  const columns = (process.stdout.columns ?? 0) - MARGIN;
  if (columns <= 0) return line;
  const rows: string[] = [];
  for (const piece of line
    .split(/(?<= )/)
    .flatMap((word) => (widthOf(word) > columns ? [...word] : [word]))) {
    const last = rows.pop() ?? '';
    rows.push(...(widthOf(last + piece) > columns ? [last, piece] : [last + piece]));
  }
  return rows.join(`\n${' '.repeat(MARGIN)}`);
}
