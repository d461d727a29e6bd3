/**
 * Keeps the floor and the fences of a resynchronisation in the token, where no server can hide them, and also the
 * latest readmission that is applied to all slots. Each is the `voted` of a reserved slot, so it can only rise.
 */

import type { TokenCounters } from '#hsm/token';
import { concatBytes, type Id, idToBytes, NO_ID, utf8 } from '#protocol/base';
import type { Fleet } from '#protocol/fleet';
import type { Limits } from '#protocol/member';
import { hash } from '#protocol/statements';
import { NEW_COUNTERS } from '#protocol/votes';
import { SlotLocks } from '../member/slot-locks.ts';

const RESERVED = utf8('holdfast/v1/reserved-slot');
/** The floor is kept under this name, and each fence under the id of its member. */
const FLOOR = NO_ID;
const APPLIED = hash(utf8('readmission applied'));

const slotOf = (name: Id): Id => hash(concatBytes(RESERVED, idToBytes(name)));
const namesIn = (fleet: Fleet): readonly Id[] => [FLOOR, APPLIED, ...fleet.nodes.map(({ id }) => id)];

/** The reserved slots in which the token records the progress of a restore (fleet-snapshots/restore-state.ts). */
export const RESTORE_SLOTS = {
  imported: slotOf(hash(utf8('restore imported'))),
  clock: slotOf(hash(utf8('restore clock'))),
};

/** The reserved slot whose generation stores the incarnation that a restore names for this node. */
export const restoredTokenSlot = (node: Id): Id => slotOf(hash(utf8(`restored token ${node}`)));

/**
 * The reserved slot for this node's latest vote in the last imported snapshot. Its generation stores the
 * import's entry number, and `guess` the vote's commit sequence.
 */
export const snapshotVoteSlot = (node: Id): Id => slotOf(hash(utf8(`snapshot vote ${node}`)));

export const reservedSlots = (fleet: Fleet): readonly Id[] => [
  ...namesIn(fleet).map(slotOf),
  ...Object.values(RESTORE_SLOTS),
  ...fleet.nodes.flatMap(({ id }) => [restoredTokenSlot(id), snapshotVoteSlot(id)]),
];

export class TokenLimits {
  /**
   * The floor and the fences. Undefined if the token never took part in a resynchronisation. Valid only if
   * `isLoaded`.
   */
  current: Limits | undefined;
  /** The latest readmission that has been applied to all slots (tasks/apply-readmission.ts). */
  appliedReadmission = 0;
  isLoaded = false;
  /** How many reserved slots the token counts among its slots. */
  slots = 0;
  readonly #fleet: Fleet;
  readonly #counters: TokenCounters;
  readonly #locks = new SlotLocks();
  #loading: Promise<void> | undefined;

  constructor(fleet: Fleet, counters: TokenCounters) {
    this.#fleet = fleet;
    this.#counters = counters;
  }

  load(): Promise<void> {
    this.#loading ??= this.#locks
      .hold([FLOOR], () => this.#read())
      .finally(() => {
        this.#loading = undefined;
      });
    return this.#loading;
  }

  /** Raises the floor and the fences, and resolves when they are durable. Lower values are ignored. */
  raise({ floor, fences }: Limits): Promise<void> {
    return this.#raise([...fences, [FLOOR, floor]]);
  }

  markApplied(readmission: number): Promise<void> {
    return this.#raise([[APPLIED, readmission]]);
  }

  #raise(values: readonly (readonly [Id, number])[]): Promise<void> {
    return this.#locks.hold([FLOOR], async () => {
      // Invalidate the cached values first, because a failed commit leaves the token's state unknown.
      this.isLoaded = false;
      for (const [name, voted] of values) {
        const slot = slotOf(name);
        if (voted > (await this.#counters.read(slot)).voted)
          await this.#counters.commit(slot, { ...NEW_COUNTERS, voted });
      }
      await this.#read();
    });
  }

  async #read(): Promise<void> {
    const read = async (name: Id) => [name, (await this.#counters.read(slotOf(name))).voted] as const;
    const fences = new Map(
      (await Promise.all(namesIn(this.#fleet).map(read))).filter(([, voted]) => voted > 0),
    );
    const floor = fences.get(FLOOR) ?? 0;
    this.slots = fences.size;
    this.appliedReadmission = fences.get(APPLIED) ?? 0;
    fences.delete(FLOOR);
    fences.delete(APPLIED);
    this.current = floor === 0 && fences.size === 0 ? undefined : { floor, fences };
    this.isLoaded = true;
  }
}
