/**
 * Fleet keys over the air (docs/spec/transparency.md). The client pins only a root. It asks several nodes for
 * their bundle, verifies each, and uses the newest that verifies. It saves what it has seen before it uses a
 * key. Applications call `learnFleet` before they make a `VaultClient`. In pinned mode they call `parseEntry`
 * instead.
 *
 * If no node answers, the client verifies the last good bundle again. So a recovery needs only the nodes that
 * hold the key.
 */

import { type Clock, fail, type Id, systemClock } from '#protocol/base';
import { mostCommonCause } from '#protocol/client';
import { type Verify, verifyP256 } from '#protocol/statements';
import {
  type BundlePolicy,
  type Check,
  findSplit,
  isNewer,
  type Purpose,
  requireTrusted,
  type SourcedView,
  type Split,
  type Trusted,
  type Verdict,
  type VerifyBundleOptions,
} from '#protocol/trust';
import type { TrustState, TrustStore } from '../device-state/trust-store.ts';
import type { Fetch } from '../transport/fleet-http.ts';
import { fetchOf } from '../transport/platform-fetch.ts';
import {
  type Candidate,
  type CheckedBundle,
  isVerified,
  type LearnPurpose,
  newestOf,
  readUnverified,
  staleChecks,
  type VerifiedBundle,
  verifyCandidate,
} from './compare-bundles.ts';
import { fetchBundles } from './fetch-bundles.ts';
import { refuseUnloaded } from './load-ml-dsa.ts';
import { algorithmsFor } from './webcrypto.ts';

/** Options of `learnFleet`. */
export interface LearnFleetOptions {
  /** The text of the pinned root.json, which is the only trust anchor. */
  readonly root: string;
  /** Addresses of nodes. A few are enough. */
  readonly urls: readonly string[];
  /** How many cosigners must have cosigned, and other requirements. */
  readonly policy: BundlePolicy;
  /** Where the device keeps what it has seen, so that it notices an older or forged log. */
  readonly trustStore: TrustStore;
  /** What the keys are for: to register, or to recover from a certain fleet. */
  readonly purpose: LearnPurpose;
  /** Called for every bundle that does not verify, now and during later calls. */
  readonly report?: (refusalOf: RefusedBundle) => void;
  /** Replaces the global `fetch`. */
  readonly fetch?: Fetch;
  /** Replaces the system clock. */
  readonly clock?: Clock;
  /** Replaces the verification of ECDSA P-256 signatures. */
  readonly verify?: Verify;
  /** Maximum duration of one request, in milliseconds. */
  readonly callLimitMs?: number;
  /**
   * For a scheduled backup: uses this device's saved bundle without asking any node, unless it is stale. If a later
   * response brings a newer bundle, it is saved for the next session.
   */
  readonly keptKeys?: boolean;
}

/** A bundle that did not verify. */
export interface RefusedBundle {
  /** The node that sent it. */
  readonly from: string;
  /** The reason in one sentence. */
  readonly why: string;
  /** The results of all checks. */
  readonly verdict: Verdict;
}

function refusalOf({ from, verdict }: CheckedBundle | VerifiedBundle): RefusedBundle {
  const failed = verdict.checks.find(({ result }) => result === 'failed');
  return {
    from,
    why: failed?.message ?? 'Its history of the log conflicts with that of another valid bundle: keep both.',
    verdict,
  };
}

const KEPT = 'what this client kept';
const ANY: LearnPurpose = { kind: 'recover', fleet: 'active' };
/**
 * The default time limit for fetching a bundle, in milliseconds. It can be short: nodes have the bundle in memory,
 * and if none answers the client uses its last one.
 */
export const CALL_LIMIT_MS = 5_000;
/**
 * How many bundles one node may make the client verify in a session. Verifying one takes up to a tenth of a
 * second in a browser.
 */
const RECEIVED_MAX = 8;

/**
 * Learns the keys of a fleet from its nodes. It verifies their bundles and uses the newest good one.
 * @param options the pinned root, addresses of nodes, the policy, the trust store, and the purpose
 * @returns the fleet, for `new VaultClient({ learned, ... })`
 * @throws `untrusted-bundle` naming the check that failed, or two nodes whose bundles show a split log;
 *   `no-quorum` if no node answers and this is the first visit
 */
