/**
 * Compares bundles from several places: whether they show one history of the log, and which is the newest.
 */

import { openCheckpoint, parseProof } from '#protocol/tlog';
import { findSplit, type Seen, viewOf } from '#protocol/trust';
import type { BundleAudit } from './bundle.ts';
import { type Finding, finding } from './report.ts';

/** An audited bundle, and where it came from. */
export interface Audited extends BundleAudit {
  readonly from: string;
}

/** Returns the state of the log that a bundle shows. */
export function viewIn({ entry, bundle, roots }: NonNullable<BundleAudit['trusted']>): Seen {
  return viewOf(entry, openCheckpoint(parseProof(bundle.proof).checkpoint, roots.log), roots);
}

/**
 * Compares the views of the log in several bundles.
 * @param audited results of `auditBundle`, each with the place that served the bundle
 * @returns a finding, or none if there is only one view to compare
 * @example
 * const audited = served.map(({ url, text }) => ({ from: url, ...auditBundle(text, options) }));
 * const findings = compareBundles(audited);
 */
export function compareBundles(audited: readonly Audited[]): readonly Finding[] {
  const views = audited.flatMap(({ from, trusted }) => (trusted ? [{ from, view: viewIn(trusted) }] : []));
  if (views.length < 2) return [];
  const split = findSplit(views);
  if (split !== undefined) {
    const message =
      'These places show two different histories of one log, each fully signed: the view is split. Keep both bundles as proof.';
    return [finding('views', 'bad', message, { one: split[0].from, other: split[1].from })];
  }
  const sequences = new Set(views.map(({ view }) => view.sequence));
  if (sequences.size === 1)
    return [finding('views', 'good', 'All places show the same entry.', { places: views.length })];
  const message = 'Some places lag behind and show an older entry. The checks below are about the newest.';
  return [
    finding('views', 'noted', message, {
      places: views.length,
      entries: [...sequences].sort((a, b) => a - b).join(', '),
    }),
  ];
}

/**
 * Chooses the bundle that an audit goes on with.
 * @param audited results of `auditBundle`, each with the place that served the bundle
 * @returns the bundle with the highest sequence whose keys are certain, a fresh one before a stale one, or
 *   else the first one; undefined for an empty list
 * @example
 * const audited = served.map(({ url, text }) => ({ from: url, ...auditBundle(text, options) }));
 * const entry = newestAudited(audited)?.trusted?.entry;
 */
export function newestAudited(audited: readonly Audited[]): Audited | undefined {
  const sequence = ({ trusted }: Audited) => trusted?.entry.sequence ?? 0;
  const aged = ({ findings }: Audited) => findings.filter(({ result }) => result === 'stale').length;
  const isNewer = (candidate: Audited, best: Audited) =>
    (sequence(candidate) - sequence(best) || (candidate.trusted ? aged(best) - aged(candidate) : 0)) > 0;
  return audited.reduce<Audited | undefined>(
    (best, candidate) => (best === undefined || isNewer(candidate, best) ? candidate : best),
    undefined,
  );
}
