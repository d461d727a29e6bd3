/** Repairs a fleet entry that an app has passed through `structuredClone`, as from a worker or IndexedDB. */
import { SuccessorKeys } from '../statements/successor-keys.ts';
import type { EntryFleet, FleetEntry } from './entry.ts';
import { pinTokens } from './entry-successions.ts';
import { withoutSuccessors } from './fleet.ts';

/** Rebuilds each fleet's `successors` from the tokens that the entry lists, because cloning loses them. */
export function reviveEntry(entry: FleetEntry): FleetEntry {
  return { ...entry, fleets: entry.fleets.map(reviveFleet) };
}

function reviveFleet(listed: EntryFleet): EntryFleet {
  if (listed.fleet.successors instanceof SuccessorKeys) return listed;
  const fleet = withoutSuccessors(listed.fleet);
  pinTokens(fleet, listed);
  return { ...listed, fleet };
}