export async function learnFleet(options: LearnFleetOptions): Promise<LearnedFleet> {
  const { trustStore, urls, purpose, report, callLimitMs = CALL_LIMIT_MS } = options;
  const fetchUrl = fetchOf(options.fetch);
  const before = await trustStore.load();
  const kept = options.keptKeys && before && (await unlessStale(options, before));
  if (kept) return new LearnedFleet(options, kept, undefined);
  const addresses = [...urls.map(withoutSlash), ...(before === undefined ? [] : addressesIn(before.bundle))];
  const fetched = await fetchBundles([...new Set(addresses)], fetchUrl, callLimitMs);
  const candidates = distinct([
    ...fetched.flatMap((answer) => ('text' in answer ? [{ from: answer.url, text: answer.text }] : [])),
    ...(before === undefined ? [] : [{ from: KEPT, text: before.bundle }]),
  ]);
  if (candidates.length === 0) {
    const causes = fetched.flatMap((answer) => ('why' in answer ? [`${answer.url}: ${answer.why}`] : []));
    const refusals = fetched.flatMap((answer) => ('why' in answer ? (answer.refusal ?? []) : []));
    const { code = 'no-quorum' } = mostCommonCause(refusals, fetched.length / 2) ?? {};
    return fail(code, `no node gave a fleet bundle (${causes.join('; ')})`, { nodes: urls.length });
  }
  const checkOptions = verifyOptions(options, before?.seen);
  const loaded = await Promise.all(
    candidates.map(async (candidate) => ({
      ...candidate,
      algorithms: await algorithmsFor(candidate.text, checkOptions),
    })),
  );
  const checked = loaded.map((candidate) => verifyCandidate(candidate, checkOptions, purpose));
  const verified = checked.filter(isVerified);
  // A bundle that this client refuses may still prove a split log. For that it only needs the signatures of
  // all parties.
  const signed = (candidate: CheckedBundle | VerifiedBundle) =>
    isVerified(candidate) ? candidate : verifyCandidate(candidate, verifyOptions(options, undefined), ANY);
  const views: SourcedView[] = checked.map(signed).filter(isVerified);
  if (before !== undefined) views.push({ from: 'what this client saw before', view: before.seen });
  const split = findSplit(views);
  if (split !== undefined && purpose.kind === 'register') refuseSplit(split);
  for (const candidate of checked) if (!candidate.verdict.trusted) report?.(refusalOf(candidate));
  const best = newestOf(verified) ?? failWithBest(checked);
  await trustStore.save({ seen: best.trusted.seenAfter, bundle: best.trusted.bundle.line });
  return new LearnedFleet(options, best, split);
}

async function unlessStale(
  options: LearnFleetOptions,
  { bundle: text, seen }: TrustState,
): Promise<VerifiedBundle | undefined> {
  const checkOptions = verifyOptions(options, seen);
  const candidate = { from: KEPT, text, algorithms: await algorithmsFor(text, checkOptions) };
  const checked = verifyCandidate(candidate, checkOptions, options.purpose);
  return isVerified(checked) && staleChecks(checked.verdict).length === 0 ? checked : undefined;
}

const fleetsIn = ({ entry }: Trusted): string =>
  entry.fleets.map(({ fleet, state }) => fleet.id + state).join();

/**
 * Marks the sessions that have received a bundle with other fleets than they started with. It is keyed by the
 * options object, which all `LearnedFleet`s of a session share.
 */
const outdated = new WeakSet<object>();

const withoutSlash = (url: string): string => url.replace(/\/$/, '');

/**
 * Lists the node addresses in the last bundle, because the profile's nodes may be gone by now. Only these addresses
 * are used without verification.
 */
function addressesIn(bundle: string): readonly string[] {
  const { entry } = readUnverified(bundle);
  const fleets = entry?.fleets.filter(({ state }) => state !== 'retired') ?? [];
  return fleets.flatMap(({ nodes }) => nodes.map(({ url }) => withoutSlash(url)));
}

/** Drops duplicates. Most nodes serve the same bundle, and one verification is enough. */
function distinct<T extends Pick<Candidate, 'text'>>(candidates: readonly T[]): readonly T[] {
  return [
    ...new Map([...candidates].reverse().map((candidate) => [candidate.text, candidate])).values(),
  ].reverse();
}

function verifyOptions(
  { root, policy, clock = systemClock, verify = verifyP256 }: LearnFleetOptions,
  seen: VerifyBundleOptions['seen'],
) {
  return { roots: root, policy, nowMs: clock(), seen, verify };
}

/** Throws the error of the bundle that passed the most checks. Call it if no bundle verified. */
function failWithBest(checked: readonly CheckedBundle[]): never {
  const passed = ({ verdict }: CheckedBundle) =>
    verdict.checks.filter(({ result }) => result === 'passed').length;
  const [best] = [...checked].sort((a, b) => passed(b) - passed(a));
  // If the ML-DSA code did not load, throw a retryable error: the bundle may be valid, and the next call may load
  // it.
  if (best?.algorithms.mlDsa44 === refuseUnloaded) refuseUnloaded();
  if (best !== undefined) requireTrusted(best.verdict);
  return fail('alarm', 'a bundle was refused without a check that failed');
}

