/** Remembers which items a device has asked for and restored. Only then is their absence from its backups a deletion. */
import type { Source } from '../device-state.ts';
import type { Manifest } from '../format/manifest.ts';
import type { Wanted } from '../restore.ts';
import type { Setup } from '../session.ts';
import { isMutable } from './difference.ts';
import { elementsIn, type Ranges, rangesOf, subsetOf, supersetOf, unionOf, without } from './ranges.ts';

/** What is forgotten beyond these makes a rival, and loses nothing. */
const LIMITS = { ranges: 2000, sources: 8 };

/** Such a source keeps missing items from counting as deleted, so it must not be forgotten. */
const mayAwaitItems = ({ isNew, isRestoring, pending = [] }: Source): boolean =>
  isNew && (isRestoring === true || pending.length > 0);

export function withSource(sources: readonly Source[], added: Source): readonly Source[] {
  const { id, isNew } = added;
  const known = sources.find((source) => source.id === id && source.isNew === isNew);
  if (known !== undefined && known.ranges === undefined) return sources;
  const ranges = added.ranges && subsetOf(unionOf(known?.ranges ?? [], added.ranges), LIMITS.ranges);
  const joined = ranges ? { ...known, ...added, ranges } : added;
  const alike = [...sources.filter((source) => source !== known && source.isNew === isNew), joined];
  return [
    ...sources.filter((source) => source.isNew !== isNew),
    ...alike.filter((source, at) => at >= alike.length - LIMITS.sources || mayAwaitItems(source)),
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

/** The items that it did not bring are still awaited, but now a restore of any snapshot may bring them. */
function superseded(source: Source): Source {
  const { pending = [], ranges = [], ...rest } = source;
  if (!source.isNew || !source.isRestoring) return source;
  return { ...rest, ranges: subsetOf(without(ranges, pending), LIMITS.ranges) };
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

export class RestoredItems {
  readonly #setup: Setup;
  readonly #id: string;
  readonly #manifest: Manifest;
  #positions: ReadonlyMap<string, number> | undefined;

  constructor(setup: Setup, id: string, manifest: Manifest) {
    this.#setup = setup;
    this.#id = id;
    this.#manifest = manifest;
  }

  /** Comes before the app compares its files, which can take minutes, because the process may be killed. */
  async begin(chosen: readonly Wanted[]): Promise<void> {
    if (chosen.length === 0) return;
    const ranges = this.#rangesOf(chosen.map(({ item }) => item.name));
    const isWhole = this.#isWhole(chosen);
    await this.#setup.activity.update(({ sources }) => ({
      sources: this.#withNews(
        sources.map((source) => (isWhole && source.id !== this.#id ? superseded(source) : source)),
        { ranges: [], ...(isWhole && { isRestoring: true }) },
        (pending) => unionOf(pending, ranges),
      ),
    }));
  }

  async add(names: readonly string[]): Promise<void> {
    if (names.length === 0) return;
    const ranges = this.#rangesOf(names);
    await this.#setup.activity.update(({ sources }) => ({
      sources: this.#withNews(sources, { ranges }, (pending) => without(pending, ranges)),
    }));
  }

  /** An app may restore its database now, and its media later. Fetching a few photos says nothing about the others. */
  #isWhole(some: readonly Wanted[]): boolean {
    return some.some(({ item }) => isMutable(item)) || 2 * some.length > this.#manifest.items.size;
  }

  #rangesOf(names: readonly string[]): Ranges {
    this.#positions ??= new Map(Array.from(this.#manifest.items.keys(), (name, at) => [name, at]));
    return rangesOf(names.map((name) => this.#positions?.get(name) as number));
  }

  #withNews(
    sources: readonly Source[],
    news: Partial<Source>,
    changePending: (before: Ranges) => Ranges,
  ): readonly Source[] {
    const known = sources.find(({ id, isNew }) => id === this.#id && isNew);
    const pending = supersetOf(changePending(known?.pending ?? []), LIMITS.ranges);
    return withSource(sources, { id: this.#id, isNew: true, ...news, pending });
  }
}
