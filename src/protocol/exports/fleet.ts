/** A fleet's members and keys, and the fleet entry that lists them. */

export { reviveEntry } from '../fleet/cloned-entry.ts';
export {
  activeFleet,
  custodyOf,
  type EntryCustody,
  type EntryFleet,
  type EntryNode,
  type FleetEntry,
  type FleetInput,
  fleetById,
  fleetsBeside,
  makeEntry,
  nodeText,
  type PublishedCustody,
  type PublishedSuccession,
  parseEntry,
  requireKnown,
  simulatedNodes,
} from '../fleet/entry.ts';
export { custodyPolicy, type Restored, restored } from '../fleet/entry-fields.ts';
export {
  type Fleet,
  type FleetNode,
  makeFleet,
  nodeOf,
  SEALING_SUITES,
  type SealingSuite,
  shareIndex,
  withoutSuccessors,
} from '../fleet/fleet.ts';
export { isShallow } from '../fleet/unknown-members.ts';
