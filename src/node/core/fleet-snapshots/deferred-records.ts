/**
 * Tracks the peers' records that a new successor or a healing member has skipped for now (late-records.ts).
 * The member fetches them once it votes, because a readmission would leave it without them. Until then its
 * feed cursors are not saved, so after a restart it reads those records again.
 */
import type { Id } from '#protocol/base';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { ServerPort } from '../ports.ts';

type Dependencies = Pick<MemberDependencies, 'fleet' | 'self' | 'isAbsent' | 'store' | 'token'>;

export class DeferredRecords {
  readonly #dependencies: Dependencies;
  /** The highest deferred generation of each slot. */
  readonly #generations = new Map<Id, number>();
  /** The unsaved feed cursor of each peer. */
  readonly #cursors = new Map<Id, number>();

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  get isEmpty(): boolean {
    return this.#generations.size === 0;
  }

  has(slot: Id): boolean {
    return this.#generations.has(slot);
  }

  add(slot: Id, generation: number): void {
    this.#generations.set(slot, Math.max(generation, this.#generations.get(slot) ?? 0));
  }

  cursor(peer: Id): Promise<number> {
    const unsaved = this.#cursors.get(peer);
    return unsaved === undefined ? this.#dependencies.store.cursor(peer) : Promise.resolve(unsaved);
  }

  keepCursor(peer: Id, cursor: number): Promise<void> {
    if (this.isEmpty) {
      this.#cursors.delete(peer);
      return this.#dependencies.store.keepCursor(peer, cursor);
    }
    this.#cursors.set(peer, cursor);
    return Promise.resolve();
  }

  /**
   * Fetches the deferred records from the peers. Gives up on a record only when all peers have answered,
   * because just one may have it. Stops early if no peer answers.
   */
  async fetch(server: Pick<ServerPort, 'pull'>, stop: AbortSignal): Promise<void> {
    const { fleet, self, isAbsent, token } = this.#dependencies;
    const peers = fleet.nodes.filter(({ id }) => id !== self && !isAbsent?.(id)).length;
    for (const [slot, generation] of this.#generations) {
      if (stop.aborted) return;
      const hasArrived = async (): Promise<boolean> => (await token.counters.read(slot)).active >= generation;
      const answered = (await hasArrived()) ? peers : await server.pull(slot);
      if (answered === 0) return;
      if (answered >= peers || (await hasArrived())) this.#generations.delete(slot);
    }
  }
}