function refuseSplit([candidate, other]: Split): never {
  return fail(
    'untrusted-bundle',
    'two fully signed bundles show conflicting histories of the log: keep both as proof',
    {
      one: candidate.from,
      other: other.from,
      sequence: candidate.view.sequence,
      size: candidate.view.size,
    },
  );
}

/** The verified keys of a fleet, for one session. */
export class LearnedFleet {
  readonly trusted: Trusted;
  readonly verdict: Verdict;
  /**
   * Two views that prove a split log. Recovery continues, because the backup names the fleet's keys.
   * Registration stops.
   */
  readonly split: Split | undefined;
  readonly #options: LearnFleetOptions;
  readonly #candidate: Candidate;
  readonly #received = new Set<string>();
  #newest: VerifiedBundle;

  /** @internal Applications use `Vault.learned`. */
  constructor(options: LearnFleetOptions, best: VerifiedBundle, split: Split | undefined) {
    this.trusted = best.trusted;
    this.verdict = best.verdict;
    this.split = split;
    this.#options = options;
    this.#candidate = { from: '', text: best.trusted.bundle.line, algorithms: best.algorithms };
    this.#newest = best;
  }

  /**
   * The checks that show that the bundle may be outdated. If there are any, a recovered key must not encrypt
   * anything new.
   */
  get stale(): readonly Check[] {
    return staleChecks(this.verdict);
  }

  /**
   * @internal With `keptKeys`: true once a response has shown that the account may be in a fleet unknown to this
   * session.
   */
  get isOutdated(): boolean {
    return this.#options.keptKeys === true && outdated.has(this.#options);
  }

  /**
   * Returns the keys of another fleet of the same entry.
   * @param fleet by default this one
   * @returns the keys of that fleet, verified for a recovery
   * @throws `untrusted-bundle` naming the first check that failed
   */
  in(fleet: Id = this.trusted.fleet.fleet.id): LearnedFleet {
    if (fleet === this.trusted.fleet.fleet.id) return this;
    const checked = this.#verifyFor({ kind: 'recover', fleet });
    return isVerified(checked)
      ? new LearnedFleet(this.#options, checked, this.split)
      : failWithBest([checked]);
  }

  /**
   * Verifies the bundle for registering with this fleet, whatever purpose it was learned for.
   * @returns the verified keys
   * @throws `untrusted-bundle` naming the first check that failed, or two nodes whose bundles show a split
   * log
   * @example
   * const { fleet } = learned.requireRegistering();
   */
  requireRegistering(): Trusted {
    if (this.split !== undefined) refuseSplit(this.split);
    return requireTrusted(this.#verifyFor({ kind: 'register', fleet: this.trusted.fleet.fleet.id }).verdict);
  }

  #verifyFor(purpose: Purpose): CheckedBundle | VerifiedBundle {
    return verifyCandidate(this.#candidate, verifyOptions(this.#options, this.trusted.seenAfter), purpose);
  }

  /**
   * Processes a bundle that a node attached to a response because it differs from the client's. If it is newer and
   * verifies, the client saves it for the next session. If it does not verify, the client reports it. This session
   * keeps the keys that it began with.
   * @param text the bundle, not verified yet
   * @param from the address of the node, for the report
   * @throws nothing for a bad bundle; errors of the trust store and of `report` pass through
   * @example
   * const response = await fetch(`${url}/v1/bundle`);
   * await learned.hear(await response.text(), url);
   */
  async hear(text: string, from: string): Promise<void> {
    if (this.#received.has(text) || this.#received.size >= RECEIVED_MAX) return;
    this.#received.add(text);
    const { report } = this.#options;
    const trustStore = this.#options.trustStore;
    const { seen } = (await trustStore.load()) ?? { seen: this.trusted.seenAfter };
    const fleet = this.trusted.fleet.fleet.id;
    const checkOptions = verifyOptions(this.#options, seen);
    const candidate = { from, text, algorithms: await algorithmsFor(text, checkOptions) };
    const checked = verifyCandidate(candidate, checkOptions, { kind: 'recover', fleet });
    if (!isVerified(checked) || findSplit([this.#newest, checked]) !== undefined) {
      report?.(refusalOf(checked));
    } else if (isNewer(checked.rank, this.#newest.rank) && isForward(checked.verdict)) {
      this.#newest = checked;
      if (fleetsIn(checked.trusted) !== fleetsIn(this.trusted)) outdated.add(this.#options);
      await trustStore.save({ seen: checked.trusted.seenAfter, bundle: checked.trusted.bundle.line });
    }
  }
}

function isForward({ checks }: Verdict): boolean {
  return checks.every(
    ({ name, result }) => (name !== 'sequence' && name !== 'log-forward') || result === 'passed',
  );
}
