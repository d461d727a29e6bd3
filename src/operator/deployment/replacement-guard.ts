/**
 * Keeps a repeated `deploy replace` from discarding a successor that may be the only token to open its site's shares, or
 * the latest snapshot (docs/operate/replace.md, "Repeating the command").
 */
import { fail } from '#protocol/base';
import { DAY_MS } from '../report.ts';
import type { History } from './history.ts';
import { whyMaybeUnfinished } from './last-replacement.ts';
import type { Context } from './later-ceremonies.ts';
import { unfinishedRestore } from './restore/progress.ts';
import { isReady } from './site-state.ts';
import { hasSnapshotFor } from './snapshots.ts';

/** Later than this, the command is about another failure, and must work on a machine that reaches no node. */
const RECENT_MS = 30 * DAY_MS;

interface Evidence {
  readonly metrics?: string;
  readonly copies?: string;
}

export const isRecentlyReplaced = (history: History, node: string): boolean =>
  (history.lastTakeoverOf(node)?.endedMs ?? 0) > Date.now() - RECENT_MS;

/** @throws `not-allowed` */
export async function requireReplaceable(context: Context, node: string, evidence: Evidence): Promise<void> {
  const { deployment, history } = context;
  // It passed this check when it began, and no other ceremony can begin before its end.
  if (history.unfinished !== undefined) return;
  const { inForce, spare } = history.tokensOf(node);
  if (spare === undefined) return;
  const restore = unfinishedRestore(deployment);
  if (restore?.sites.some(({ token, imports }) => imports && token === inForce))
    fail(
      'not-allowed',
      `an unfinished restore needs ${inForce}: go on with "${restore.command}". If that token is dead too, give --again`,
    );
  const why = await whyStillNeeded(context, node, evidence);
  if (why !== undefined)
    fail(
      'not-allowed',
      `${inForce} has replaced the token of ${node}, and that may be unfinished: ${why}. "holdfast deploy generate" writes its files again. Wait until "holdfast operator shares" calls the spare current, or if most tokens are lost, go on with "holdfast deploy restore". To replace the successor without this check, give --again`,
    );
}

async function whyStillNeeded(
  { deployment, history }: Context,
  node: string,
  { metrics, copies }: Evidence,
): Promise<string | undefined> {
  const succession = history.successionOf(node);
  const takeover = history.lastTakeoverOf(node);
  if (succession === undefined || takeover === undefined) return undefined;
  const { sites } = deployment;
  const unsettled = sites
    .map(({ name }) => name)
    .filter((name) => isRecentlyReplaced(history, name) && !hasSnapshotFor(deployment, history, name));
  const isInARow = takeover === history.ceremonies.at(-1)?.verified;
  // A spare in TPM custody waits in the log for a week, under an entry that the successor has signed.
  const hasWaited = history.policy !== undefined && history.tpmCustodyOf(history.tokensOf(node).inForce);
  if (!isInARow && (hasWaited || !unsettled.includes(node))) return undefined;

  const mayBeRestore = 2 * unsettled.length > sites.length;
  if (mayBeRestore && copies === undefined && (await isReady(deployment, node)))
    return 'its node is ready, and "holdfast deploy snapshot" has taken no snapshot for its new spare';
  const listeners = metrics ? [metrics] : sites.map((site) => `http://${site.metrics}`);
  return whyMaybeUnfinished(succession, { metrics: listeners, copies, mayBeRestore });
}
