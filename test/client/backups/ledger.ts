import type { DatabaseSync } from 'node:sqlite';
import { expect } from 'vitest';
import { fileNameOf, isVanishedItem } from '../../../src/client/history/lineage/vanished.ts';
import type { Phone } from './phone.ts';
import { DAY_MS, type World } from './world.ts';

/**
 * Lists the batches of messages in a database. A batch is identified by its tag, as a photo is by its name.
 */
const tagsIn = (database: DatabaseSync, table = 'messages'): string[] =>
  database
    .prepare(`SELECT DISTINCT tag FROM ${table}`)
    .all()
    .map(({ tag }) => String(tag));

export const isPhoto = (name: string): boolean => name.startsWith('media/');

export function messagesOf(phone: Phone): string[] {
  if (!phone.has('messages.db')) return [];
  return [...tagsIn(phone.database), ...(phone.hasArchive ? tagsIn(phone.database, 'kept') : [])];
}

export const dataOf = (phone: Phone): string[] => [...messagesOf(phone), ...phone.photos];

export class Ledger {
  readonly #world: World;
  readonly #saved = new Set<string>();
  /** What a question has named, or the app has deleted. It stays so if another device has it too. */
  readonly #released = new Set<string>();
  /** The time until which each replaced batch or photo must be in some snapshot. */
  readonly #keptUntilMs = new Map<string, number>();
  /** The days that must have a snapshot, each with its device's name. */
  readonly #keptDays = new Set<string>();
  readonly #vanished = new Map<string, readonly string[]>();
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
        const names = snapshot.items.map(({ name }) => name);
        const tags = names.includes('messages.db') ? await this.#world.withDatabaseOf(snapshot, tagsIn) : [];
        if (names.includes('archive.db'))
          tags.push(
            ...(await this.#world.withDatabaseOf(
              snapshot,
              (archive) => tagsIn(archive, 'kept'),
              'archive.db',
            )),
          );
        this.#vanished.set(id, names.filter(isVanishedItem).map(fileNameOf));
        this.#contents.set(id, [...tags, ...names.filter(isPhoto)]);
      }
      found.set(id, [...this.#contents.get(id)!, ...this.#vanished.get(id)!]);
    }
    return found;
  }

  /** Returns what the devices' backups have, the one that a restore proposes first. */
  async offers(): Promise<(readonly string[])[]> {
    await this.snapshots();
    return (await this.#world.devices()).map(({ id }) => this.#contents.get(id)!);
  }

  /** Checks that one backup on offer has all these, and expects them from now on. */
  async expectSaved(data: readonly string[]): Promise<void> {
    const isSaved = (await this.offers()).some((content) => data.every((name) => content.includes(name)));
    expect(isSaved, 'in a backup on offer').toBe(true);
    for (const name of data) this.#saved.add(name);
  }

  /** Checks that a snapshot has this replaced data, and expects it there for another 29 days. */
  async expectKept(data: readonly string[]): Promise<void> {
    for (const name of data) this.#keptUntilMs.set(name, this.#world.fleet.nowMs + 29 * DAY_MS);
    await this.expectNothingLost();
  }

  release(data: Iterable<string>): void {
    for (const name of data) {
      this.#released.add(name);
      this.#keptUntilMs.delete(name);
    }
  }

  /** Stops expecting replaced data, and earlier days. */
  releaseReplaced(): void {
    this.#keptUntilMs.clear();
    this.releaseDays();
  }

  releaseDays(): void {
    this.#keptDays.clear();
  }

  /** Checks that these devices have lost none of their days, and expects today's from now on. */
  async expectDaysKept(devices: readonly string[]): Promise<void> {
    const snapshots = (await this.#world.history().list()).filter(({ isReplaced }) => !isReplaced);
    const days = snapshots
      .filter(({ device }) => devices.includes(device!))
      .map(({ device, timeMs }) => `${device} ${Math.floor(timeMs! / DAY_MS)}`);
    expect([...this.#keptDays.difference(new Set(days))], 'days that expired early').toEqual([]);
    for (const day of days) this.#keptDays.add(day);
  }

  /** Checks that each saved message is in a backup on offer, and each saved photo and replaced batch in a snapshot. */
  async expectNothingLost(): Promise<void> {
    const stored = new Set([...(await this.snapshots()).values()].flat());
    const offered = new Set((await this.offers()).flat());
    const expected = [...this.#saved].filter((name) => !this.#released.has(name));
    expect(
      expected.filter((name) => !(isPhoto(name) ? stored : offered).has(name)),
      'lost',
    ).toEqual([]);
    const kept = [...this.#keptUntilMs].filter(([, untilMs]) => this.#world.fleet.nowMs < untilMs);
    expect(
      kept.filter(([name]) => !stored.has(name)),
      'replaced, and lost early',
    ).toEqual([]);
  }
}
