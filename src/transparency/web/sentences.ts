/** Summarises each finding in one sentence. */

import type { Tone } from '#platform/web-ui';
import { capitalised, escapeInvisible, sentence } from '#protocol/base';
import { CHECK_SUMMARIES, type CheckName } from '#protocol/trust';
import { failureOf } from '../audit/failures.ts';
import type { Finding, Result } from '../audit/report.ts';

/**
 * The checks that need state from an earlier visit. This page stores none, so it cannot detect a rollback of
 * the log.
 */
export const NEED_MEMORY: readonly string[] = ['sequence', 'log-forward'] satisfies readonly CheckName[];

const OTHERS: Readonly<Record<string, string>> = {
  files: 'Nothing that was published beside the keys has changed.',
  list: 'The operator signed everything that it published.',
  publications: 'Earlier publications are still the same.',
};

export const TONES: Readonly<Record<Result, Tone>> = {
  good: 'good',
  noted: 'info',
  stale: 'warn',
  unknown: 'warn',
  bad: 'bad',
};

/** Whether this is the finding of a node that gave no answer. */
export const isUnreachable = ({ name, evidence }: Finding): boolean =>
  name.startsWith('live ') && 'why' in evidence;

/** Whether the finding is about a development fleet, which protects nothing, and the user has allowed that. */
export const isOfDevelopment = ({ name, result, evidence }: Finding): boolean =>
  name === 'simulated' && result === 'noted' && !('tpmOnly' in evidence || 'softwareTokens' in evidence);

/** Whether a file of the evidence is missing, or was saved again. Neither shows that anybody has changed it. */
export const isIncomplete = (found: Finding): boolean =>
  (found.name.startsWith('file ') && found.result === 'unknown') || missingIn(found) !== undefined;

/** Finds the file that an earlier or the newest publication lacks. */
const missingIn = ({ name, result, message }: Finding): string | undefined =>
  name.startsWith('publication ') && result === 'unknown'
    ? /there is no (\S+)\.$/.exec(message)?.[1]
    : undefined;

/** Names a file of the evidence, and says whether it is missing or changed. */
function describeFile({ name, result, message }: Finding): string {
  const file = `The file ${name.slice('file '.length)}`;
  if (result === 'bad') return `${file} was changed: it is not what the operator published.`;
  return `${file} ${message.charAt(0).toLowerCase()}${message.slice(1)}`;
}

export function sentenceFor(found: Finding): string {
  const { name, result, evidence } = found;
  const message = found.message;
  const [kind = '', what] = name.split(' ');
  if (kind === 'file' && (result === 'bad' || result === 'unknown'))
    return escapeInvisible(describeFile(found));
  const missing = missingIn(found);
  if (missing !== undefined) return escapeInvisible(`The file ${what}/${missing} is missing.`);
  const problem = failureOf(isOfDevelopment(found) ? { ...found, result: 'bad' } : found)?.problem;
  if (problem !== undefined && problem !== message) return escapeInvisible(problem);
  if (kind === 'live' && (result === 'good' || (result === 'noted' && 'measurement' in evidence)))
    return `${what} answered just now, with its own key.`;
  if ('tpmOnly' in evidence)
    return 'The vault has no security hardware for its keys. They are on disks that only a chip in each computer unlocks.';
  if (kind === 'newer') return 'The vault has published newer information since, and that was checked.';
  if (what !== undefined) return escapeInvisible(`${what}: ${message}`);
  const summary = result === 'good' ? ({ ...CHECK_SUMMARIES, ...OTHERS }[kind] ?? message) : message;
  return escapeInvisible(summary.endsWith('.') ? capitalised(summary) : sentence(summary));
}
