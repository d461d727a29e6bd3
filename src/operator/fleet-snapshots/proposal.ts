/** Builds the operator's proposal for a restore: the snapshot, and the running tokens that open it. */

import type { Proposal } from '#protocol/attestation';
import { equalBytes, fail, type Id } from '#protocol/base';
import { type FleetEntry, type FleetInput, fleetById, makeEntry, nodeOf, restored } from '#protocol/fleet';
import type { SnapshotFile } from '#protocol/fleet-snapshots';
import * as v from '#protocol/schema';
import { fleetsOf } from '../publish/draft.ts';
import { latestReadmission, type SnapshotNode } from './client.ts';

const { snapshot: idSchema, tokens: tokensSchema } = restored.entries;

const restorePlan = v.strictObject({
  fleet: idSchema,
  restore: v.strictObject({ snapshot: idSchema, tokens: tokensSchema }),
  /** The nodes that were not asked. */
  absent: v.array(v.strictObject({ id: idSchema, name: v.string() })),
  /**
   * The number of the latest readmission that the snapshot or a node knows. A new one needs a higher number, or a
   * token would ignore it.
   */
  above: v.exactOptional(v.int(0)),
});
export type RestorePlan = v.Output<typeof restorePlan>;

/** A readmission of all nodes that are not absent, with or without a restore. */
export const readmissionPlan = v.strictObject({
  ...restorePlan.entries,
  restore: v.exactOptional(restorePlan.entries.restore),
});
export type ReadmissionPlan = v.Output<typeof readmissionPlan>;

export const raisedAbove = <T extends ReadmissionPlan>(plan: T, number: number): T =>
  number > (plan.above ?? 0) ? { ...plan, above: number } : plan;

/** Returns the proposal that the witness must approve. */
export const proposalOf = ({ fleet, restore }: RestorePlan): Proposal => ({
  fleet,
  change: { kind: 'restore', ...restore },
});

export interface RunningToken {
  /** The token's site or listener, for messages. */
  readonly name: string;
  readonly node: Id;
  readonly sealingKey: Uint8Array;
  readonly isNewSuccessor: boolean;
}

/**
 * Asks the running nodes for their tokens, and plans the restore.
 * @throws as `planRestoreBy`, and the errors of the nodes
 */
export async function planRestore(
  snapshot: Omit<SnapshotFile, 'pages'>,
  nodes: readonly SnapshotNode[],
): Promise<RestorePlan> {
  const tokens: RunningToken[] = [];
  for (const { url, call } of nodes) {
    const { node, sealingKey = new Uint8Array(), isNewSuccessor } = await call('restoreState', {});
    tokens.push({ name: url, node, sealingKey, isNewSuccessor });
  }
  return raisedAbove(planRestoreBy(snapshot, tokens), await latestReadmission(nodes));
}

/**
 * Plans a restore on these tokens.
 * @throws unless a quorum runs, with at least one spare of this snapshot, and with enough shares to open a key
 */
export function planRestoreBy(
  {
    entryFleet: { fleet, nodes: listed },
    digest,
    parts,
    recipients,
    readmitted,
  }: Omit<SnapshotFile, 'pages'>,
  present: readonly RunningToken[],
): RestorePlan {
  if (parts.every(({ records }) => records === 0)) fail('not-found', 'this snapshot has no records');
  const running = new Map<Id, Uint8Array>();
  const withoutShares: string[] = [];
  for (const { name, node, sealingKey, isNewSuccessor } of present) {
    if (nodeOf(fleet, node) === undefined) fail('wrong-fleet', `${name} is no node of the snapshot's fleet`);
    running.set(node, sealingKey);
    if (isNewSuccessor && !recipients.some(({ to }) => equalBytes(to, sealingKey))) withoutShares.push(name);
  }
  if (running.size < fleet.quorum) fail('no-quorum', `a restore needs ${fleet.quorum} running nodes`);
  // Match tokens by key, because the replacement of a withdrawn spare has the same incarnation number.
  const tokens = recipients
    .filter(({ node, to }) => equalBytes(running.get(node) ?? new Uint8Array(), to))
    .map(({ node, incarnation }) => ({ node, incarnation }));
  if (tokens.length === 0)
    fail('not-allowed', 'no spare of this snapshot runs as a node: replace the dead tokens first');
  if (running.size - withoutShares.length < fleet.threshold)
    fail(
      'no-quorum',
      `this snapshot was not made for the token of ${withoutShares.join(' and ')}, and a key needs the shares of ${fleet.threshold} sites. Use a later snapshot, or start another site`,
    );
  return {
    fleet: fleet.id,
    restore: { snapshot: digest, tokens },
    absent: listed.filter(({ id }) => !running.has(id)).map(({ id, name }) => ({ id, name })),
    ...(readmitted !== undefined && { above: readmitted }),
  };
}

/**
 * Adds a restore or readmission to the entry for the nodes of a pinned fleet.
 * @param entry the nodes' current entry
 */
export function pinnedEntryFor(
  entry: FleetEntry,
  { fleet, restore, absent, above = 0 }: ReadmissionPlan,
): FleetEntry {
  const { readmitted, restored: before, nodes } = fleetById(entry, fleet, { allowSimulated: true });
  const number = Math.max(entry.sequence, readmitted?.entry ?? 0, before?.entry ?? 0, above) + 1;
  const present = nodes
    .map(({ id }) => id)
    .filter((id) => !absent.some((absentNode) => absentNode.id === id));
  const members: Partial<FleetInput> = {
    absent: absent.length === 0 ? undefined : absent.map(({ id }) => ({ node: id, signed: entry.digest })),
    readmitted: { entry: number, nodes: present },
    ...(restore && { restored: { entry: number, ...restore } }),
  };
  return makeEntry({
    ...JSON.parse(entry.line),
    fleets: fleetsOf(entry).map((listedFleet) =>
      listedFleet.id === fleet ? { ...listedFleet, ...members } : listedFleet,
    ),
    ...(restore && { ignorable: [...new Set([...(entry.ignorable ?? []), 'fleets.restored'])] }),
  });
}
