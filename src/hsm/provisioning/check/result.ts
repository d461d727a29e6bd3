/** One check of an HSM, with its result in words. */

import { HoldfastError } from '#protocol/base';
import { HsmError } from '../../pkcs11/binding/pkcs11.ts';

export interface CheckResult {
  /** Undefined if it was not tried. */
  readonly works: boolean | undefined;
  /** A description of the result, or of why the check failed. */
  readonly found: string;
  /** The measured values, by name and unit. */
  readonly numbers?: Readonly<Record<string, number>>;
}

export interface Check extends CheckResult {
  readonly what: string;
  /** Whether a node cannot run without it. */
  readonly needed: boolean;
}

export const COPIES_CHECK = 'copies for a spare';

/** Runs a check. If the HSM refuses, that is the result, and nothing is thrown. */
export function runCheck(what: string, needed: boolean, run: () => CheckResult): Check {
  try {
    return { what, needed, ...run() };
  } catch (error) {
    return { what, needed, works: false, found: describeRefusal(error) };
  }
}

/** Describes a refusal, with the HSM's answer. @throws anything else, which is a bug */
export function describeRefusal(error: unknown): string {
  if (error instanceof HsmError) return error.message;
  if (!(error instanceof HoldfastError)) throw error;
  const answer = String(error.evidence['answer'] ?? '');
  return error.message.includes(answer) ? error.message : `${error.message}: ${answer}`;
}
