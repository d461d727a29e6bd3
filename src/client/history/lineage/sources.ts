/** Remembers which items a device has restored. Only then is their absence from its backups a deletion. */
import type { Source } from '../device-state.ts';
import type { Manifest } from '../format/manifest.ts';
import type { Wanted } from '../restore.ts';
import type { Setup } from '../session.ts';
import { isMutable } from './difference.ts';

/** What is forgotten beyond these makes a rival, and loses nothing. */
const LIMITS = { ranges: 2000, sources: 8 };

function joinRanges(bounds: readonly number[]): number[] {
  const pairs: [number, number][] = [];
  for (let at = 0; at + 1 < bounds.length; at += 2)
    pairs.push([bounds[at] as number, bounds[at + 1] as number]);
  const joined: [number, number][] = [];
  for (const [start, end] of pairs.sort(([first], [second]) => first - second)) {
    const last = joined[joined.length - 1];
    if (last !== undefined && start <= last[1]) last[1] = Math.max(last[1], end);
    else joined.push([start, end]);
  }
  return joined.slice(0, LIMITS.ranges).flat();
}

export function withSource(sources: readonly Source[], added: Source): readonly Source[] {
  const { id, isNew } = added;
  const known = sources.find((source) => source.id === id && source.isNew === isNew);
  if (known !== undefined && known.ranges === undefined) return sources;
  const joined = added.ranges
    ? { ...known, ...added, ranges: joinRanges([...(known?.ranges ?? []), ...added.ranges]) }
    : added;
  const alike = sources.filter((source) => source !== known && source.isNew === isNew);
  return [
    ...sources.filter((source) => source.isNew !== isNew),
    ...[...alike, joined].slice(-LIMITS.sources),
  ];
}

/** @returns whether the device has had the item of a name */
export function itemsOfSource({ ranges }: Source, { items }: Manifest): (name: string) => boolean {
  if (ranges === undefined) return (name) => items.has(name);
  const names = [...items.keys()];
  const had = new Set(
    ranges.flatMap((start, at) => (at % 2 === 0 ? names.slice(start, ranges[at + 1]) : [])),
  );
  return (name) => had.has(name);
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
    if (this.#isWhole(chosen)) await this.#remember({ ranges: [], isUnfinished: true });
  }

  /** Unlike the mark of `begin`, this one stays: an app may restore its database now, and its media later. */
  async beginDownload(wanted: readonly Wanted[]): Promise<void> {
    if (this.#isWhole(wanted)) await this.#remember({ ranges: [], isRestoring: true });
  }

  /** Ends the restores that were cut short too, also those of other snapshots: the person has chosen this one. */
  async finish(chosen: readonly Wanted[]): Promise<void> {
    if (!this.#isWhole(chosen)) return;
    await this.#setup.activity.update(({ sources }) => ({
      sources: sources
        .map(({ isUnfinished: _, ...source }) => source)
        .filter(({ ranges, isRestoring }) => isRestoring || ranges?.length !== 0),
    }));
  }

  /** Fetching a few photos says nothing about the others. */
  #isWhole(some: readonly Wanted[]): boolean {
    return some.some(({ item }) => isMutable(item)) || 2 * some.length > this.#manifest.items.size;
  }

  async add(names: readonly string[]): Promise<void> {
    if (names.length === 0) return;
    this.#positions ??= new Map(Array.from(this.#manifest.items.keys(), (name, at) => [name, at]));
    const positions = names.map((name) => this.#positions?.get(name) as number);
    await this.#remember({ ranges: positions.flatMap((at) => [at, at + 1]) });
  }

  async #remember(news: Partial<Source>): Promise<void> {
    const source = { id: this.#id, isNew: true, ...news };
    await this.#setup.activity.update(({ sources }) => ({ sources: withSource(sources, source) }));
  }
}
