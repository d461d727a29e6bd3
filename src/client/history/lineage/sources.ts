/** Remembers which items a device has asked for and restored. Only then is their absence from its backups a deletion. */
import type { Source } from '../device-state.ts';
import type { Manifest, StoredItem } from '../format/manifest.ts';
import type { Setup } from '../session.ts';
import { isMutable } from './difference.ts';
import { elementsIn, type Ranges, rangesOf, subsetOf, supersetOf, unionOf, without } from './ranges.ts';

/** What is forgotten beyond these makes a rival, and loses nothing. */
const LIMITS = { ranges: 2000, sources: 8 };

/** Such a source keeps missing items from counting as deleted, so it must not be forgotten. */
export const mayAwaitItems = ({ wholeRestore, pending = [] }: Source): boolean =>
  wholeRestore === 'begun' || pending.length > 0;

/** Stands in for the restores beyond the limit. No snapshot has its id, so all items are awaited. */
const FORGOTTEN_RESTORE: Source = { id: '', isNew: true, ranges: [], wholeRestore: 'begun' };

export function withSource(sources: readonly Source[], added: Source): readonly Source[] {
  const { id, isNew } = added;
  const known = sources.find((source) => source.id === id && source.isNew === isNew);
  if (known !== undefined && known.ranges === undefined) return sources;
  const ranges = added.ranges && subsetOf(unionOf(known?.ranges ?? [], added.ranges), LIMITS.ranges);
  const joined = ranges ? { ...known, ...added, ranges } : added;
  const alike = [...sources.filter((source) => source !== known && source.isNew === isNew), joined];
  return [
    ...sources.filter((source) => source.isNew !== isNew),
    ...(alike.slice(0, -LIMITS.sources).some(mayAwaitItems) ? [FORGOTTEN_RESTORE] : []),
    ...alike.slice(-LIMITS.sources),
  ];
}

function itemsIn(ranges: Ranges, { items }: Manifest): (name: string) => boolean {
  const names = new Set(ranges.length > 0 ? elementsIn(ranges, [...items.keys()]) : []);
  return (name) => names.has(name);
}

/** @returns whether the device has had the item of a name */
export const itemsOfSource = ({ ranges }: Source, manifest: Manifest): ((name: string) => boolean) =>
  ranges ? itemsIn(ranges, manifest) : (name) => manifest.items.has(name);

/** @returns whether a restore has chosen the item of a name, and not brought it */
export const pendingItemsOf = ({ pending = [] }: Source, manifest: Manifest): ((name: string) => boolean) =>
  itemsIn(pending, manifest);

/** What stays of a source once a backup has judged it. It awaits nothing. */
export const judgedSource = ({ wholeRestore: _, pending: __, restores: ___, ...source }: Source): Source => ({
  ...source,
  isNew: false,
});

/**
 * A backup may lack what was restored after it had begun, so those items do not count as restored. But what a restore
 * has asked for meanwhile is awaited.
 */
export function withRestoresSince(atStart: readonly Source[], now: readonly Source[]): readonly Source[] {
  return now.filter(mayAwaitItems).reduce((sources, source) => {
    const earlier = atStart.find(({ id }) => id === source.id)?.pending ?? [];
    return withSource(sources, { ...source, ranges: [], pending: unionOf(earlier, source.pending ?? []) });
  }, atStart);
}

/** An app may have deleted its data to make room for a restore, which is then cut before it knows its snapshot. */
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

/** Only this process can tell a restore that runs from one that was killed. */
const runningRestores = new Set<{ readonly id: string }>();

export const isBeingRestored = ({ id }: Source): boolean =>
  [...runningRestores].some((restore) => restore.id === id);

/** Reading a photo does not count. */
export const hasRestoredSince = (atStart: readonly Source[], now: readonly Source[]): boolean =>
  now.some(({ id, isNew, restores }) => isNew && restores !== atStart.find((one) => one.id === id)?.restores);

/** Each backup whose record does not arrive leaves a source. */
export function withFewAttempts(sources: readonly Source[], hasRecord: (id: string) => boolean): Source[] {
  const attempts = sources.filter(({ id, ranges }) => ranges === undefined && !hasRecord(id));
  const forgotten = attempts.slice(0, -LIMITS.sources);
  return sources.filter((source) => !forgotten.includes(source));
}

/** Makes the device await these items of its new snapshot. */
export function sourceAwaiting(id: string, { items }: Manifest, names: ReadonlySet<string>): Source {
  const positions = [...items.keys()].flatMap((name, at) => (names.has(name) ? [at] : []));
  return { id, isNew: true, ranges: [], pending: supersetOf(rangesOf(positions), LIMITS.ranges) };
}

type News = Partial<Source> & Required<Pick<Source, 'ranges' | 'pending'>>;

export class RestoredItems {
  readonly #setup: Setup;
  readonly #id: string;
  readonly #all: Ranges;
  readonly #manifest: Manifest;
  /** Where a part of the manifest is lost, the positions of the items are unknown. */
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

  /** Comes before the app compares its files, which can take minutes, because the process may be killed. */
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

  /** An app may restore its database now, and its media later. Fetching a few photos says nothing about the others. */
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

  /** @param newsFor gives the ranges to add, and all that is pending now */
  async #remember(newsFor: (known: Partial<Source>) => News): Promise<void> {
    const id = this.#id;
    await this.#setup.activity.update(({ sources }) => {
      const known = sources.find((source) => source.id === id && source.isNew);
      const news = newsFor(known ?? {});
      const pending = supersetOf(news.pending, LIMITS.ranges);
      const missing = without(this.#all, unionOf(known?.ranges ?? [], news.ranges));
      const source: Source = { id, isNew: true, ...news, pending };
      // Otherwise a prune of the snapshot would make all items awaited.
      const isFinished = pending.length === 0 && missing.length === 0;
      const earlier = news.restores ? sources.map(({ isAfterRestores: _, ...other }) => other) : sources;
      return { sources: withSource(earlier, isFinished ? { ...source, wholeRestore: 'finished' } : source) };
    });
  }
}
