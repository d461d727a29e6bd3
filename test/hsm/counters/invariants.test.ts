/**
 * Invariants 1 and 7 on a store in memory, over all schedules of commits, power cuts, and objects that are removed
 * or rolled back.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { CounterStore } from '../../../src/hsm/counters/counter-store.ts';
import { decrease } from '../../../src/hsm/counters/entry.ts';
import { openPages } from '../../../src/hsm/counters/pages/open-pages.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { Interrupted, MemoryStorage } from './memory.ts';
import { sites } from './sites.ts';
import { batch, commit, heldBy, type Model, newBank, options } from './small.ts';

const scale = process.env['HOLDFAST_LONG'] === '1' ? 50 : 0.5;

describe.each(sites)('a counter store with $name', ({ make }) => {
  it('keeps every acknowledged commit after a power cut at any write, and has the unfinished batch whole or not at all', async () => {
    const step = fc.oneof(
      { weight: 4, arbitrary: batch },
      { weight: 1, arbitrary: fc.constant('fold' as const) },
    );
    const life = fc.record({
      steps: fc.array(step, { maxLength: 12 }),
      fuse: fc.nat({ max: 40 }),
      torn: fc.constantFrom(0, 0.3, 1),
    });
    await fc.assert(
      fc.property(fc.array(life, { minLength: 1, maxLength: 4 }), (lives) => {
        const site = make();
        const { storage } = site;
        let model: Model = new Map();
        let sequence = 0n;
        for (const { steps, fuse, torn } of lives) {
          let flying: Model = new Map(model);
          Object.assign(storage, { fuse, torn });
          try {
            const store = site.open();
            for (const what of steps) {
              if (what === 'fold') store.compact();
              else {
                flying = new Map(model);
                for (const [n, value] of what)
                  if (decrease(flying.get(n) ?? NEW_COUNTERS, value) === undefined) flying.set(n, value);
                commit(store, what, model);
              }
              sequence = store.state.sequence;
            }
          } catch (error) {
            if (!(error instanceof Interrupted)) throw error;
          }
          storage.fuse = Number.POSITIVE_INFINITY;
          const store = site.open();
          expect(store.state.foundSequence).toBeGreaterThanOrEqual(sequence);
          const held = heldBy(store);
          const complete = (expected: Model) =>
            new Map(Array.from(held.keys(), (n) => [n, expected.get(n) ?? NEW_COUNTERS]));
          expect([complete(model), complete(flying)]).toContainEqual(held);
          model = held;
          sequence = store.state.sequence;
        }
      }),
      { numRuns: 100 * scale },
    );
  });
});

describe('a counter store with pages', () => {
  it('verifies as a state that once existed, or not at all, whatever objects are removed or rolled back', async () => {
    await fc.assert(
      fc.property(
        fc.array(batch, { minLength: 1, maxLength: 25 }),
        fc.iterator(fc.nat({ max: 99 }), { minLength: Infinity }),
        (batches, dice) => {
          const storage = newBank();
          const store = openPages(storage, options);
          const model: Model = new Map();
          const states = new Map<bigint, Model>([[store.state.foundSequence, new Map()]]);
          const ever = new Map(storage.objects);
          const remember = () => {
            for (const [name, object] of storage.objects) ever.set(name, object);
            states.set(store.state.sequence, heldBy(store));
          };
          remember();
          for (const commits of batches) {
            commit(store, commits, model);
            remember();
            store.compact();
            remember();
          }
          const keepPercent = dice.next().value ?? 0;
          const kept = new MemoryStorage();
          for (const [name, object] of ever) {
            const inUse = storage.objects.has(name);
            if ((dice.next().value ?? 0) < (inUse ? 50 + keepPercent / 2 : keepPercent))
              kept.objects.set(name, object);
          }
          let found: CounterStore;
          try {
            found = openPages(kept, options);
          } catch (error) {
            expect(error).toMatchObject({ code: 'token-unsuitable' });
            return;
          }
          const { foundSequence } = found.state;
          const expected = states.get(foundSequence) ?? new Map();
          expect(heldBy(found)).toEqual(
            new Map(Array.from({ length: 12 }, (_, n) => [n, expected.get(n) ?? NEW_COUNTERS])),
          );
        },
      ),
      { numRuns: 200 * scale },
    );
  });
});
