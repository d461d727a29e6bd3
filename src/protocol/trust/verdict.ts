/**
 * Runs all checks of a fleet bundle in order (entry-checks.ts, log-checks.ts), and returns the fleet's keys only if
 * none failed. A recovery needs fewer checks than a deposit (`NEEDED_TO_RECOVER` in check.ts).
 */
import { fail } from '../base/errors.ts';
import { isLapse } from '../base/lapse.ts';
import type { EntryFleet, FleetEntry } from '../fleet/entry.ts';
import type { Verify } from '../statements/signed.ts';
import type { Algorithms } from '../tlog/cosignature-format.ts';
import { type Bundle, parseBundle } from './bundle.ts';
import { type Check, Checklist, NEEDED_TO_RECOVER, type Passed } from './check.ts';
import {
  checkEntryForm,
  checkFleet,
  checkFleetSpread,
  checkNamespace,
  checkNodeSignatures,
  checkNotOlder,
  checkReleaseSignatures,
  checkSimulated,
  checkValidNow,
  type Purpose,
} from './entry-checks.ts';
import { isoTime } from './entry-rules.ts';
import {
  checkCosignature,
  checkCosigners,
  checkFreshness,
  checkInclusion,
  checkLogConsistency,
  cosignersToRegister,
  FRESHNESS_MS,
} from './log-checks.ts';
import type { Root } from './root.ts';
import { openRootsWith } from './root-chain.ts';
import { type Seen, viewOf } from './seen.ts';

/** The requirements of a client that may vary. */
export interface BundlePolicy {
  /**
   * How many different cosigners must have cosigned. The default is one. With none, operator and
   * witness together could publish keys that nobody else sees. A registration also needs the root's
   * `cosignerThreshold`.
   */
  readonly minCosigners?: number;
  /** Accept fleets with software tokens, whose keys can be copied with their hosts' disks. */
  readonly allowSimulated: boolean;
  /** Accept nodes without an HSM, whose keys only a TPM protects. The root must name their fleet. */
  readonly allowTpmOnly?: boolean | undefined;
  /** `tpm`: register only with a fleet in TPM custody, which is experimental. */
  readonly custody?: 'tpm' | undefined;
  /** Maximum age of cosignatures in milliseconds. Default 14 days. */
  readonly freshnessMs?: number;
}

/** Options of `verifyBundle`. */
export interface VerifyBundleOptions {
  /** The text of the pinned root.json, of any version. */
  readonly roots: string;
  readonly policy: BundlePolicy;
  /** The current time, in milliseconds since 1970. */
  readonly nowMs: number;
  /** Whether the keys will be used to register or to recover. Some checks are only needed to register. */
  readonly purpose: Purpose;
  /** What this client has seen before: `seenAfter` of its last trusted bundle. */
  readonly seen?: Seen | undefined;
  /** A consistency proof from the seen tree to this one, if the caller fetched it. */
  readonly consistency?: readonly Uint8Array[] | undefined;
  /** Verifies ECDSA P-256, such as `verifyP256`. */
  readonly verify: Verify;
}

/** The verified fleet keys, with the bundle, entry and root that they came from. */
export interface Trusted {
  readonly bundle: Bundle;
  /** The active fleet entry. */
  readonly entry: FleetEntry;
  /** The fleet that takes registrations, or the one that the backup names. */
  readonly fleet: EntryFleet;
  /** The latest root: the pinned one, or a later version that it signed. */
  readonly roots: Root;
  /** Save this before you use the keys. */
  readonly seenAfter: Seen;
}

/** The result of `verifyBundle`: every check, and the keys if none failed. */
export interface Verdict extends Partial<Trusted> {
  /** All of `checkNames`, in order. */
  readonly checks: readonly Check[];
  /** Whether no needed check failed. Only then entry, fleet, roots and seenAfter are present. */
  readonly trusted: boolean;
  /** For showing a refused bundle. Do not rely on it. */
  readonly unverified: { readonly entry?: FleetEntry; readonly roots?: Root };
}

