/**
 * A census finds the entries of a counter store that the caller has not listed. An entry does not reveal its
 * slot's id, so the caller lists the slots that it knows, and the census then scans all entries for the
 * others. It works in short steps, and commits continue between them.
 */

import { serialOf } from '#protocol/votes';
import { decodeCounters, TAG_BYTES, tagOf } from './entry.ts';

const ENTRIES_PER_STEP = 2048;

/** The entries that were not listed. */
export interface Unlisted {
  /** The highest generation voted for in any unlisted entry, as a serial number (quorum/eras.ts). */
  readonly voted: number;
  /** How many of them have an active generation. */
  readonly active: number;
}

export class Census {
  readonly #listed = new Set<string>();
  readonly #entries: Iterator<Uint8Array>;
  readonly #unlisted = { voted: 0, active: 0 };

  /** @param entries the tag and the counters of every slot in the store, from `Backend.entries` */
  constructor(entries: Iterator<Uint8Array>) {
    this.#entries = entries;
  }

  list(key: Uint8Array): void {
    this.#listed.add(tagOf(key.subarray(-TAG_BYTES)));
  }

  /** @returns undefined while there are more entries */
  step(): Unlisted | undefined {
    for (let i = 0; i < ENTRIES_PER_STEP; i += 1) {
      const { done, value: entry } = this.#entries.next();
      if (done) return this.#unlisted;
      if (this.#listed.has(tagOf(entry))) continue;
      const { voted, active } = decodeCounters(entry, TAG_BYTES);
      this.#unlisted.voted = Math.max(this.#unlisted.voted, serialOf(voted));
      if (active > 0) this.#unlisted.active += 1;
    }
    return undefined;
  }
}
