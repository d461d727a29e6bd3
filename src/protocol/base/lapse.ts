/** Tells fleet keys that nobody has renewed from keys that could be an attack. Both are refused, but with different words. */
import { type Evidence, HoldfastError } from './errors.ts';

/** Whether a check that did not pass says only that a date has passed, or that some cosigners have yet to sign. */
export function isLapse({ name, evidence }: { readonly name: string; readonly evidence: Evidence }): boolean {
  if (name === 'third-parties') return Number(evidence['got']) > 0;
  return (
    name === 'validity' ||
    (name === 'freshness' && 'days' in evidence) ||
    (name === 'roots' && 'expires' in evidence)
  );
}

/** Whether fleet keys were refused only for a lapse. */
export const isOutOfDate = (error: unknown): boolean =>
  error instanceof HoldfastError && error.code === 'untrusted-bundle' && error.evidence['outOfDate'] === true;
