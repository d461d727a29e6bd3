/**
 * Readmission by the operator and the witness: what the active fleet entry says, and when this node records
 * it (quorum/member/readmission.ts).
 */

import type { TokenCounters } from '#hsm/token';
import type { Id } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { isAbsent } from '#protocol/spares';
import { ownPartIn } from '../fleet/entry-check.ts';
import type { LogEvent } from '../log.ts';

export interface Readmission {
  /** Number of the fleet entry that began the readmission. */
  readonly entry: number;
  /** Whether this node is readmitted. */
  readonly self: boolean;
  /** Number of other nodes that the entry states as absent. Nobody waits for their answers. */
  readonly othersAbsent: number;
}

export function readmissionIn(entry: FleetEntry | undefined, self: Id): Readmission | undefined {
  const fleet = entry && ownPartIn(entry, self)?.entryFleet;
  if (fleet?.readmitted === undefined) return undefined;
  const { readmitted, nodes } = fleet;
  return {
    entry: readmitted.entry,
    self: readmitted.nodes.includes(self),
    othersAbsent: nodes.filter((node) => node.id !== self && isAbsent(fleet, node)).length,
  };
}

/**
 * Returns the readmission in a pinned entry, unless it belongs to a restore and the token has already
 * recorded it. A pinned entry changes only with a restart, which needs custodians, so such a readmission ends
 * by itself at the token's next start. It stays active while a node is absent, because the others need it at
 * each start.
 * @param followed the latest readmission that the token had recorded when this core started
 */
export function pinnedReadmissionIn(entry: FleetEntry, self: Id, followed: number): Readmission | undefined {
  const readmission = readmissionIn(entry, self);
  if (readmission === undefined) return undefined;
  const isOfRestore = ownPartIn(entry, self)?.entryFleet.restored?.entry === readmission.entry;
  return isOfRestore && readmission.othersAbsent === 0 && followed >= readmission.entry
    ? undefined
    : readmission;
}

export function isAbsentIn(entry: FleetEntry | undefined, node: Id): boolean {
  const fleet = entry && ownPartIn(entry, node)?.entryFleet;
  return fleet !== undefined && isAbsent(fleet, { id: node });
}

/**
 * Records a readmission in the token, so that this member raises the guess counts of the slots that it
 * touches from now on. A readmitted member that does not vote yet records it later, when it has heard the
 * others (tasks/rejoin.ts).
 * @returns false while a readmission is left to record
 */
export async function recordReadmission(
  readmission: Readmission | undefined,
  counters: Pick<TokenCounters, 'readmitted' | 'readmit'>,
  votes: boolean,
  logEvent: LogEvent,
): Promise<boolean> {
  if (readmission === undefined || readmission.entry <= counters.readmitted) return true;
  if (readmission.self && !votes) return false;
  await counters.readmit(readmission.entry, readmission.self);
  logEvent('readmission', { entry: readmission.entry });
  return true;
}
