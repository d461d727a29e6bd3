/**
 * Keeps a repeated `deploy replace` from discarding a successor that may be the only token that can decrypt its
 * site's shares, or the latest snapshot (docs/operate/restore.md, "Repeating the command").
 */
import { DAY_MS, fail } from '#protocol/base';
import type { Context } from '../ceremonies/later-ceremonies.ts';
import { latestRestore, unfinishedRestore } from '../restore/progress.ts';
import { hasSnapshotFor } from '../snapshots/snapshots.ts';
import { whyMaybeUnfinished } from './last-replacement.ts';

/**
 * How long a takeover counts as recent. After that, `deploy replace` is assumed to be for a new failure, and must
 * work on a machine that reaches no node.
 */
const RECENT_MS = 30 * DAY_MS;

interface Evidence {
  readonly metrics?: string;
  readonly copies?: string;
}

/** Whether the site's token has taken over recently, and its own spare can decrypt no known snapshot. */
export function isRecentSuccessor(
  { deployment, ceremonies }: Pick<Context, 'deployment' | 'ceremonies'>,
  node: string,
): boolean {
  const endedMs = ceremonies.lastTakeoverOf(node)?.endedMs ?? 0;
  return endedMs > Date.now() - RECENT_MS && !hasSnapshotFor(deployment, ceremonies, node);
}

/**
 * Refuses to replace a token that a snapshot or an unfinished replacement may still need.
 * @throws `not-allowed`
 */
export async function requireReplaceable(context: Context, node: string, evidence: Evidence): Promise<void> {
  const { ceremonies } = context;
  // Skip the check for an unfinished ceremony. The check passed when that ceremony began, and no other ceremony can
  // begin before it ends.
  if (ceremonies.unfinished !== undefined || ceremonies.tokensOf(node).spare === undefined) return;
  const why = whySnapshotNeedsIt(context, node) ?? (await whySharesNeedIt(context, node, evidence));
  if (why !== undefined)
    fail('not-allowed', `${why}. To replace the successor without this check, pass --again`);
}

/**
 * Explains why a restore may still need the active token, if it may. Counts of shares prove nothing here: before an
 * import the stores are empty, so no spare lacks a share.
 */
function whySnapshotNeedsIt(context: Context, node: string): string | undefined {
  const { deployment, ceremonies } = context;
  const { active } = ceremonies.tokensOf(node);
  const restore = latestRestore(deployment);
  const isNamed = restore?.sites.some(({ token, imports }) => imports && token === active);
  if (isNamed && unfinishedRestore(deployment))
    return `an unfinished restore needs ${active}: go on with "${restore?.command}"`;
  if (!isRecentSuccessor(context, node)) return undefined;
  const recent = deployment.sites.filter(({ name }) => isRecentSuccessor(context, name));
  return isNamed || 2 * recent.length > deployment.sites.length
    ? `${active} has replaced the token of ${node} already, and its spare opens no earlier snapshot. If most tokens are lost, go on with "holdfast deploy restore SNAPSHOT --dead NODE...". Otherwise run "holdfast deploy snapshot today.snapshot" first: this folder does not know the snapshots of the daily job`
    : undefined;
}

async function whySharesNeedIt(
  context: Context,
  node: string,
  { metrics, copies }: Evidence,
): Promise<string | undefined> {
  const { deployment, ceremonies } = context;
  const { active } = ceremonies.tokensOf(node);
  const succession = ceremonies.successionOf(node);
  const isInARow = ceremonies.lastTakeoverOf(node) === ceremonies.all.at(-1)?.verified;
  // A recent takeover in TPM custody needs no further evidence. The site's spare has already waited in the
  // log for a week, under an entry that the successor has signed.
  const hasWaited = ceremonies.policy !== undefined && ceremonies.tpmCustodyOf(active) !== undefined;
  const needsEvidence = isInARow || (!hasWaited && isRecentSuccessor(context, node));
  if (succession === undefined || !needsEvidence) return undefined;
  const listeners = metrics ? [metrics] : deployment.sites.map((site) => `http://${site.metrics}`);
  const why = await whyMaybeUnfinished(succession, { metrics: listeners, copies });
  return (
    why &&
    `${active} has replaced the token of ${node}, and that may be unfinished: ${why}. "holdfast deploy generate" writes its files again. Wait until "holdfast operator shares" calls the spare current`
  );
}
