/**
 * Rebuilds a store whose pages or journal are damaged, when the operator tells the node to heal. Each slot
 * gets the highest counters that any intact object has. Some may be lost all the same, so the new root puts
 * the node into quarantine. Nothing is destroyed here: the new root supersedes every older object, and is
 * written last.
 */
import { randomBytes } from 'node:crypto';
import { decrease } from '../entry.ts';
import {
  ALL_VOUCHED,
  PAGE_BYTES_MIN,
  PAGE_OVERHEAD_BYTES,
  type Page,
  sequenceOf,
  type VerifiedObject,
} from '../objects.ts';
import type { TokenStorage } from '../token-objects.ts';
import { commitsOf, linkOf } from './journal.ts';
import { Pages } from './pages.ts';

/** The number of pages to assume if no root and no page is left. */
const PAGES = 16;

const highest = (values: readonly bigint[]): bigint =>
  values.reduce((most, value) => (value > most ? value : most), 0n);
const newestFirst = (a: { version: bigint }, b: { version: bigint }): number => Number(b.version - a.version);

/** @param pageBytesMax the size of a page, if no root is left that states it */
export function salvage(
  storage: TokenStorage,
  storeId: Uint8Array,
  intact: readonly VerifiedObject[],
  pageBytesMax = PAGE_BYTES_MIN,
): void {
  const [root] = intact
    .flatMap((verified) => (verified.kind === 'root' ? verified.body : []))
    .sort(newestFirst);
  const left = intact
    .flatMap((verified) => (verified.kind === 'page' ? verified.body : []))
    .sort(newestFirst);
  const links = intact.flatMap((verified) =>
    verified.kind === 'journal' || verified.kind === 'digest' ? linkOf(verified) : [],
  );
  const count = root?.pages.length ?? left[0]?.pages ?? PAGES;
  const pageBytes =
    root?.pageBytes ??
    Math.max(pageBytesMax, ...left.map(({ entries }) => PAGE_OVERHEAD_BYTES + entries.length));
  const pageAt = (index: number): Page =>
    left.find((page) => page.index === index && page.pages === count) ?? {
      index,
      pages: count,
      version: 0n,
      entries: new Uint8Array(),
    };
  const pages = new Pages(
    Array.from({ length: count }, (_, index) => pageAt(index)),
    pageBytes,
  );
  for (const link of links.toSorted((a, b) => Number(a.last - b.last))) {
    for (const { key, counters, sequence } of commitsOf(link)) {
      if (decrease(pages.read(key), counters) === undefined && pages.fits(key, 0))
        pages.write(key, counters, sequence);
    }
  }
  const sequence = highest(intact.map(sequenceOf));
  storage.create(storeId, 'root', {
    version: (root?.version ?? 0n) + 1n,
    sequence,
    anchor: sequence,
    // A random seal, so that no journal object that turns up later can continue this root.
    anchorSeal: randomBytes(32),
    quarantine: true,
    readmitted: Math.max(root?.readmitted ?? 0, ...links.map(({ readmitted }) => readmitted)),
    vouched: ALL_VOUCHED,
    pageBytes,
    pages: Array.from({ length: count }, (_, index) => ({
      through: sequence,
      seal: storage.create(storeId, 'page', pages.next(index)).seal,
    })),
  });
}
