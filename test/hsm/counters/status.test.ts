/** What a store keeps besides counters, in the token and outside of it: starts, quarantine, and who vouched. */
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, test } from 'vitest';
import { decrease } from '../../../src/hsm/counters/entry.ts';
import { startOf } from '../../../src/hsm/counters/pages/journal.ts';
import { type OpenOptions, openPages } from '../../../src/hsm/counters/pages/open-pages.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import { newBank, slot, voted } from './small.ts';
import { copyOf, TreeSite } from './tree/site.ts';

const CENSUS = '1'.repeat(64) as Id;
const sites = {
  pages: (storage = newBank()) => ({ open: (options?: OpenOptions) => openPages(storage, options) }),
  tree: () => new TreeSite(),
};

describe.each(Object.entries(sites))('a store of %s', (_, newSite) => {
  test('takes a start number above its own last one, and above the one that its peers remember', () => {
    const store = newSite().open();
    const first = startOf(store.state.sequence);
    store.restart((first + 5n) << 32n);
    expect(startOf(store.state.sequence)).toBe(first + 6n);
    store.restart(first << 32n);
    expect(startOf(store.state.sequence)).toBe(first + 7n);
  });

  test('continues without a new start number only on request, and only if nothing was written since', () => {
    const site = newSite();
    const owner = new Uint8Array(16);
    const { sequence } = site.open({ owner }).state;
    const again = site.open({ owner, knownSequence: sequence, resumes: true });
    expect(again.state.sequence).toBe(sequence);
    again.commit([{ slot: slot(1), counters: voted(1) }]);
    const behind = site.open({ owner, knownSequence: sequence, resumes: true }).state.sequence;
    expect(startOf(behind)).toBe(startOf(sequence) + 1n);
    expect(startOf(site.open({ owner, knownSequence: behind }).state.sequence)).toBe(startOf(behind) + 1n);
  });

  test('does not advance vouchedSequence by restarting, only by `vouch`', () => {
    const site = newSite();
    const first = site.open();
    first.vouch();
    const { sequence } = first.state;
    for (const _ of [1, 2, 3]) expect(site.open().state.vouchedSequence).toBe(sequence);
    const last = site.open();
    last.vouch();
    expect(site.open().state.vouchedSequence).toBe(last.state.sequence);
  });

  test('advances vouchedSequence when the same process reopens the token', () => {
    const site = newSite();
    const owner = new Uint8Array(16);
    const first = site.open({ owner });
    first.vouch();
    const { sequence } = site.open({ owner, knownSequence: first.state.sequence }).state;
    expect(site.open().state.vouchedSequence).toBe(sequence);
  });

  test('writes nothing when it is set to the status that it already has', () => {
    const store = newSite().open();
    for (const change of ['vouch', 'quarantine', 'endQuarantine'] as const) {
      store[change]();
      const { sequence } = store.state;
      store[change]();
      expect(store.state.sequence).toBe(sequence);
    }
  });

  test('`unlisted` reports an unlisted slot even if it changed during the listing, and ignores slots created meanwhile', () => {
    const store = newSite().open();
    store.commit([1, 2].map((i) => ({ slot: slot(i), counters: voted(i) })));
    store.beginCensus(CENSUS);
    store.list(CENSUS, [slot(2)]);
    store.commit([
      { slot: slot(1), counters: voted(3) },
      { slot: slot(9), counters: voted(9) },
    ]);
    expect(store.unlisted(CENSUS)?.voted).toBeOneOf([1, 3]);
    expect(() => store.unlisted(CENSUS)).toThrow(/during a census/);
  });

  test('keeps a lock over a restart', () => {
    const site = newSite();
    const locked = { ...voted(1), active: 1, tried: 10, locked: true };
    site.open().commit([{ slot: slot(1), counters: locked }]);
    expect(site.open().read(slot(1))).toEqual(locked);
  });
});

test('only a later correct guess may lift a lock in the counters', () => {
  const locked = { voted: 1, active: 1, tried: 3, cleared: 2, locked: true, guess: 7n };
  expect(decrease(locked, { ...locked, locked: false, cleared: 3 })).toBeUndefined();
  expect(decrease(locked, { ...locked, locked: false, tried: 4 })).toBe('locked');
});

describe('an on-disk counter tree that is opened with `heal`', () => {
  function used() {
    const site = new TreeSite();
    site.open().commit([{ slot: slot(1), counters: voted(1) }]);
    site.open();
    return site;
  }
  const damaged = (database: DatabaseSync) => {
    database.exec("UPDATE nodes SET node = x'00'");
    return database;
  };

  test('on an empty disk is in quarantine, and continues from the token’s last sequence number', () => {
    const site = used();
    const { sequence } = site.open().state;
    const empty = new TreeSite(site.storage, new DatabaseSync(':memory:'));
    expect(() => empty.open()).toThrow(/are not there/);
    expect(empty.open({ heal: true }).state).toMatchObject({ quarantined: true, foundSequence: sequence });
  });

  test('continues from the later of the sequence numbers on the disk and in the token', () => {
    const site = used();
    const [oldToken, oldDisk] = [site.storage.copy(), copyOf(site.database)];
    site.open();
    const { foundSequence } = site.copy().open().state;
    const onDisk = new TreeSite(oldToken.copy(), copyOf(site.database)).open().state.foundSequence;
    for (const [one, latest] of [
      [new TreeSite(site.storage.copy(), damaged(oldDisk)), foundSequence],
      [new TreeSite(oldToken, damaged(copyOf(site.database))), onDisk],
    ] as const)
      expect(one.open({ heal: true }).state).toMatchObject({ quarantined: true, foundSequence: latest });
  });
});
