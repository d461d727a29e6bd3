/**
 * How far this token is with the restore that the fleet entry states (docs/spec/restore.md). Two reserved slots keep
 * that where no server can change it. Their generation is the number of the entry that began the restore.
 */
import { afterActivation, incarnationOf, NEW_COUNTERS, type Restored } from '#protocol/formats';
import { type Member, type Moment, passedMs, SAVE_PROGRESS_MS, type WaitProgress } from '#protocol/member';
import type { MemberParts } from '../member-parts.ts';
import { RESTORE_SLOTS } from '../token-limits.ts';

export class RestoreState {
  readonly #parts: MemberParts;
  readonly #now: () => Moment;
  #importedEntry = 0;
  /** The time since this token first voted after the restore. */
  #clock: (WaitProgress & { readonly entry: number }) | undefined;

  constructor(parts: MemberParts, now: () => Moment) {
    this.#parts = parts;
    this.#now = now;
  }

  /** The restore, if it names this very token. */
  get own(): Restored | undefined {
    const restored = this.#parts.restored?.();
    const named = restored?.tokens.find(({ node }) => node === this.#parts.self);
    return named?.incarnation === incarnationOf(this.#parts) ? restored : undefined;
  }

  /** Whether the import is still to come. It errs towards yes until `load`. */
  get isPending(): boolean {
    return (this.own?.entry ?? 0) > this.#importedEntry;
  }

  get forMember(): Member['restore'] {
    const [own, clock] = [this.own, this.#clock];
    return (
      own && { tokens: own.tokens, passedMs: clock?.entry === own.entry ? passedMs(clock, this.#now()) : 0 }
    );
  }

  async load(): Promise<void> {
    if (!this.isPending) return;
    const { active } = await this.#parts.token.counters.read(RESTORE_SLOTS.imported);
    this.#importedEntry = Math.max(this.#importedEntry, active);
  }

  async markImported({ entry }: Restored): Promise<void> {
    await this.#parts.token.counters.commit(RESTORE_SLOTS.imported, afterActivation(NEW_COUNTERS, entry));
    await this.load();
  }

  /**
   * Starts the clock once this token votes, and saves its seconds now and then, until no account waits any more.
   * @returns false while the clock has yet to start
   */
  async tick(votes: boolean): Promise<boolean> {
    const {
      token: { counters },
      rulesOf,
    } = this.#parts;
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
