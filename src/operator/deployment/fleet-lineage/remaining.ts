/** Decides how many keys a fleet has left, from what its nodes count. It asks nobody itself. */
import { fail, HoldfastError, type Id } from '#protocol/base';
import type { EntryFleet } from '#protocol/fleet';
import type { LastCount } from '../../ceremony/plans/retirement.ts';
import type { Counts } from '../../clients/shares.ts';

export interface Answer {
  readonly node: Id;
  readonly votes: boolean;
  /** Whether it has yet to import a snapshot. */
  readonly isPending: boolean;
  readonly counts: Counts;
}

export interface Remaining {
  readonly left: number;
  readonly moved: number;
  /** Also those that were deleted or locked. */
  readonly total: number;
}

/**
 * Each node counts for the whole fleet, and the highest count holds.
 * @param excused sites that need not answer
 * @throws `no-quorum` if the count may be too low
 */
export function remainingOf(
  { fleet, nodes }: Pick<EntryFleet, 'fleet' | 'nodes'>,
  answers: readonly Answer[],
  excused: readonly string[],
): Remaining {
  const needed = nodes.filter(({ name }) => !excused.includes(name));
  const faultOf = (answer: Answer | undefined): string | undefined => {
    if (answer === undefined) return 'does not answer';
    const { unreachable, lostRecords, isPartlyHealed } = answer.counts;
    if (!answer.votes || answer.isPending) return 'does not vote';
    if (lostRecords) return `has lost ${lostRecords} records`;
    if (isPartlyHealed) return 'had no room for some records while it healed';
    const hearsEnough =
      nodes.length - unreachable.length >= fleet.quorum && !needed.some(({ id }) => unreachable.includes(id));
    return hearsEnough ? undefined : 'does not hear all others';
  };
  const answerOf = (id: Id) => answers.find(({ node }) => node === id);
  const faults = needed.flatMap(({ id, name }) => {
    const fault = faultOf(answerOf(id));
    return fault === undefined ? [] : `${name} ${fault}`;
  });
  const whole = nodes
    .flatMap(({ id }) => answerOf(id) ?? [])
    .filter((answer) => faultOf(answer) === undefined);
  if (faults.length > 0 || whole.length < fleet.quorum)
    fail(
      'no-quorum',
      `the keys of fleet ${fleet.id.slice(0, 8)} cannot be counted: ${faults.join(', ') || 'too few nodes vote'}`,
    );
  const counted = whole.map(({ counts: { slots, moved, deleted, erased } }) => {
    const left = slots.reduce((sum, count) => sum + count, 0);
    return { left, moved, total: left + moved + deleted + erased };
  });
  return counted.reduce((highest, next) => (next.left > highest.left ? next : highest));
}

type Left = LastCount['left'];

/** @param abandon what the operator gives up @throws `not-allowed` */
export function requireAbandoned(left: Left, abandon: Left = 0): void {
  if (abandon === 'unknown' || (left !== 'unknown' && left <= abandon)) return;
  fail(
    'not-allowed',
    left === 'unknown'
      ? 'nobody knows how many keys are left: start the nodes. If the fleet is lost for good, add --abandon unknown'
      : `keys that have not moved: ${left}. Wait for their owners, or destroy these keys with --abandon ${left}`,
  );
}

export interface StoppingFleet {
  /** @throws if too few nodes answer */
  count(): Promise<number>;
  /** `serving` while a quorum is ready, `stopped` when no node answers. */
  state(): Promise<'serving' | 'stopping' | 'stopped'>;
  pause(): Promise<void>;
}

/** A count may fail because a node stops in its middle. */
const FAILURES_MAX = 3;

/**
 * Devices with an old profile can store keys for as long as the nodes run, so this counts until they have stopped.
 * @returns the last count @throws as soon as a count has more than `abandon`
 */
export async function countUntilStopped(fleet: StoppingFleet, first: Left, abandon?: Left): Promise<Left> {
  let left = first;
  let failures = 0;
  for (let state = await fleet.state(); state !== 'stopped'; state = await fleet.state()) {
    try {
      left = await fleet.count();
      failures = 0;
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      if (state === 'serving') failures += 1;
      if (failures >= FAILURES_MAX) left = 'unknown';
    }
    requireAbandoned(left, abandon);
    await fleet.pause();
  }
  return left;
}