/** As `verifyBundle` of verify.ts, with the caller's algorithms. */
export function verifyBundleWith(
  text: string,
  options: VerifyBundleOptions,
  algorithms: Algorithms,
): Verdict {
  const { policy, nowMs, purpose, seen, verify } = options;
  const checklist = new Checklist((name) => purpose.kind === 'register' || NEEDED_TO_RECOVER.includes(name));
  const bundle = checklist.check('bundle-form', [], () => checkBundleForm(text));
  const roots = checklist.check('roots', [bundle], (b) => checkRoots(b, options, algorithms));
  const { minCosigners = 1 } = policy;
  const toRegister = roots ? cosignersToRegister(roots, minCosigners) : minCosigners;
  // A recovery needs only `minCosigners`, and not the root's threshold, because the backup names its fleet's
  // keys.
  const wanted = purpose.kind === 'register' ? toRegister : minCosigners;
  const signed = checklist.check('entry-form', [bundle], (b) => checkEntryForm(b.entry));
  checklist.check('namespace', [signed, roots], ({ entry }, root) => checkNamespace(entry, root));
  checklist.check('release', [signed, roots], (signedEntry, root) =>
    checkReleaseSignatures(signedEntry, root, algorithms),
  );
  checklist.check('nodes', [signed], (signedEntry) => checkNodeSignatures(signedEntry, verify));
  const included = checklist.check('inclusion', [bundle, roots], (b, root) =>
    checkInclusion(b, root, algorithms),
  );
  const witness = checklist.check('witness', [included, roots], (log, root) =>
    checkCosignature('witness', log, root.witness, algorithms),
  );
  const operator = checklist.check('operator', [included, roots], (log, root) =>
    checkCosignature('operator', log, root.operator, algorithms),
  );
  const others = checklist.check('third-parties', [included, roots], (log, root) =>
    checkCosigners(log, root, wanted, nowMs, algorithms),
  );
  checklist.check('sequence', [signed], ({ entry }) => checkNotOlder(entry, seen));
  checklist.check('log-forward', [included], (log) => checkLogConsistency(log, seen, options.consistency));
  checklist.check('validity', [signed], ({ entry }) => checkValidNow(entry, nowMs));
  checklist.check(
    'freshness',
    [included, witness, operator, others],
    (log, byWitness, byOperator, byOthers) => {
      const timesWith = (count: number) => [byWitness, byOperator, ...byOthers.slice(0, count)];
      const registering = byOthers.length < toRegister ? undefined : timesWith(toRegister);
      const freshnessMs = policy.freshnessMs ?? FRESHNESS_MS;
      return checkFreshness(log, timesWith(wanted), registering, { nowMs, freshnessMs });
    },
  );
  const fleet = checklist.check('fleet', [signed], ({ entry }) =>
    checkFleet(entry, purpose, roots, policy.custody === 'tpm'),
  );
  checklist.check('spread', [fleet], (listed) => checkFleetSpread(listed, roots));
  checklist.check('simulated', [fleet], (listed) => checkSimulated(listed, roots, policy));

  const { checks, trusted } = checklist;
  const unverified = { ...(signed && { entry: signed.entry }), ...(roots && { roots }) };
  if (!(trusted && bundle && signed && roots && included && fleet))
    return { checks, trusted: false, unverified };
  const { entry } = signed;
  // If a recovery used an older view than the one that was seen, keep the newer one.
  const isForward =
    checklist.resultOf('sequence') === 'passed' && checklist.resultOf('log-forward') === 'passed';
  const seenAfter = seen !== undefined && !isForward ? seen : viewOf(entry, included.checkpoint, roots);
  return { checks, trusted, unverified, bundle, entry, fleet, roots, seenAfter };
}

/**
 * Takes the keys from a verdict, if no check failed.
 * @param verdict the result of `verifyBundle`
 * @returns the verified keys, and `seenAfter`: save it before you use them
 * @throws `untrusted-bundle` naming the first check that failed. Its evidence has `outOfDate` if the keys only await renewal.
 * @example
 * const { fleet, seenAfter } = requireTrusted(verdict);
 */
export function requireTrusted({ checks, bundle, entry, fleet, roots, seenAfter }: Verdict): Trusted {
  const failures = checks.filter(({ result }) => result === 'failed');
  // Report a failure that could be an attack before one that only means the keys are out of date.
  const failed = failures.find((check) => !isLapse(check)) ?? failures[0];
  if (failed !== undefined) {
    const verdict = isLapse(failed) ? 'the service is out of date' : 'the fleet keys are not to be trusted';
    return fail('untrusted-bundle', `${verdict} (${failed.name}): ${failed.message}`, {
      ...failed.evidence,
      check: failed.name,
      ...(isLapse(failed) && { outOfDate: true }),
    });
  }
  if (!(bundle && entry && fleet && roots && seenAfter))
    return fail('alarm', 'a bundle without a failed check was not verified as a whole');
  return { bundle, entry, fleet, roots, seenAfter };
}

function checkBundleForm(text: string): Passed<Bundle> {
  const bundle = parseBundle(text);
  return { value: bundle, message: 'The bundle is well formed.', evidence: { digest: bundle.digest } };
}

function checkRoots(
  bundle: Bundle,
  { roots, seen, nowMs, purpose }: VerifyBundleOptions,
  { ed25519 }: Algorithms,
): Passed<Root> {
  const root = openRootsWith({ pinned: roots, seen: seen?.roots, chain: bundle.roots }, ed25519);
  const evidence = { version: root.version, expires: isoTime(root.expires) };
  const message = `Roots version ${root.version} follow from the ones this client knows, by signatures of operator and witness.`;
  if (nowMs < root.expires) return { value: root, message, evidence };
  if (purpose.kind === 'register')
    fail('untrusted-bundle', 'the roots have expired: a newer bundle or app brings newer ones', evidence);
  return { value: root, message: `${message} They have expired.`, evidence, warning: true };
}
