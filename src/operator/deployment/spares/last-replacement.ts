/**
 * Checks that a node's last token replacement is finished: the successor has its shares, and has copied them for
 * its own spare. Until then it may be the only token that can decrypt them, and replacing it would lose them.
 */
import { open } from 'node:fs/promises';
import { decodeText } from '#protocol/api';
import { equalBytes } from '#protocol/base';
import { drillShare, type Succession } from '#protocol/spares';
import { reachableListeners } from '../../clients/readiness.ts';
import { fetchCounts } from '../../clients/shares.ts';

interface Sources {
  /** The URLs of the nodes' metrics listeners. */
  readonly metrics: readonly string[];
  /** A file from `holdfast node export-copies`. */
  readonly copies?: string | undefined;
}

/** Returns why the last replacement may be unfinished, or undefined if it is known to be finished. */
export async function whyMaybeUnfinished(
  succession: Succession,
  { metrics, copies }: Sources,
): Promise<string | undefined> {
  if (copies !== undefined && (await hasAllForSpare(copies, succession))) return undefined;
  const urls = (await reachableListeners(metrics)).map((url) => new URL('/shares', url).href);
  const counts = await fetchCounts(urls).catch(() => undefined);
  const site = counts?.spares?.find(({ node }) => node === succession.node);
  if (site === undefined && counts?.unreachable.length) return 'too few nodes answer';
  if (site === undefined) return 'no metrics listener of this fleet answers (--metrics names one)';
  const successor = succession.steps.length - 1;
  if (site.incarnation !== successor || !site.hasSpare) return 'its successor has not taken over yet';
  return site.lacking === 0 ? undefined : `its new spare lacks ${site.lacking} shares`;
}

/**
 * Whether every share in an exported file has a copy for the spare. The ceremony checks later that the file is
 * intact, and that the copies open.
 */
async function hasAllForSpare(path: string, { incarnations }: Succession): Promise<boolean> {
  const spareKey = incarnations.at(-1)?.sealingKey ?? new Uint8Array();
  await using file = await open(path);
  let shares = 0;
  for await (const line of file.readLines()) {
    // Skip the header and the trailer.
    if (/^\{"(format|shares)"/.test(line)) continue;
    const { copies } = decodeText(drillShare, line, `a share in ${path}`);
    if (!copies.some(({ to }) => equalBytes(to, spareKey))) return false;
    shares += 1;
  }
  return shares > 0;
}
