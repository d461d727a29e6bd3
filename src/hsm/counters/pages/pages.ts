/**
 * The counters of a token in memory. Each page has its entries in the form to be written, and an index by
 * tag. Once a slot has an entry, it keeps that place for ever: nobody frees it or gives it to another slot.
 */
import { assert } from '#protocol/base';
import { type Counters, NEW_COUNTERS } from '#protocol/votes';
import {
  decodeCounters,
  ENTRY_BYTES,
  encodeCounters,
  KEY_BYTES,
  pageOf,
  TAG_BYTES,
  tagOf,
} from '../entry.ts';
import { PAGE_OVERHEAD_BYTES, type Page } from '../objects.ts';

/**
 * Registrations are refused if a page has fewer free entries than this, so that registrations in progress still
 * fit.
 */
export const RESERVE_ENTRIES = 64;

interface Loaded {
  /** The buffer may be larger than the page; only the first `used` bytes count. */
  bytes: Uint8Array;
  used: number;
  readonly offsets: Map<string, number>;
  version: bigint;
  /** Sequence of the first commit that the page in the token does not have. */
  dirtySince: bigint | undefined;
}

export class Pages {
  readonly #pages: readonly Loaded[];
  readonly #capacityBytes: number;

  constructor(pages: readonly Page[], pageBytes: number) {
    this.#capacityBytes = Math.floor((pageBytes - PAGE_OVERHEAD_BYTES) / ENTRY_BYTES) * ENTRY_BYTES;
    this.#pages = pages.map(({ entries, version }) => {
      const offsets = new Map<string, number>();
      for (let at = 0; at < entries.length; at += ENTRY_BYTES) offsets.set(tagOf(entries, at), at);
      assert(offsets.size * ENTRY_BYTES === entries.length, 'a page names each slot once');
      return { bytes: entries.slice(), used: entries.length, offsets, version, dirtySince: undefined };
    });
  }

  get count(): number {
    return this.#pages.length;
  }

  /** Number of slots that have counters. */
  get slots(): number {
    return this.#pages.reduce((sum, { offsets }) => sum + offsets.size, 0);
  }

  /** Whether the store takes new slots. Existing slots always keep their place. */
  get hasRoom(): boolean {
    return this.#pages.every(({ used }) => used + RESERVE_ENTRIES * ENTRY_BYTES <= this.#capacityBytes);
  }

  /** How full the fullest page is, from 0 to 1. At 1 the store takes no new slots. */
  get fillRatio(): number {
    const fullest = Math.max(...this.#pages.map(({ used }) => used));
    return Math.min(1, fullest / (this.#capacityBytes - RESERVE_ENTRIES * ENTRY_BYTES));
  }

  /** The entries of all slots. */
  *entries(): Generator<Uint8Array> {
    for (const { bytes, used } of this.#pages)
      for (let at = 0; at < used; at += ENTRY_BYTES) yield bytes.subarray(at, at + ENTRY_BYTES);
  }

  indexOf(key: Uint8Array): number {
    return pageOf(key, this.#pages.length);
  }

  /**
   * Returns `NEW_COUNTERS` for an unknown slot. That is safe, because the proof has shown that no page is
   * missing.
   */
  read(key: Uint8Array): Counters {
    const page = this.#page(this.indexOf(key));
    const at = page.offsets.get(tagOf(key, KEY_BYTES - TAG_BYTES));
    return at === undefined ? NEW_COUNTERS : decodeCounters(page.bytes, at + TAG_BYTES);
  }

  /** Whether the page of this key has space for `more` further slots. */
  fits(key: Uint8Array, more: number): boolean {
    const page = this.#page(this.indexOf(key));
    return (
      page.offsets.has(tagOf(key, KEY_BYTES - TAG_BYTES)) ||
      page.used + (more + 1) * ENTRY_BYTES <= this.#capacityBytes
    );
  }

  write(key: Uint8Array, counters: Counters, sequence: bigint): void {
    const page = this.#page(this.indexOf(key));
    const tag = tagOf(key, KEY_BYTES - TAG_BYTES);
    let at = page.offsets.get(tag);
    if (at === undefined) {
      at = page.used;
      page.used += ENTRY_BYTES;
      assert(page.used <= this.#capacityBytes, 'a page is written only within its capacity');
      if (page.used > page.bytes.length)
        page.bytes = grown(page.bytes, Math.min(this.#capacityBytes, Math.max(4096, 2 * page.used)));
      page.bytes.set(key.subarray(KEY_BYTES - TAG_BYTES), at);
      page.offsets.set(tag, at);
    }
    page.bytes.set(encodeCounters(counters), at + TAG_BYTES);
    page.dirtySince ??= sequence;
  }

  /** The page with the oldest unwritten commit. */
  oldestDirty(): number | undefined {
    let oldest: number | undefined;
    for (const [index, { dirtySince }] of this.#pages.entries()) {
      if (
        dirtySince !== undefined &&
        (oldest === undefined || dirtySince < (this.#page(oldest).dirtySince ?? 0n))
      )
        oldest = index;
    }
    return oldest;
  }

  /** The sequence through which the page in the token is complete. @param last the last commit */
  through(index: number, last: bigint): bigint {
    const { dirtySince } = this.#page(index);
    return dirtySince === undefined ? last : dirtySince - 1n;
  }

  /** Returns the next version of a page. */
  next(index: number): Page {
    const { bytes, used, version } = this.#page(index);
    return { index, pages: this.#pages.length, version: version + 1n, entries: bytes.subarray(0, used) };
  }

  /** Marks a page as clean. Call it after the version from `next` has been written to the token. */
  written(index: number): void {
    const page = this.#page(index);
    page.version += 1n;
    page.dirtySince = undefined;
  }

  #page(index: number): Loaded {
    const page = this.#pages[index];
    assert(page !== undefined, 'the page exists');
    return page;
  }
}

function grown(bytes: Uint8Array, length: number): Uint8Array {
  const larger = new Uint8Array(length);
  larger.set(bytes);
  return larger;
}
