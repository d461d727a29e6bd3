/**
 * Keeps the releases of the last entry permitted while a node may still run them. So an upgrade need not list the
 * old release, and the first publication after the upgrade drops it automatically.
 */
import { HoldfastError, type Id, systemRandom } from '#protocol/base';
import type { EntryFleet, EntryNode, FleetEntry } from '#protocol/fleet';
import { verifyLive } from '#transparency/evidence';
import type { OperatorContext } from './context.ts';
import type { PlannedFleet } from './draft.ts';

/**
 * Asks a node which release it runs.
 * @returns undefined if it is unreachable, or its token has not signed the answer
 */
async function measurementOf(
  { nodes, verify }: OperatorContext,
  fleet: EntryFleet,
  node: EntryNode,
  url: string,
): Promise<Id | undefined> {
  const nonce = systemRandom(32);
  try {
    return verifyLive(await nodes.live(url, nonce), fleet, node, nonce, verify).live.measurement;
  } catch (error) {
    if (error instanceof HoldfastError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

async function withRunning(
  context: OperatorContext,
  planned: PlannedFleet,
  listed: EntryFleet,
): Promise<PlannedFleet> {
  const old = listed.measurements.filter(
    ({ digest }) => !planned.measurements.some((wanted) => wanted.digest === digest),
  );
  if (old.length === 0) return planned;
  const running = await Promise.all(
    listed.nodes.map((node) => {
      // Prefer the configured URL, because the node may have moved since the last entry.
      const { url } = planned.nodes.find(({ id }) => id === node.id) ?? node;
      return measurementOf(context, listed, node, url);
    }),
  );
  const kept = old.filter(({ digest }) => {
    const names = listed.nodes.filter((_, i) => (running[i] ?? digest) === digest).map(({ name }) => name);
    const release = `the release ${digest.slice(0, 12)}`;
    const message =
      names.length > 0
        ? `${release} stays permitted, because it may still run at ${names.join(', ')}`
        : `no node runs ${release} any more`;
    context.report({ step: 'draft', message });
    return names.length > 0;
  });
  return { ...planned, measurements: [...planned.measurements, ...kept] };
}

/** Returns the configured fleets, with the measurements that nodes may still run added. */
export function withRunningReleases(
  context: OperatorContext,
  last: FleetEntry | undefined,
): Promise<PlannedFleet[]> {
  return Promise.all(
    context.fleets.map((planned) => {
      const listed = last?.fleets.find(({ fleet, state }) => fleet.id === planned.id && state !== 'retired');
      return listed && planned.wantedState !== 'retired' ? withRunning(context, planned, listed) : planned;
    }),
  );
}
