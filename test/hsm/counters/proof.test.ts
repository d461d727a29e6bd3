/**
 * A chain of objects that the token sealed, and that no correct writer makes. It is refused, because
 * something else wrote it.
 */

import { describe, expect, it } from 'vitest';
import type { CounterState } from '../../../src/hsm/counters/counter-store.ts';
import { encodeCounters } from '../../../src/hsm/counters/entry.ts';
import type { Fields, Root } from '../../../src/hsm/counters/objects.ts';
import { commitsOf } from '../../../src/hsm/counters/pages/journal.ts';
import { inspectPages, openPages } from '../../../src/hsm/counters/pages/open-pages.ts';
import { pageKeys } from '../../../src/hsm/counters/slot-keys.ts';
import { concatBytes } from '../../../src/protocol/base/bytes.ts';
import type { Counters } from '../../../src/protocol/quorum/counters.ts';
import { failure } from '../../refusal.ts';
import { newBank, options, slot, voted } from './small.ts';

describe('the verification of a counter store', () => {
  const used = () => {
    const storage = newBank();
    openPages(storage).commit([{ slot: slot(1), counters: voted(2) }]);
    const proven = inspectPages(storage);
    const entry = (counters: Counters) =>
      concatBytes(
        pageKeys((message) => storage.mac(message), proven.storeId)(slot(1)),
        encodeCounters(counters),
      );
    /** Writes the next object of the journal. */
    const append = (entries: Uint8Array, other: Partial<Fields<'journal'>> = {}) => {
      const [first, previous] = [proven.sequence + 1n, proven.tailSeal];
      const journal = {
        previous,
        first,
        last: first,
        quarantine: false,
        readmitted: 0,
        vouched: 0n,
        entries,
      };
      storage.create(proven.storeId, 'journal', { ...journal, ...other });
    };
    return { storage, proven, entry, append, refusal: () => failure(() => inspectPages(storage)).message };
  };

  it('accepts the next commit', () => {
    const { storage, entry, append } = used();
    append(entry(voted(3)));
    expect(openPages(storage).read(slot(1))).toEqual(voted(3));
  });

  it("returns the store's counters after every commit, and after every step of background work", () => {
    const storage = newBank();
    let store = openPages(storage, options);
    const slots = Array.from({ length: 12 }, (_, n) => slot(n));
    const pick = ({ sequence, quarantined, readmitted }: CounterState) => ({
      sequence,
      quarantined,
      readmitted,
    });
    const check = () => {
      const { storeId: name, pages, chain, sequence, quarantined, readmitted } = inspectPages(storage);
      expect({ sequence, quarantined, readmitted }).toEqual(pick(store.state));
      const sequences = chain.flatMap((link) => [...commitsOf(link)].map((commit) => commit.sequence));
      expect(sequences).toEqual(sequences.toSorted((a, b) => Number(a - b)));
      expect(slots.map((one) => pages.read(pageKeys((message) => storage.mac(message), name)(one)))).toEqual(
        slots.map((one) => store.read(one)),
      );
    };
    for (let n = 1; n <= 100; n += 1) {
      if (n % 7 === 0) store.quarantine();
      if (n % 7 === 3) store.readmit(n, n % 2 === 0);
      store.commit([n, 3 * n, 7 * n].map((at) => ({ slot: slot(at % slots.length), counters: voted(n) })));
      check();
      store.compact();
      check();
      if (n % 9 === 0) store = openPages(storage, options);
    }
  });

  it('refuses a counter that decreases', () => {
    const { entry, append, refusal } = used();
    append(entry(voted(1)));
    expect(refusal()).toContain('goes backwards');
  });

  it('refuses two commits with the same sequence number', () => {
    const { entry, append, refusal } = used();
    append(entry(voted(3)));
    append(entry(voted(4)));
    expect(refusal()).toContain('forks');
  });

  it('refuses an object that has more commits than it declares', () => {
    const { entry, append, refusal } = used();
    append(concatBytes(entry(voted(3)), entry(voted(4))));
    expect(refusal()).toContain('miscounts');
  });

  it('refuses a journal whose first object after a restart already has a commit', () => {
    const { proven, entry, append, refusal } = used();
    const first = ((proven.sequence >> 32n) + 1n) << 32n;
    append(entry(voted(3)), { first, last: first });
    expect(refusal()).toContain('gap');
  });

  it.each([
    ['the end of the journal is missing', (root: Root) => ({ sequence: root.sequence + (9n << 32n) })],
    ['names no page', () => ({ pages: [] })],
    ['wrong position', (root: Root) => ({ pages: root.pages.slice(0, -1) })],
  ])('checks the newest root object, and refuses it with the error: %s', (why, change) => {
    const { storage, proven, refusal } = used();
    storage.create(proven.storeId, 'root', {
      ...proven.root,
      version: proven.root.version + 1n,
      ...change(proven.root),
    });
    expect(refusal()).toContain(why);
  });

  it('refuses an object of another store, but not a page that an interrupted creation left', () => {
    const { storage, proven, refusal } = used();
    const [other, page] = [new Uint8Array(16), { index: 0, pages: 1, entries: new Uint8Array() }];
    storage.create(other, 'page', { ...page, version: 0n });
    expect(inspectPages(storage).sequence).toBe(proven.sequence);
    storage.create(other, 'page', { ...page, version: 1n });
    expect(refusal()).toContain('two counter banks');
  });

  it('refuses a root that names a page in the place of another', () => {
    const { storage, proven, refusal } = used();
    const [a, b, ...others] = proven.root.pages;
    storage.create(proven.storeId, 'root', {
      ...proven.root,
      version: proven.root.version + 1n,
      pages: [b!, a!, ...others],
    });
    expect(refusal()).toContain('wrong position');
  });
});
