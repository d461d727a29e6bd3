/** Records which items a device has asked for and restored. Only then is their absence from its backups a deletion. */
import type { Source } from '../device-state.ts';
import type { Manifest, StoredItem } from '../format/manifest.ts';
import type { Setup } from '../session.ts';
import { isMutable } from './difference.ts';
import { type Ranges, rangesOf, supersetOf, unionOf, without } from './ranges.ts';
import { LIMITS, withSource } from './sources.ts';

/**
 * Opens a snapshot, and notes on the device that this is in progress. An app may have deleted its data to
 * make room for a restore, which is then interrupted before it knows its snapshot.
 */
export async function whileOpening<T>({ activity }: Setup, open: () => Promise<T>): Promise<T> {
  const count = (step: number): Promise<void> =>
    activity.update(({ sources }) => ({
      sources: sources.map(({ unfinishedOpens: before = 0, ...source }) =>
        source.isNew || before + step <= 0 ? source : { ...source, unfinishedOpens: before + step },
      ),
    }));
  await count(1);
  const opened = await open();
  await count(-1);
  return opened;
}

/** The restores that are running. Only this process can tell them from those that were killed. */
const runningRestores = new Set<{ readonly id: string }>();

export const isBeingRestored = ({ id }: Source): boolean =>
  [...runningRestores].some((restore) => restore.id === id);

type News = Partial<Source> & Required<Pick<Source, 'ranges' | 'pending'>>;

export class RestoredItems {
  readonly #setup: Setup;
  readonly #id: string;
  readonly #all: Ranges;
  readonly #manifest: Manifest;
  /** True if a part of the manifest is lost. The positions of the items are then unknown. */
  readonly #isPartial: boolean;
  #positions: ReadonlyMap<string, number> | undefined;

  /** @param count how many items the snapshot's record names */
  constructor(setup: Setup, id: string, manifest: Manifest, count: number) {
    this.#setup = setup;
    this.#id = id;
    this.#all = [0, count];
    this.#manifest = manifest;
    this.#isPartial = manifest.items.size !== count;
  }

  async whileRestoring<T>(chosen: readonly string[], restore: () => Promise<T>): Promise<T> {
    const running = { id: this.#id };
    runningRestores.add(running);
    try {
      await this.#begin(chosen);
      return await restore();
    } finally {
      runningRestores.delete(running);
    }
  }

  /**
   * Records the chosen items as pending. This comes before the app compares its files, which can take
   * minutes, because the process may be killed.
   */
  async #begin(chosen: readonly string[]): Promise<void> {
    if (chosen.length === 0) return;
    const ranges = this.#isPartial ? this.#all : this.#rangesOf(chosen);
    const isWhole = this.#isWhole(chosen);
    await this.#remember(({ pending = [], restores = 0 }) => ({
      ranges: [],
      pending: unionOf(pending, ranges),
      restores: restores + 1,
      ...(isWhole && { wholeRestore: 'begun' }),
    }));
  }

  async add(names: readonly string[]): Promise<void> {
    if (names.length === 0 || this.#isPartial) return;
    const ranges = this.#rangesOf(names);
    const hasMutable = this.#hasMutable(names);
    await this.#remember(({ pending = [], restores = 0 }) => ({
      ranges,
      pending: without(pending, ranges),
      ...(hasMutable && { restores: restores + 1 }),
    }));
  }

  /**
   * Tells whether a selection counts as a restore of the whole snapshot. An app may restore its database now
   * and its media later, but fetching a few photos says nothing about the others.
   */
  #isWhole(names: readonly string[]): boolean {
    return this.#hasMutable(names) || 2 * names.length > this.#manifest.items.size;
  }

  #hasMutable(names: readonly string[]): boolean {
    return names.some((name) => isMutable(this.#manifest.items.get(name) as StoredItem));
  }

  #rangesOf(names: readonly string[]): Ranges {
    this.#positions ??= new Map(Array.from(this.#manifest.items.keys(), (name, at) => [name, at]));
    return rangesOf(names.map((name) => this.#positions?.get(name) as number));
  }

  /**
   * Updates this snapshot's source in the device's state.
   * @param newsFor gives the ranges to add, and all that is pending now
   */
  async #remember(newsFor: (known: Partial<Source>) => News): Promise<void> {
    const id = this.#id;
    await this.#setup.activity.update(({ sources }) => {
      const known = sources.find((source) => source.id === id && source.isNew);
      const news = newsFor(known ?? {});
      const pending = supersetOf(news.pending, LIMITS.ranges);
      const missing = without(this.#all, unionOf(known?.ranges ?? [], news.ranges));
      const source: Source = { id, isNew: true, ...news, pending };
      // Mark a complete restore as finished. Otherwise a prune of the snapshot would make all items look
      // pending.
      const isFinished = pending.length === 0 && missing.length === 0;
      const earlier = news.restores ? sources.map(({ isAfterRestores: _, ...other }) => other) : sources;
      return { sources: withSource(earlier, isFinished ? { ...source, wholeRestore: 'finished' } : source) };
    });
  }
}
