/**
 * Audits a fleet's current state. Evidence and saved bundles become outdated with every renewal, refresh,
 * release and replacement. So this asks the nodes for their bundles, takes the newest one that follows the
 * given one, and then asks the nodes to sign that they serve it.
 */
import type { Id } from '#protocol/base';
import { tryVerify } from '#protocol/statements';
import { consistencyProof } from '#protocol/tlog';
import {
  compareViews,
  parseBundle,
  type Seen,
  signingFleets,
  type VerifyBundleOptions,
} from '#protocol/trust';
import type { Files } from '../evidence/derived.ts';
import { ABOUT_FILE, parseAbout } from '../evidence/publication.ts';
import { tilePath, tileReader } from '../tiles/tile.ts';
import { auditBundle, type BundleAudit } from './bundle.ts';
import { auditLive, type LiveOptions } from './live.ts';
import { type LogSource, readWhole } from './log-source.ts';
import { type Finding, finding } from './report.ts';
import { type Audited, compareBundles, newestAudited, viewIn } from './views.ts';

export interface CurrentOptions
  extends Pick<VerifyBundleOptions, 'policy' | 'nowMs'>,
    Omit<LiveOptions, 'allowSimulated' | 'earlier'> {
  /** The log, if its address is known. */
  readonly log?: LogSource | undefined;
}

export interface CurrentAudit {
  /** The given bundle, or a newer one from a node. The findings of its own audit are not included in `findings`. */
  readonly current: Audited;
  /** Whether `current` follows the given bundle, and what each node answered. */
  readonly findings: readonly Finding[];
}

type Certain = NonNullable<BundleAudit['trusted']>;

/** The checks of signatures by keys that a new root may replace. */
const BY_ROOT_KEYS: readonly string[] = ['release', 'inclusion', 'witness', 'operator', 'third-parties'];

/**
 * As `auditBundle`, for a bundle that may be older than the trusted root. If that root replaced the keys that
 * signed the bundle, nobody can tell the bundle from a forgery. Those checks are then `unknown` and not
 * `bad`, because they show no fault of the fleet.
 */
export function auditGiven(text: string, options: Parameters<typeof auditBundle>[1]): BundleAudit {
  const audit = auditBundle(text, options);
  const { roots } = audit.unverified;
  // A bundle contains all roots after the first, so their number gives the version of its newest root.
  if (roots === undefined || parseBundle(text).roots.length + 1 >= roots.version) return audit;
  const message = `This is from before version ${roots.version} of the root, and signed by other keys than it names. Check newer evidence, or a node.`;
  const findings = audit.findings.map((other) =>
    other.result === 'bad' && BY_ROOT_KEYS.includes(other.name)
      ? finding(other.name, 'unknown', message)
      : other,
  );
  return { ...audit, findings };
}

/**
 * Returns the log's address from published evidence. It need not be trusted, because all that it serves is
 * verified.
 */
export function logAddressIn(files: Files | undefined): string | undefined {
  const about = files?.get(ABOUT_FILE);
  return about && tryVerify(() => parseAbout(about).log);
}

/**
 * Finds the fleet's newest bundle, and audits the nodes against it.
 * @param given the nodes are asked only if this bundle's keys are verified
 */
export async function auditCurrent(given: Audited, options: CurrentOptions): Promise<CurrentAudit> {
  if (given.trusted === undefined) return { current: given, findings: [] };
  const all = [given, ...(await bundlesOfNodes(given.trusted, options))];
  const split = compareBundles(all).filter(({ result }) => result === 'bad');
  if (split.length > 0) return { current: given, findings: split };
  const current = newestAudited(all) ?? given;
  const now = current.trusted ?? given.trusted;
  const follows = await auditSuccession(given.trusted, now, options.log);
  if (follows.some(({ result }) => result === 'bad')) return { current: given, findings: follows };
  const earlier: readonly Id[] = [
    now.entry.previous,
    ...all.flatMap(({ trusted }) => trusted?.entry.digest ?? []),
  ];
  const live = await auditLive(now.entry, {
    ...options,
    allowSimulated: options.policy.allowSimulated,
    earlier,
  });
  return { current, findings: [...follows, ...live] };
}

/**
 * Fetches the nodes' bundles, and verifies them under the newest root that the given bundle reaches. (Attack:
 * keys that a new root replaced sign a later entry, and leave that root out.) A server may answer anything,
 * so a bundle that does not verify is ignored.
 */
async function bundlesOfNodes(
  { entry, bundle, roots }: Certain,
  { fetchText, policy, nowMs, verify }: CurrentOptions,
): Promise<readonly Audited[]> {
  const urls = signingFleets(entry).flatMap(({ nodes }) => nodes.map(({ url }) => url));
  const served = await Promise.all(
    urls.map((url) =>
      fetchText(`${url.replace(/\/$/, '')}/v1/bundle`).then(
        (text) => [[text.trim(), url] as const],
        () => [],
      ),
    ),
  );
  return [...new Map(served.flat())]
    .filter(([text]) => text !== bundle.line)
    .map(([text, from]) => ({ from, ...auditBundle(text, { roots: roots.text, policy, nowMs, verify }) }));
}

/** Checks that the newer bundle follows the given one. @returns no findings if both have the same entry */
async function auditSuccession(
  given: Certain,
  now: Certain,
  log: LogSource | undefined,
): Promise<readonly Finding[]> {
  const older = viewIn(given);
  const newer = viewIn(now);
  if (newer.sequence === older.sequence) return [];
  const evidence = { given: older.sequence, current: newer.sequence };
  const follows =
    newer.sequence === older.sequence + 1
      ? now.entry.previous === older.digest
      : await logProves(older, newer, log);
  if (follows === false) {
    const message = `The nodes serve entry ${newer.sequence}, which does not follow entry ${older.sequence}: the log shows two histories. Keep both bundles as proof.`;
    return [finding('newer', 'bad', message, evidence)];
  }
  const moved = `The fleet has moved on from entry ${older.sequence} to entry ${newer.sequence}, which was checked in its place.`;
  return [
    follows
      ? finding('newer', 'good', `${moved} The log proves that it follows.`, evidence)
      : finding('newer', 'noted', `${moved} Those who cosigned the log vouch that it follows.`, evidence),
  ];
}

/**
 * Checks with a consistency proof that the newer tree contains the older one.
 * @returns undefined if the log gives no proof. The audit then relies on the cosigners, as clients do.
 */
async function logProves(older: Seen, newer: Seen, log: LogSource | undefined): Promise<boolean | undefined> {
  if (older.origin !== newer.origin) return undefined;
  if (older.size >= newer.size) return false;
  if (log === undefined) return undefined;
  const read = tileReader(newer.size, (tile) => readWhole(log, tilePath(tile)));
  const proof = await consistencyProof(older.size, newer.size, read).catch(() => undefined);
  return proof && compareViews(older, newer, proof) === 'consistent';
}
