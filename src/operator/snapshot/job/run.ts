/** One run of the snapshot job, up to its reports: take, store, read back, prune. */
import type { EntryFleet, FleetEntry } from '#protocol/fleet';
import { incarnationOf, keyId } from '#protocol/statements';
import type { SnapshotNode } from '../client.ts';
import { type Taken, takeSnapshot } from '../take.ts';
import { infoOf, type SnapshotFacts } from './info.ts';
import { prune } from './prune.ts';
import type { SnapshotStore } from './store.ts';
import { withTemporaryFile } from './temporary-file.ts';

export interface Job {
  readonly entry: FleetEntry;
  readonly entryFleet: EntryFleet;
  readonly store: SnapshotStore;
  readonly keepDays: number;
}

/** It deletes nothing unless the new snapshot is stored and verified. */
export async function runJob({ entry, entryFleet, store, keepDays }: Job, nodes: readonly SnapshotNode[]) {
  const before = await store.list();
  const { taken, info } = await withTemporaryFile(async (file) => {
    const readmissions: number[] = [];
    // Asked afterwards, so that no part from after a readmission passes for one from before.
    const taken = await takeSnapshot(entry, entryFleet, nodes, file, async (node) => {
      readmissions.push((await node.call('readmission', {})).entry);
    });
    const info = infoOf(factsOf(entryFleet, taken, readmissions), before.all);
    await store.add(info, file);
    return { taken, info };
  });
  const pruned = await prune(store, before, info, keepDays);
  const previous = before.all.at(-1);
  for (const incident of info.incidents)
    if (previous && !previous.incidents.includes(incident))
      pruned.warnings.push(
        `this is the first snapshot after ${incident}. It has ${info.records} records, and the one before ${previous.records}`,
      );
  return { taken, info, ...pruned };
}

function factsOf({ fleet, nodes }: EntryFleet, taken: Taken, readmissions: readonly number[]): SnapshotFacts {
  const nameOf = (node: string): string => nodes.find(({ id }) => id === node)?.name ?? node;
  return {
    fleet: fleet.id,
    digest: taken.digest,
    takenMs: taken.takenMs,
    storedMs: Date.now(),
    records: taken.records,
    isWhole: taken.isRestorable,
    hasAllCopies: taken.parts.every(({ incomplete }) => incomplete === 0),
    spares: Object.fromEntries(taken.recipients.map(({ node, to }) => [nameOf(node), keyId(to)])),
    signers: taken.parts.map(({ signer, signed }) => `${nameOf(signer)}/${incarnationOf(signed)}`),
    readmissions,
  };
}
