/** Runs the snapshot job once: it takes a snapshot, stores it, reads it back, and prunes old ones. */
import type { EntryFleet, FleetEntry } from '#protocol/fleet';
import { incarnationOf, keyId } from '#protocol/statements';
import { describe } from '../../report.ts';
import type { SnapshotNode } from '../client.ts';
import { signedTimeMs, type Taken, takeUnnamedSnapshot } from '../take.ts';
import { withUnnamedFiles } from '../temporary-file.ts';
import { infoOf, type SnapshotFacts } from './info.ts';
import { makeRoom, prune } from './prune.ts';
import type { Listing, SnapshotStore } from './store.ts';

export interface Job {
  readonly entry: FleetEntry;
  readonly entryFleet: EntryFleet;
  readonly store: SnapshotStore;
  readonly keepDays: number;
}

/** Takes, stores and prunes snapshots. It deletes nothing while the nodes fail to provide a snapshot. */
export async function runJob(job: Job, nodes: readonly SnapshotNode[], warn: (message: string) => void) {
  const { entryFleet, store, keepDays } = job;
  const before = await store.list();
  try {
    return await storeAndPrune(job, nodes, before);
  } catch (error) {
    // Try to make room after any error: stores have no common error for being full, and the temporary folder may be on
    // the same disk.
    const askNodesTime = () => signedTimeMs(entryFleet, nodes);
    const deleted = await makeRoom(store, before, keepDays, askNodesTime).catch(() => []);
    if (deleted.length === 0) throw error;
    warn(`${describe(error)}. Trying again, after deleting what has expired: ${deleted.join(' ')}`);
    return storeAndPrune(job, nodes, await store.list());
  }
}

async function takeAndStore(
  { entry, entryFleet, store }: Job,
  nodes: readonly SnapshotNode[],
  before: Listing,
  file: string,
) {
  const readmissions: number[] = [];
  // Ask for each node's readmission number after fetching its part, so that a part from after a readmission is
  // never taken for one from before.
  const taken = await takeUnnamedSnapshot(entry, entryFleet, nodes, file, async (node) => {
    readmissions.push((await node.call('readmission', {})).entry);
  });
  const info = infoOf(factsOf(entryFleet, taken, readmissions), before.all);
  await store.add(info, file);
  return { taken, info };
}

async function storeAndPrune(job: Job, nodes: readonly SnapshotNode[], before: Listing) {
  const { taken, info } = await withUnnamedFiles((createFile) =>
    takeAndStore(job, nodes, before, createFile()),
  );
  const pruned = await prune(job.store, before, info, job.keepDays);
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
