/** Derives the page's verdict from all findings, with what to do next. */

import type { Tone } from '#platform/web-ui';
import { failureOf, hasSoftwareTokens, worstOf } from '../audit/failures.ts';
import { type Finding, type Outcome, reportOf } from '../audit/report.ts';
import { isIncomplete, isOfDevelopment, sentenceFor } from './sentences.ts';

/** The result of the person's comparison of the safety number. */
export type Compared = 'not yet' | 'the same' | 'different';

export interface Verdict {
  readonly outcome: Outcome | 'compare';
  readonly tone: Tone;
  readonly title: string;
  readonly message: string;
  /** The next step after a failure. */
  readonly next?: string;
  /** The only problem is that the vault's tokens are simulated. */
  readonly isOnlySimulated?: boolean;
}

const FAILED: Readonly<Record<Exclude<Outcome, 'good'>, Pick<Verdict, 'tone' | 'title'>>> = {
  stale: { tone: 'warn', title: 'This is out of date' },
  unknown: { tone: 'warn', title: 'The check could not finish' },
  bad: { tone: 'bad', title: 'Do not trust these keys' },
};

const SOFTWARE = { tone: 'warn', title: 'These keys are kept in software' } as const;

const GOOD: Verdict = {
  outcome: 'good',
  tone: 'good',
  title: 'The keys passed the checks',
  // The message warns that the result depends on the root's source. (Attack: a link names its sender's own
  // root and vault.)
  message: 'This holds if you can trust whoever gave you the link, the file or the safety number.',
};

const DEVELOPMENT = 'But this vault is for development, and protects nothing. Keep no real backup with it.';

/** The next step if a file of the evidence is missing. */
export const IF_INCOMPLETE =
  'That does not show that anything was forged. Try again later, and then ask whoever runs the vault to publish the file again.';

const COMPARE: Verdict = {
  outcome: 'compare',
  tone: 'info',
  title: 'One step is left',
  message: 'Whoever runs this address could have made all of it up. So compare the safety number below.',
};

const DIFFERENT: Verdict = {
  outcome: 'bad',
  ...FAILED.bad,
  message: 'The safety numbers differ, so you were shown different keys.',
  next: 'Check that both are for the same vault. If so, make no new backup, delete nothing, and tell whoever gave you the backup app.',
};

export function verdictOf(findings: readonly Finding[], borrowed: boolean, compared: Compared): Verdict {
  if (compared === 'different') return DIFFERENT;
  const { outcome } = reportOf(findings, []);
  if (outcome !== 'good') return failed(outcome, findings);
  if (borrowed && compared === 'not yet') return COMPARE;
  const software = findings.find(hasSoftwareTokens);
  if (software) return { ...GOOD, tone: 'info', message: sentenceFor(software) };
  const development = findings.some(isOfDevelopment);
  return development ? { ...GOOD, tone: 'info', message: DEVELOPMENT } : GOOD;
}

function failed(outcome: keyof typeof FAILED, findings: readonly Finding[]): Verdict {
  const first = worstOf(findings, outcome);
  const next = first && (isIncomplete(first) ? IF_INCOMPLETE : failureOf(first)?.next);
  return {
    outcome,
    ...(first && hasSoftwareTokens(first) ? SOFTWARE : FAILED[outcome]),
    message: first === undefined ? 'Nothing was checked.' : sentenceFor(first),
    ...(next !== undefined && { next }),
    isOnlySimulated: outcome === 'bad' && first?.name === 'simulated',
  };
}
