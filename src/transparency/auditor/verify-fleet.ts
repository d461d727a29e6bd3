/** Runs all checks of `holdfast verify`, in the order in which they are reported. */

import { systemClock, systemRandom } from '#protocol/base';
import { verifyP256 } from '#protocol/statements';
import type { BundlePolicy, Seen } from '#protocol/trust';
import { BUNDLE_PROVES_NOT } from '../audit/bundle.ts';
import { auditCurrent, auditGiven, logAddressIn } from '../audit/current.ts';
import { LIVE_PROVES_NOT } from '../audit/live.ts';
import { type Finding, type Report, reportOf } from '../audit/report.ts';
import { type Audited, compareBundles, newestAudited } from '../audit/views.ts';
import { auditEvidence, type VerifyTranscript } from './evidence.ts';
import { type FoundBundle, findBundle } from './find-bundle.ts';
import { fetchFromAgent, isUrl, logSource, type Web } from './sources.ts';

export interface VerifyFleetOptions {
  /** Files, folders and addresses. */
  readonly places: readonly string[];
  /** The text of the trusted root.json. */
  readonly root: string;
  readonly seen?: Seen | undefined;
  readonly policy: BundlePolicy;
  /** Ask the nodes too. */
  readonly live: boolean;
  readonly web: Web;
  readonly verifyTranscript: VerifyTranscript;
}

export interface VerifyFleetResult {
  readonly report: Report;
  /** The newest bundle, which was checked in full. */
  readonly newest: Audited | undefined;
}

export async function verifyFleet({
  places: sources,
  root,
  seen,
  policy,
  live,
  web,
  verifyTranscript,
}: VerifyFleetOptions): Promise<VerifyFleetResult> {
  const found = await Promise.all(sources.map((location) => findBundle(location, web)));
  const bundles = found.filter((answer): answer is FoundBundle => 'text' in answer);
  const missing = found.filter((answer): answer is Finding => !('text' in answer));
  const options = { roots: root, policy, nowMs: systemClock(), verify: verifyP256 };
  const audit = (from: string, text: string, before: Seen | undefined): Audited => ({
    from,
    ...auditGiven(text, { ...options, seen: before }),
  });
  // If the nodes are asked, compare only their current bundle with `seen`. The given bundles may be older.
  const audited = bundles.map(({ from, text }) => audit(from, text, live ? undefined : seen));
  const given = newestAudited(audited);
  const address = logAddressIn(bundles.find(({ from }) => from === given?.from)?.files);
  const log = address !== undefined && isUrl(address) ? logSource(address, web) : undefined;
  const now =
    live && given
      ? await auditCurrent(given, {
          ...options,
          fetchText: web.text,
          fetchFromAgent,
          random: systemRandom,
          log,
        })
      : undefined;
  const current = now?.current ?? given;
  const newest =
    live && seen && current?.trusted ? audit(current.from, current.trusted.bundle.line, seen) : current;
  const findings = [
    ...missing,
    ...compareBundles(audited),
    ...audited.filter((other) => other !== current).flatMap(failuresOf),
    ...(newest?.findings ?? []),
    ...bundles.flatMap((bundle, i) => auditEvidence(bundle, audited[i]?.trusted, verifyTranscript)),
    ...(now?.findings ?? []),
  ];
  return { report: reportOf(findings, [...BUNDLE_PROVES_NOT, ...(live ? [LIVE_PROVES_NOT] : [])]), newest };
}

/**
 * Returns only the failed checks of a bundle that is not the newest one, with the place that it came from.
 */
function failuresOf({ from, findings }: Audited): readonly Finding[] {
  return findings
    .filter(({ result }) => result === 'bad')
    .map((finding) => ({ ...finding, evidence: { ...finding.evidence, from } }));
}
