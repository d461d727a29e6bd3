import { HoldfastError } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { type Algorithms, openCheckpointWith, parseProof } from '#protocol/tlog';
import {
  type Check,
  isNewer,
  type Purpose,
  parseBundle,
  parseSignedEntry,
  type Rank,
  rankOf,
  requireTrusted,
  type Seen,
  type Trusted,
  type Verdict,
  type VerifyBundleOptions,
  verifyBundleWith,
  viewOf,
} from '#protocol/trust';

/** `fleet: 'active'` means: recover from the fleet that takes registrations now. */
export type LearnPurpose = Purpose | { readonly kind: 'recover'; readonly fleet: 'active' };

export interface Candidate {
  /** The address or other source of the bundle, for messages. */
  readonly from: string;
  readonly text: string;
  /** The result of `algorithmsFor` for this text. */
  readonly algorithms: Algorithms;
}

export interface CheckedBundle extends Candidate {
  readonly verdict: Verdict;
}

/** A bundle that verified, with its view of the public log. */
export interface VerifiedBundle extends CheckedBundle {
  readonly trusted: Trusted;
  readonly view: Seen;
  readonly rank: Rank;
}

export function verifyCandidate(
  candidate: Candidate,
  options: Omit<VerifyBundleOptions, 'purpose'>,
  purpose: LearnPurpose,
): CheckedBundle | VerifiedBundle {
  const verdict = verifyBundleWith(
    candidate.text,
    { ...options, purpose: purposeIn(candidate.text, purpose) },
    candidate.algorithms,
  );
  if (!verdict.trusted) return { ...candidate, verdict };
  const trusted = requireTrusted(verdict);
  const { entry, roots, bundle } = trusted;
  const checkpoint = openCheckpointWith(
    parseProof(bundle.proof).checkpoint,
    roots.log,
    candidate.algorithms.ed25519,
  );
  const view = viewOf(entry, checkpoint, roots);
  return { ...candidate, verdict, trusted, view, rank: rankOf(trusted, candidate.algorithms) };
}

/**
 * Finds the active fleet in the entry. The entry is not verified yet, but `verifyBundleWith` verifies the
 * same entry next.
 */
function purposeIn(text: string, purpose: LearnPurpose): Purpose {
  if (purpose.kind === 'register') return purpose;
  if (purpose.fleet !== 'active') return { kind: 'recover', fleet: purpose.fleet };
  const active = readUnverified(text).entry?.fleets.find(({ state }) => state === 'active');
  return active === undefined ? { kind: 'register' } : { kind: 'recover', fleet: active.fleet.id };
}

/** Parses a bundle's entry without verifying it. Returns `{}` if that fails; the bundle's verdict says why. */
export function readUnverified(text: string): { readonly entry?: FleetEntry } {
  try {
    return parseSignedEntry(parseBundle(text).entry);
  } catch (error) {
    if (error instanceof HoldfastError) return {};
    throw error;
  }
}

export function isVerified(checked: CheckedBundle | VerifiedBundle): checked is VerifiedBundle {
  return 'trusted' in checked;
}

/** Returns the newest bundle. If several are equally new, it returns the first. */
export function newestOf(verified: readonly VerifiedBundle[]): VerifiedBundle | undefined {
  return verified.reduce<VerifiedBundle | undefined>(
    (best, candidate) => (best === undefined || isNewer(candidate.rank, best.rank) ? candidate : best),
    undefined,
  );
}

/**
 * The checks that a bundle is the latest one. If one of them does not pass, the recovered key must not
 * encrypt anything new.
 */
const CURRENT: readonly Check['name'][] = ['roots', 'sequence', 'log-forward', 'validity', 'freshness'];

export function staleChecks({ checks }: Verdict): readonly Check[] {
  return checks.filter(({ name, result }) => CURRENT.includes(name) && result !== 'passed');
}
