/**
 * A store with missing, torn, superseded or foreign objects. It refuses them by name or removes them, and
 * never guesses.
 */

import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import type { Kind } from '../../../src/hsm/counters/objects.ts';
import { inspectPages, openPages } from '../../../src/hsm/counters/pages/open-pages.ts';
import { createPageStore } from '../../../src/hsm/provisioning/create-counters.ts';
import { failure } from '../../refusal.ts';
import type { MemoryStorage } from './memory.ts';
import { heldBy, newBank, options, PAGES, slot, voted } from './small.ts';

describe('a store with damaged objects', () => {
  const kinds = (storage: MemoryStorage, kind: Kind) =>
    [...storage.objects].filter(([, object]) => object.kind === kind).map(([name]) => name);
  const used = (how = {}) => {
    const storage = newBank();
    const store = openPages(storage, how);
    for (let n = 0; n < 5; n += 1) store.commit([{ slot: slot(n), counters: voted(1) }]);
    return { storage, store };
  };
  const refusal = (storage: MemoryStorage) => failure(() => openPages(storage)).message;

  it('is refused with a specific error without a root, with a missing page or journal object, with two roots, and with parts of two stores', () => {
    const noRoot = used().storage;
    for (const name of kinds(noRoot, 'root')) noRoot.objects.delete(name);
    expect(refusal(noRoot)).toContain('no complete root');

    const noPage = used().storage;
    noPage.objects.delete(kinds(noPage, 'page')[2]!);
    expect(refusal(noPage)).toContain('a page is missing');

    const gap = used().storage;
    gap.objects.delete(kinds(gap, 'journal')[2]!);
    expect(refusal(gap)).toContain('gap');

    const { storage: twoRoots } = used();
    const root = inspectPages(twoRoots);
    twoRoots.create(root.storeId, 'root', { ...root.root, sequence: 1n });
    expect(refusal(twoRoots)).toContain('two roots');

    const { storage: skipped, store: last } = used();
    const { storeId: store, tailSeal: previous } = inspectPages(skipped);
    const first = last.state.sequence + 2n;
    skipped.create(store, 'journal', {
      previous,
      first,
      last: first,
      quarantine: false,
      readmitted: 0,
      vouched: 0n,
      entries: new Uint8Array(),
    });
    expect(refusal(skipped)).toContain('gap');

    const { storage: twoBanks } = used();
    for (const [name, object] of newBank().objects) twoBanks.objects.set(`other ${name}`, object);
    expect(refusal(twoBanks)).toContain('two counter banks');
  });

  it('of another format is refused with that reason, and not overwritten', () => {
    const { storage } = used();
    for (const [name, { kind, value }] of storage.objects) {
      const sealed = Buffer.from(value.subarray(0, -32));
      sealed.write('HFB1');
      const digest = createHash('sha256').update(sealed).digest();
      const seal = storage.mac(Buffer.concat([Buffer.from('holdfast/v1/token/object'), digest]));
      storage.objects.set(name, { kind, value: Buffer.concat([sealed, seal]) });
    }
    const before = [...storage.objects.keys()];
    for (const open of [
      () => openPages(storage),
      () => inspectPages(storage),
      () => createPageStore(storage, PAGES, 65_536),
    ]) {
      expect(failure(open)).toMatchObject({
        code: 'token-unsuitable',
        evidence: { found: 'HFB1', expected: 'HFB2' },
      });
    }
    expect([...storage.objects.keys()]).toEqual(before);
  });

  it('is refused if a page or the root is newer than the journal', () => {
    const { storage, store } = used(options);
    for (let n = 0; n < 200; n += 1) {
      store.commit([{ slot: slot(n), counters: voted(2) }]);
      store.compact();
    }
    const mixed = storage.copy();
    for (const kind of ['journal', 'digest'] as const)
      for (const name of kinds(mixed, kind)) mixed.objects.delete(name);
    expect(refusal(mixed)).toMatch(/end of the journal is missing/);
  });

  it('keeps all counters if a crash left both a compacted journal and its originals, and is refused if neither is left', () => {
    const storage = newBank();
    const store = openPages(storage, options);
    const ever = new Map<string, { kind: Kind; value: Uint8Array }>();
    for (let n = 0; kinds(storage, 'digest').length === 0; n += 1) {
      store.commit([{ slot: slot(n % 4), counters: voted(n) }]);
      for (const [name, object] of storage.objects) ever.set(name, object);
      store.compact();
    }
    const held = heldBy(store);
    for (; store.compact(););
    const both = storage.copy();
    for (const [name, object] of ever) if (object.kind === 'journal') both.objects.set(name, object);
    expect(heldBy(openPages(both, options))).toEqual(held);
    for (const name of kinds(storage, 'digest')) storage.objects.delete(name);
    expect(refusal(storage)).toContain('gap');
  });

  it('has its torn and superseded objects removed once it is verified', () => {
    const { storage } = used();
    const verified = storage.objects.size;
    const { storeId: store } = inspectPages(storage);
    storage.objects.set('torn', { kind: 'journal', value: new Uint8Array(20) });
    storage.create(store, 'page', { index: 0, pages: PAGES, version: 9n, entries: new Uint8Array() });
    expect(openPages(storage).state.tornFound).toBe(1);
    expect(storage.objects.size).toBe(verified + 1);
  });

  it('stays unchanged when it is refused', () => {
    const { storage } = used();
    storage.objects.delete(kinds(storage, 'page')[0]!);
    const before = [...storage.objects.keys()].filter((name) => storage.objects.get(name)?.kind !== 'owner');
    refusal(storage);
    expect([...storage.objects.keys()].filter((name) => storage.objects.get(name)?.kind !== 'owner')).toEqual(
      before,
    );
  });
});
