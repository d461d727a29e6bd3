/**
 * Tracks this token's progress in the restore that the fleet entry states (docs/spec/restore.md). The
 * progress is kept in the token's reserved slots, where no server can change it. The generation of
 * `RESTORE_SLOTS` is the number of the entry that began the restore.
 */
import { NO_ID } from '#protocol/base';
import type { Restored } from '#protocol/fleet';
import { type Member, type Moment, passedMs, SAVE_PROGRESS_MS, type WaitProgress } from '#protocol/member';
import { incarnationOf } from '#protocol/statements';
import { afterActivation, NEW_COUNTERS, type SnapshotVotes } from '#protocol/votes';
import { RESTORE_SLOTS, restoredTokenSlot, snapshotVoteSlot } from '../counters/token-limits.ts';
import type { MemberDependencies } from '../member/dependencies.ts';

export class RestoreState {
  readonly #dependencies: MemberDependencies;
  readonly #now: () => Moment;
  /** What the token remembers of its last import: all but the snapshot's digest. */
  #imported: Restored | undefined;
  #takenSeconds = 0;
  #snapshotVotes: SnapshotVotes | undefined;
  #hasRead = false;
  /**
   * The saved time since the restore, as read from the token at the start. It is used until this token votes
   * again.
   */
  #saved = NEW_COUNTERS;
  /** The time since this token first voted after the restore. */
  #clock: (WaitProgress & { readonly entry: number }) | undefined;

  constructor(dependencies: MemberDependencies, now: () => Moment) {
    this.#dependencies = dependencies;
    this.#now = now;
  }

  /**
   * Whether the state is known. A first token needs no `load`, because only a successor can have imported a
   * snapshot.
   */
  get isLoaded(): boolean {
    return this.#hasRead || incarnationOf(this.#dependencies) === 0;
  }

  /**
   * The fleet's latest restore. Valid only if `isLoaded`. (Attack: the host starts the core with an entry from before
   * the restore, so that a revived key need not wait.)
   */
  get latest(): Restored | undefined {
    const stated = this.#dependencies.restored?.();
    return (stated?.entry ?? 0) < this.#importedEntry ? this.#imported : stated;
  }

  get #importedEntry(): number {
    return this.#imported?.entry ?? 0;
  }

  /** The restore, if it names this very token. */
  get own(): Restored | undefined {
    const restored = this.latest;
    const named = restored?.tokens.find(({ node }) => node === this.#dependencies.self);
    return named?.incarnation === incarnationOf(this.#dependencies) ? restored : undefined;
  }

  /** Whether this token has yet to import the snapshot. Before `load`, it may wrongly be true. */
  get isPending(): boolean {
    return (this.own?.entry ?? 0) > this.#importedEntry;
  }

  /** Whether this token has imported a snapshot, and recorded the restore's readmission. */
  get isComplete(): boolean {
    return (
      this.#imported !== undefined && this.#dependencies.token.counters.readmitted >= this.#imported.entry
    );
  }

  /** The time of the latest restore's snapshot; 0 unless this token imported it. Release 0.5 did not keep it. */
  get takenSeconds(): number {
    return this.latest?.entry === this.#importedEntry ? this.#takenSeconds : 0;
  }

  /**
   * The sequence of each node's latest vote in the latest restore's snapshot. Undefined unless this token
   * imported that snapshot. Release 0.6 did not keep them.
   */
  get snapshotVotes(): SnapshotVotes | undefined {
    return this.latest?.entry === this.#importedEntry ? this.#snapshotVotes : undefined;
  }

  get forMember(): Member['restore'] {
    const own = this.own;
    if (own === undefined) return undefined;
    const clock = this.#clock;
    const savedMs = this.#saved.active === own.entry ? 1000 * this.#saved.tried : 0;
    return {
      tokens: own.tokens,
      passedMs: clock?.entry === own.entry ? passedMs(clock, this.#now()) : savedMs,
    };
  }

  async load(): Promise<void> {
    if (this.isLoaded && !this.isPending) return;
    const {
      fleet,
      token: { counters },
    } = this.#dependencies;
    const { active: entry, tried: takenSeconds } = await counters.read(RESTORE_SLOTS.imported);
    const tokens: Restored['tokens'][number][] = [];
    for (const { id: node } of entry > 0 ? fleet.nodes : []) {
      const { active: incarnation } = await counters.read(restoredTokenSlot(node));
      if (incarnation > 0) tokens.push({ node, incarnation });
    }
    if (entry > 0) this.#saved = await counters.read(RESTORE_SLOTS.clock);
    const votes = await Promise.all(fleet.nodes.map(({ id }) => counters.read(snapshotVoteSlot(id))));
    if (entry > this.#importedEntry) {
      const hasVotes = votes.every(({ active }) => active === entry);
      this.#snapshotVotes = hasVotes ? votes.map(({ guess }) => guess) : undefined;
      this.#imported = { entry, snapshot: NO_ID, tokens };
      this.#takenSeconds = takenSeconds;
    }
    this.#hasRead = true;
  }

  async markImported({ entry, tokens }: Restored, takenMs: number, votes: SnapshotVotes): Promise<void> {
    const {
      fleet,
      token: { counters },
    } = this.#dependencies;
    for (const [site, { id }] of fleet.nodes.entries()) {
      const slot = snapshotVoteSlot(id);
      if ((await counters.read(slot)).active < entry)
        await counters.commit(slot, { ...afterActivation(NEW_COUNTERS, entry), guess: votes[site] ?? 0n });
    }
    for (const { node, incarnation } of tokens) {
      const slot = restoredTokenSlot(node);
      if ((await counters.read(slot)).active < incarnation)
        await counters.commit(slot, afterActivation(NEW_COUNTERS, incarnation));
    }
    await counters.commit(RESTORE_SLOTS.imported, {
      ...afterActivation(NEW_COUNTERS, entry),
      tried: takenMs / 1000,
    });
    await this.load();
  }

  /**
   * Starts measuring the time since the restore once this token votes. Saves it in the token periodically,
   * until the longest cooling-off time has passed.
   * @returns false while the measurement has yet to start
   */
  async tick(votes: boolean): Promise<boolean> {
    const {
      token: { counters },
      rulesOf,
    } = this.#dependencies;
    await this.load();
    const entry = this.own?.entry;
    if (entry === undefined) return true;
    if (!votes || (this.isPending && counters.readmitted < entry)) return false;
    const saved = await counters.read(RESTORE_SLOTS.clock);
    const savedMs = saved.active === entry ? 1000 * saved.tried : 0;
    if (this.#clock?.entry !== entry) this.#clock = { entry, passedMs: savedMs, noted: this.#now() };
    const nowMs = passedMs(this.#clock, this.#now());
    if (nowMs - savedMs >= SAVE_PROGRESS_MS && savedMs < 1000 * rulesOf().coolingOff.maxSeconds)
      await counters.commit(RESTORE_SLOTS.clock, {
        ...afterActivation(saved, entry),
        tried: Math.floor(nowMs / 1000),
      });
    return true;
  }
}
