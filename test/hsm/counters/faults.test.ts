/** A takeover at any step, an object that cannot be read, and an object that is gone. */
import { describe, expect, it } from 'vitest';
import type { CounterStore } from '../../../src/hsm/counters/counter-store.ts';
import { takeOwnership } from '../../../src/hsm/counters/owner.ts';
import { inspectPages, openPages } from '../../../src/hsm/counters/pages/open-pages.ts';
import { verifiedIn } from '../../../src/hsm/counters/token-objects.ts';
import { HsmError, P11 } from '../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { refusalOf } from '../../refusal.ts';
import type { MemoryStorage } from './memory.ts';
import { sites } from './sites.ts';
import { heldBy, newBank, options, slot, voted } from './small.ts';
import { TreeSite } from './tree/site.ts';

const count = (store: CounterStore, n: number) =>
  store.commit([{ slot: slot(n % 12), counters: voted(n + 1) }]);
const countUpTo = (store: CounterStore, commits: number) => {
  for (let n = 0; n < commits; n += 1) count(store, n);
};

function cannotRead(storage: MemoryStorage, value: Uint8Array): void {
  const findAll = storage.findAll.bind(storage);
  const unreadable = new HsmError('C_GetAttributeValue', { code: P11.CKR_DEVICE_ERROR });
  storage.findAll = (kind) =>
    findAll(kind).map((one) =>
      one.value === value
        ? { handle: one.handle, value: new Uint8Array(), verified: undefined, unreadable }
        : one,
    );
}

describe.each(sites)('a counter store with $name', ({ make }) => {
  /** Another process takes the token at this step: before a call, or before a write in it. @returns whether it came */
  function replacedAt(step: number, compacts: boolean): boolean {
    const site = make();
    const { storage } = site;
    const store = site.open();
    const [write, destroy] = [storage.store.bind(storage), storage.destroy.bind(storage)];
    let steps = 0;
    let isReplaced = false;
    const next = () => {
      if (steps++ !== step) return;
      takeOwnership(storage, verifiedIn(storage.findAll())[0]!.storeId, {});
      isReplaced = true;
    };
    storage.store = (kind, value) => {
      next();
      return write(kind, value);
    };
    storage.destroy = (handle) =>
      isReplaced ? expect.unreachable('its handle may be reused') : destroy(handle);
    const code = refusalOf(() => {
      for (let n = 0; n < 40; n += 1) {
        next();
        if (compacts) store.compact();
        count(store, n);
        expect(isReplaced).toBe(false);
      }
    });
    expect(code).toBe(isReplaced ? 'alarm' : 'accepted');
    return isReplaced;
  }

  it.each([true, false])(
    'that another process has taken over commits and destroys nothing more (background work: %s)',
    (compacts) => {
      let step = 0;
      while (replacedAt(step, compacts)) step += 1;
      expect(step).toBeGreaterThan(79);
    },
  );

  it('does not open while any object with counters cannot be read', () => {
    const site = make();
    countUpTo(site.open(), 9);
    const values = [...site.storage.objects.values()].filter(({ kind }) => kind !== 'owner');
    expect(values.length).toBeGreaterThan(1);
    for (const { value } of values) {
      const copy = site.copy();
      cannotRead(copy.storage, value);
      expect(refusalOf(() => copy.open())).toBe('token-unavailable');
    }
  });
});

describe('counters that are stored in pages inside the HSM token', () => {
  function used() {
    const storage = newBank();
    const store = openPages(storage, options);
    countUpTo(store, 40);
    // Until only the pages hold the earlier commits.
    for (let n = 1; n <= 200; n += 1) store.commit([{ slot: slot(100 + n), counters: voted(1) }]);
    store.readmit(3, true);
    return { storage, held: heldBy(store), sequence: store.state.sequence };
  }

  it('are not inspected while an object cannot be read', () => {
    const { storage } = used();
    cannotRead(storage, [...storage.objects.values()].at(-1)!.value);
    expect(refusalOf(() => inspectPages(storage))).toBe('token-unavailable');
  });

  it('are all kept, in quarantine, when they are opened with `heal` after their root object was lost', () => {
    const { storage, held, sequence } = used();
    for (const [name, { kind }] of storage.objects) if (kind === 'root') storage.objects.delete(name);
    expect(refusalOf(() => openPages(storage, options))).toBe('token-unsuitable');
    const healed = openPages(storage, { ...options, heal: true });
    expect(healed.state).toMatchObject({ quarantined: true, foundSequence: sequence, readmitted: 3 });
    expect(heldBy(healed)).toEqual(held);
  });

  it('lose only the affected page, and never increase, when they are opened with `heal` after a page was lost', () => {
    const { storage, held } = used();
    const lost = [...storage.objects]
      .filter(([, { kind }]) => kind === 'page')
      .flatMap(([name]) => {
        const copy = storage.copy();
        copy.objects.delete(name);
        const healed = openPages(copy, { ...options, heal: true });
        expect(healed.state.quarantined).toBe(true);
        const behind = [...heldBy(healed)].filter(([n, { voted }]) => voted !== held.get(n)!.voted);
        for (const [n, { voted }] of behind) expect(voted).toBeLessThan(held.get(n)!.voted);
        return behind.map(([n]) => n);
      });
    expect(lost).not.toEqual([]);
    expect(new Set(lost).size).toBe(lost.length);
  });
});

it('a batch of commits cannot lower a counter that it has raised', () => {
  const store = openPages(newBank(), options);
  const results = store.commit([2, 1].map((n) => ({ slot: slot(1), counters: voted(n) })));
  expect([results[1], store.read(slot(1))]).toMatchObject([{ code: 'alarm' }, voted(2)]);
});

it('a token whose counters are on disk does not open without their folder', () => {
  const site = new TreeSite();
  countUpTo(site.open(), 1);
  for (const heal of [false, true])
    expect(refusalOf(() => openPages(site.storage, { heal }))).toBe('configuration');
});

describe.each(sites)('the token of a store with $name', ({ make }) => {
  it('does not fill with old objects', () => {
    const site = make();
    countUpTo(site.open(), 200);
    expect(site.storage.objects.size).toBeLessThan(25);
  });
});

it('a process that is replaced while it takes ownership of the token does not take it back', () => {
  const storage = newBank();
  const [id, findAll] = [new Uint8Array(16), storage.findAll.bind(storage)];
  storage.findAll = (kind) => {
    if (kind !== undefined) return findAll(kind);
    storage.findAll = findAll;
    takeOwnership(storage, id, {});
    return findAll();
  };
  expect(refusalOf(() => takeOwnership(storage, id, {}))).toBe('alarm');
});
