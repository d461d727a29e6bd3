/** What a counter store does when all is well: numbers, batches, space, digests and owners. */

import { describe, expect, it } from 'vitest';
import { openPages } from '../../../src/hsm/counters/pages/open-pages.ts';
import { PAGES_MAX } from '../../../src/hsm/provisioning/capacity.ts';
import { createPageStore } from '../../../src/hsm/provisioning/create-counters.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { failure, refused } from '../../refusal.ts';
import { Interrupted, MemoryStorage } from './memory.ts';
import { heldBy, newBank, options, PAGE_BYTES, PAGES, slot, voted } from './small.ts';

describe('a counter store', () => {
  it('writes a whole batch to the token at once', () => {
    const storage = newBank();
    const store = openPages(storage);
    const before = storage.objects.size;
    store.commit(Array.from({ length: 100 }, (_, n) => ({ slot: slot(n), counters: voted(1) })));
    expect(storage.objects.size).toBe(before + 1);
  });

  it('reports that it has no room before it is full, and accepts commits for existing slots even when it is full', () => {
    const store = openPages(newBank(1), options);
    let n = 0;
    for (; store.state.hasRoom && n < 200; n += 1) store.commit([{ slot: slot(n), counters: voted(1) }]);
    expect(n).toBe(200 - 63);
    for (; n < 199; n += 1)
      expect(store.commit([{ slot: slot(n), counters: voted(1) }])[0]).toBe(store.state.sequence);
    const lastTwo = store.commit([199, 200].map((at) => ({ slot: slot(at), counters: voted(1) })));
    expect(lastTwo).toEqual([store.state.sequence, refused('token-full')]);
    expect(store.commit([{ slot: slot(0), counters: voted(2) }])[0]).toBe(store.state.sequence);
  });

  it('keeps a bounded number of objects', () => {
    const storage = newBank();
    const store = openPages(storage);
    let most = 0;
    for (let n = 0; n < 500; n += 1) {
      store.commit([{ slot: slot(n % 12), counters: voted(n) }]);
      if (n % 3 === 0) store.compact();
      most = Math.max(most, storage.objects.size);
    }
    expect(most).toBeLessThan(140);
    for (; store.compact(););
    expect(storage.objects.size).toBeLessThan(50);
  });

  it('compacts its journal into summary objects (digests) before it rewrites any page of counters', () => {
    const storage = newBank();
    const store = openPages(storage, options);
    const kinds = () => new Set([...storage.objects.values()].map(({ kind }) => kind));
    const pages = () => [...storage.objects].filter(([, { kind }]) => kind === 'page').map(([name]) => name);
    const first = pages();
    for (let n = 0; n < 50; n += 1) store.commit([{ slot: slot(n % 4), counters: voted(n) }]);
    expect(kinds()).toContain('digest');
    expect(pages()).toEqual(first);
    for (let n = 0; n < 50; n += 1) store.commit([{ slot: slot(n), counters: voted(50) }]);
    expect(pages()).not.toEqual(first);
    const held = heldBy(store, 50);
    expect(heldBy(openPages(storage, options), 50)).toEqual(held);
  });

  it('is created only once', () => {
    const storage = newBank();
    expect(failure(() => createPageStore(storage, PAGES, PAGE_BYTES))).toMatchObject({
      code: 'configuration',
    });
    expect(failure(() => createPageStore(new MemoryStorage(), PAGES_MAX + 1, PAGE_BYTES))).toMatchObject({
      code: 'configuration',
    });
  });

  it('is created again if its creation was interrupted before any write, but never after it was opened', () => {
    // With large pages, a few objects prove that a full store fits.
    const pageBytes = 16 * PAGE_BYTES;
    // The first writes only fill the token, and are alike.
    for (let fuse = 0; ; fuse += fuse < 24 ? 3 : 1) {
      const storage = new MemoryStorage();
      Object.assign(storage, { fuse, torn: fuse % 2 });
      try {
        createPageStore(storage, PAGES, pageBytes);
        break;
      } catch (error) {
        if (!(error instanceof Interrupted)) throw error;
      }
      storage.fuse = Number.POSITIVE_INFINITY;
      if (![...storage.objects.values()].some(({ kind }) => kind === 'root'))
        createPageStore(storage, PAGES, pageBytes);
      const store = openPages(storage);
      expect(store.state).toMatchObject({ foundSequence: 0n, tornFound: 0 });
      expect(store.commit([{ slot: slot(1), counters: voted(1) }])[0]).toBe(store.state.sequence);
      for (const [name, { kind }] of storage.objects) if (kind === 'root') storage.objects.delete(name);
      expect(failure(() => createPageStore(storage, PAGES, pageBytes))).toMatchObject({
        code: 'configuration',
      });
    }
  });

  it('lets only the process that opened it last write', () => {
    const storage = newBank();
    const first = openPages(storage);
    const second = openPages(storage);
    expect(second.commit([{ slot: slot(1), counters: voted(1) }])[0]).toBe(second.state.sequence);
    expect(failure(() => first.commit([{ slot: slot(2), counters: voted(1) }]))).toMatchObject({
      code: 'alarm',
    });
    expect(failure(() => first.commit([{ slot: slot(2), counters: voted(1) }]))).toMatchObject({
      code: 'token-unavailable',
    });
    const third = openPages(storage);
    expect(third.read(slot(1))).toEqual(voted(1));
    expect(third.read(slot(2))).toEqual(NEW_COUNTERS);
  });
});
