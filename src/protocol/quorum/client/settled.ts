/**
 * Decides from two readings of an account's slots whether all changes to it have been seen, so that no unseen
 * one can still take effect (docs/spec/rotation.md, step 7).
 */
import type { Id } from '../../base/bytes.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import type { Status } from './status.ts';

interface SlotReading {
  /** The generation whose registration the client has seen. */
  readonly generation: number;
  readonly reports: readonly Pick<Status, 'signer' | 'generation' | 'voted'>[];
}

/** Tells whether somebody may hold votes for a later registration. */
export function hasOpenVote({ generation, reports }: SlotReading): boolean {
  return reports.some(({ voted }) => voted > generation);
}

/**
 * Tells whether one quorum had exactly these registrations, and no later vote, between the two readings. Every
 * later registration needs the vote of one of these members, which accepts only the owner keys that were read.
 * @param second the same slots in the same order, all read after the first reading had ended
 */
export function isSettled(
  fleet: Fleet,
  first: readonly SlotReading[],
  second: readonly SlotReading[],
): boolean {
  if (first.some(({ generation }, i) => generation !== second[i]?.generation)) return false;
  const agrees = (member: Id, { generation, reports }: SlotReading): boolean =>
    reports.some(
      (report) => report.signer === member && report.generation === generation && report.voted <= generation,
    );
  const members = fleet.nodes.filter(({ id }) => [...first, ...second].every((slot) => agrees(id, slot)));
  return members.length >= fleet.quorum;
}
