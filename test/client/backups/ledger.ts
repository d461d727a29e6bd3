/**
 * Tracks what the storage must have: all that a backup has reported as saved, until the person gives it up.
 */
import { existsSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { expect } from 'vitest';
import type { Phone } from './phone.ts';
import { DAY_MS, type World } from './world.ts';

/**
 * Lists the batches of messages in a database. A batch is identified by its tag, as a photo is by its name.
 */
const tagsIn = (database: DatabaseSync): string[] =>
  database
    .prepare('SELECT DISTINCT tag FROM messages')
    .all()
    .map(({ tag }) => String(tag));

export const messagesOf = (phone: Phone): string[] => (existsSync(phone.path) ? tagsIn(phone.database) : []);
export const dataOf = (phone: Phone): string[] => [...messagesOf(phone), ...phone.photos];

export class Ledger {
  readonly #world: World;
  readonly #saved = new Set<string>();
  /** The time from which each batch or photo may be gone. */
  readonly #releasedAtMs = new Map<string, number>();
  readonly #contents = new Map<string, readonly string[]>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Returns what each snapshot has, the newest first. */
  async snapshots(): Promise<Map<string, readonly string[]>> {
    const history = this.#world.history();
    const found = new Map<string, readonly string[]>();
    for (const { id } of await history.list()) {
      if (!this.#contents.has(id)) {
        const snapshot = await history.open({ id });
        const photos = snapshot.items.map(({ name }) => name).filter((name) => name.startsWith('media/'));
        this.#contents.set(id, [...(await this.#world.withDatabaseOf(snapshot, tagsIn)), ...photos]);
      }
      found.set(id, this.#contents.get(id)!);
    }
    return found;
  }

  /** Checks that one snapshot has all these, and expects them from now on. */
  async expectSaved(data: readonly string[], which: 'newest' | 'any' = 'newest'): Promise<void> {
    const candidates = [...(await this.snapshots()).values()].slice(0, which === 'newest' ? 1 : undefined);
    expect(
      candidates.some((content) => data.every((name) => content.includes(name))),
      `in the ${which} snapshot`,
    ).toBe(true);
    for (const name of data) {
      this.#saved.add(name);
      this.#releasedAtMs.delete(name);
    }
  }

  release(data: Iterable<string>, days = 0): void {
    const atMs = this.#world.fleet.nowMs + days * DAY_MS;
    for (const name of data)
      this.#releasedAtMs.set(name, Math.min(atMs, this.#releasedAtMs.get(name) ?? atMs));
  }

  /** Ends the waiting time of all that was released for later. */
  releaseNow(): void {
    this.release(this.#releasedAtMs.keys());
  }

  async expectNothingLost(): Promise<void> {
    const stored = new Set([...(await this.snapshots()).values()].flat());
    const isReleased = (name: string) =>
      (this.#releasedAtMs.get(name) ?? Number.POSITIVE_INFINITY) <= this.#world.fleet.nowMs;
    expect(
      [...this.#saved].filter((name) => !stored.has(name) && !isReleased(name)),
      'lost',
    ).toEqual([]);
  }
}
