/** Tells from a slot's statuses whether enough nodes are up to certify that the passcode is locked. */
import type { Fleet } from '../../fleet/fleet.ts';
import { weakQuorum } from '../certificate.ts';
import type { Status } from './status.ts';

/** Nodes that do not answer or do not vote, of all nodes of the fleet. */
export interface MissingNodes {
  readonly missing: number;
  readonly of: number;
}

/**
 * Counts the missing nodes. A lock needs a quorum of voters, each of which must hear from n-q+1 others
 * (member/lock.ts).
 * @returns undefined if enough nodes are up to certify a lock
 */
export function missingForLock(fleet: Fleet, reports: readonly Status[]): MissingNodes | undefined {
  const voters = reports.filter(({ voting }) => voting).length;
  if (voters >= fleet.quorum && reports.length > weakQuorum(fleet)) return undefined;
  return { missing: fleet.nodes.length - voters, of: fleet.nodes.length };
}
