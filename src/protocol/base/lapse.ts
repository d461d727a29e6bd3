/**
 * Distinguishes fleet keys that are merely out of date from keys that could be an attack. Both are refused,
 * but with different messages.
 */
import type { Evidence } from './errors.ts';

/** Whether a failed check means only that something has expired, or that some cosigners have yet to sign. */
export function isLapse({ name, evidence }: { readonly name: string; readonly evidence: Evidence }): boolean {
  if (name === 'third-parties') return Number(evidence['got']) > 0;
  return (
    name === 'validity' ||
    (name === 'freshness' && 'days' in evidence) ||
    (name === 'roots' && 'expires' in evidence)
  );
}
