/** Decides from the nodes' counts how many keys a fleet has left, and whether it may be retired. It does no I/O. */
import { fail, HoldfastError, type Id } from '#protocol/base';
import type { EntryFleet } from '#protocol/fleet';
import type { LastCount } from '../../ceremony/plans/retirement.ts';
import type { Counts } from '../../clients/shares.ts';

export interface Answer {
  readonly node: Id;
  readonly votes: boolean;
  /** Whether the node has yet to import a snapshot. */
  readonly isPending: boolean;
  readonly counts: Counts;
}

export interface Remaining {
  readonly left: number;
  readonly moved: number;
  /** All keys, including those that were deleted or locked. */
  readonly total: number;
}

/**
 * Combines the nodes' answers into one count. Each node counts for the whole fleet, and the highest count is used.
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
    return hearsEnough ? undefined : 'cannot reach all other nodes';
  };
  const answerOf = (id: Id) => answers.find(({ node }) => node === id);
  const faults = needed.flatMap(({ id, name }) => {
    const fault = faultOf(answerOf(id));
    return fault === undefined ? [] : `${name} ${fault}`;
  });
  const reliable = nodes
    .flatMap(({ id }) => answerOf(id) ?? [])
    .filter((answer) => faultOf(answer) === undefined);
  if (faults.length > 0 || reliable.length < fleet.quorum)
    fail(
      'no-quorum',
      `the keys of fleet ${fleet.id.slice(0, 8)} cannot be counted: ${faults.join(', ') || 'too few nodes vote'}`,
    );
  const counted = reliable.map(({ counts: { slots, moved, deleted, erased } }) => {
    const left = slots.reduce((sum, count) => sum + count, 0);
    return { left, moved, total: left + moved + deleted + erased };
  });
  return counted.reduce((highest, next) => (next.left > highest.left ? next : highest));
}

type Left = LastCount['left'];

/**
 * Refuses a retirement that would destroy more keys than the operator has agreed to.
 * @param abandon the value of `--abandon`
 * @throws `not-allowed`
 */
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
  /**
   * Counts the keys that are left.
   * @throws if too few nodes answer
   */
  count(): Promise<number>;
  /** Returns `serving` while a quorum is ready, `stopped` when no node answers, and otherwise `stopping`. */
  state(): Promise<'serving' | 'stopping' | 'stopped'>;
  pause(): Promise<void>;
}

/** After this many failures in a row, the count is unknown. A single count may fail because a node stops during it. */
const FAILURES_MAX = 3;

/**
 * Counts the remaining keys again and again until the nodes have stopped, because devices with an old profile can
 * store keys for as long as the nodes run.
 * @returns the last count
 * @throws as soon as a count exceeds `abandon`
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
