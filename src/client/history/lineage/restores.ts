/** Remembers which items a restore of a marked snapshot has yet to bring. Their absence from a backup is no deletion. */
import type { Restore } from '../device-state.ts';
import type { Manifest } from '../format/manifest.ts';
import type { Setup } from '../session.ts';
import { elementsIn, type Ranges, rangesOf, supersetOf, unionOf, without } from './ranges.ts';

/** Beyond these, more items count as pending. */
const LIMITS = { ranges: 2000, restores: 8 };
/** Stands for those beyond the limit. No snapshot has its id, so any item may be pending. */
const FORGOTTEN: Restore = { id: '', pending: [0, 1] };

export const isUnfinished = ({ pending }: Restore): boolean => pending.length > 0;

export function positionsOf({ items }: Manifest, names: readonly string[]): Ranges {
  const wanted = new Set(names);
  return rangesOf([...items.keys()].flatMap((name, at) => (wanted.has(name) ? [at] : [])));
}

/** @param restores the latest first, as is the result */
export function withRestore(restores: readonly Restore[], { id, pending }: Restore): Restore[] {
  const all = [
    { id, pending: supersetOf(pending, LIMITS.ranges) },
    ...restores.filter((other) => other.id !== id),
  ];
  return [
    ...all.slice(0, LIMITS.restores),
    ...(all.slice(LIMITS.restores).some(isUnfinished) ? [FORGOTTEN] : []),
  ];
}

/**
 * For each item, the latest restore of a snapshot that has it decides.
 * @param manifests those that open, by their ids
 */
export function pendingIn(
  restores: readonly Restore[],
  manifests: ReadonlyMap<string, Manifest>,
): (name: string) => boolean {
  const known = restores.map((restore) => {
    const items = manifests.get(restore.id)?.items;
    return { restore, items, names: new Set(elementsIn(restore.pending, [...(items?.keys() ?? [])])) };
  });
  return (name) => {
    for (const { restore, items, names } of known) {
      if (items?.has(name)) return names.has(name);
      if (items === undefined && isUnfinished(restore)) return true;
    }
    return false;
  };
}

export class PendingItems {
  readonly #setup: Setup;
  readonly #id: string;
  readonly #manifest: Manifest;
  readonly #count: number;
  /** Of an unfinished restore. A backup between its steps may drop this snapshot from the state. */
  #lastPending: Ranges | undefined;

  /** @param count how many items the snapshot's record names */
  constructor(setup: Setup, id: string, manifest: Manifest, count: number) {
    this.#setup = setup;
    this.#id = id;
    this.#manifest = manifest;
    this.#count = count;
  }

  add(chosen: readonly string[]): Promise<void> {
    return this.#update(chosen, unionOf);
  }

  remove(brought: readonly string[]): Promise<void> {
    return this.#update(brought, without);
  }

  /** At first all items are pending, because an app may restore its database now, and its media later. */
  async #update(
    names: readonly string[],
    combine: (pending: Ranges, named: Ranges) => Ranges,
  ): Promise<void> {
    if (names.length === 0) return;
    const id = this.#id;
    const all = [0, this.#count];
    // Where a part of the manifest is lost, the positions of the items are unknown.
    const isWhole = this.#manifest.items.size === this.#count;
    await this.#setup.activity.update(({ restores = [] }) => {
      const before = restores.find((restore) => restore.id === id)?.pending ?? this.#lastPending ?? all;
      const pending = isWhole ? combine(before, positionsOf(this.#manifest, names)) : all;
      this.#lastPending = pending.length > 0 ? pending : undefined;
      return { restores: withRestore(restores, { id, pending }) };
    });
  }
}
