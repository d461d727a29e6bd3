/**
 * The result of an audit: a finding for each check, in words and as data, and one outcome. Audits fail
 * closed: something that could not be checked never counts as good, but differs from bad.
 */
import type { Evidence } from '#protocol/base';

/**
 * The result of a check. `bad`: it does not hold. `unknown`: it could not be checked, because something did
 * not answer or was not given. `stale`: it holds, but is too old to show the state of today. `noted`: neither
 * good nor bad, but worth knowing.
 */
export type Result = 'good' | 'noted' | 'stale' | 'unknown' | 'bad';

/** The finding of one check. */
export interface Finding {
  readonly name: string;
  readonly result: Result;
  /** Plain sentences. */
  readonly message: string;
  readonly evidence: Evidence;
}

/** The overall result of an audit. */
export type Outcome = Exclude<Result, 'noted'>;

/** All findings and the outcome. */
export interface Report {
  readonly outcome: Outcome;
  readonly findings: readonly Finding[];
  /** The things that the audit does not prove. Show them, so that nobody expects more. */
  readonly doesNotProve: readonly string[];
}

const WORST: readonly Outcome[] = ['bad', 'unknown', 'stale'];

/**
 * Combines findings into a report.
 * @param findings from one audit or several
 * @param doesNotProve what the audit does not prove, such as `BUNDLE_PROVES_NOT`
 * @returns the report; its outcome is the worst result, or `unknown` without findings
 * @example
 * const { outcome } = reportOf(findings, BUNDLE_PROVES_NOT);
 */
export function reportOf(findings: readonly Finding[], doesNotProve: readonly string[]): Report {
  const outcome =
    WORST.find((candidate) => findings.some(({ result }) => result === candidate)) ??
    (findings.length === 0 ? 'unknown' : 'good');
  return { outcome, findings, doesNotProve };
}

export function finding(name: string, result: Result, message: string, evidence: Evidence = {}): Finding {
  return { name, result, message, evidence };
}

/** A sentence for each outcome. */
export const OUTCOMES: Readonly<Record<Outcome, string>> = {
  good: 'GOOD: all checks passed.',
  bad: 'BAD: something does not hold. Do not trust these keys with a backup; keep what you have, and tell others.',
  unknown: 'COULD NOT TELL: something did not answer, or was not given. Nothing that was seen is bad.',
  stale: 'STALE: this was right once, but is too old to show what is true today. Look for a newer one.',
};
