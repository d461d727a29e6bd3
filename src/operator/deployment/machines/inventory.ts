/**
 * The inventory: everything that `holdfast deploy apply` needs to know. An admin's folder has it as a file. It
 * contains no secret.
 */
import { fail } from '#protocol/base';
import { answersToRejoin } from '#protocol/member';
import * as v from '#protocol/schema';
import { isAbsent } from '#protocol/spares';
import { nodeEntryOf } from '../fleet-lineage/entries.ts';
import { type Folder, readFleetLineage } from '../fleet-lineage/lineage.ts';
import { PUBLISHER, readAuthority } from '../layout.ts';
import { publishedMembers } from '../logged/operator-files.ts';
import type { Release } from '../release/release.ts';
import { machineSchema } from './machines.ts';
import { historySchema, type Revision } from './revisions.ts';

export const INVENTORY_FILE = 'machines.json';

const target = v.object({
  ...machineSchema.entries,
  ...historySchema.entries,
  /** The release's archive, if the machine's folder does not have its own copy. */
  release: v.optional(v.string()),
});
export type Target = v.Output<typeof target>;

export const inventorySchema = v.object({
  type: v.literal('holdfast/machines/v1'),
  fleet: v.string(),
  measurement: v.string(),
  /** The authority of the nodes' certificates, in PEM. */
  ca: v.optional(v.string()),
  /** All nodes, including those of other admins. */
  nodes: v.array(v.object({ name: v.string(), url: v.string(), isAbsent: v.boolean() })),
  /**
   * How many other nodes must serve while one restarts: a quorum, and enough to confirm to the restarted node that
   * its token is current.
   */
  othersNeeded: v.int(0),
  machines: v.array(target),
});
export type Inventory = v.Output<typeof inventorySchema>;

/**
 * Returns the revisions without the publisher's, if a later fleet's deployment file now configures that machine.
 */
export function ownRevisions(folder: Folder, revisions: readonly Revision[]): Revision[] {
  const lineage = readFleetLineage(folder);
  const isNewest = publishedMembers(lineage).at(-1) === lineage.own;
  return revisions.filter(({ machine }) => machine.kind !== PUBLISHER || isNewest);
}

export function inventoryOf(
  folder: Folder & { readonly release: Release },
  revisions: readonly Revision[],
): Inventory {
  const { deployment, ceremonies, release } = folder;
  const { at, tls, sites } = deployment;
  const listed =
    nodeEntryOf(folder).fleets.find(({ fleet }) => fleet.id === ceremonies.fleetId) ??
    fail('alarm', 'the entry lacks this fleet');
  const absent = listed.nodes.filter((node) => isAbsent(listed, node)).map(({ name }) => name);
  return {
    type: 'holdfast/machines/v1',
    fleet: ceremonies.fleetId,
    measurement: release.measurement,
    ca: tls.caFile && readAuthority(at(tls.caFile), 'tls.caFile'),
    nodes: sites.map(({ name, url }) => ({ name, url, isAbsent: absent.includes(name) })),
    othersNeeded: Math.max(listed.fleet.quorum, listed.rejoinAnswers ?? answersToRejoin(listed.fleet)),
    machines: ownRevisions(folder, revisions).map(({ machine, history }) => ({ ...machine, ...history })),
  };
}
