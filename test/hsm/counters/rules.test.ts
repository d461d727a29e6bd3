/** How counters may change, and which objects are believed. */
import { describe, expect, it } from 'vitest';
import { decrease, ENTRY_BYTES } from '../../../src/hsm/counters/entry.ts';
import { decodeObject, encodeObject } from '../../../src/hsm/counters/objects.ts';
import { openPages } from '../../../src/hsm/counters/pages/open-pages.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { MemoryStorage } from './memory.ts';
import { newBank, slot, voted } from './small.ts';

describe('the counter rule', () => {
  it('never lets a generation, or a counter within a generation, decrease', () => {
    const base = { voted: 5, active: 5, tried: 3, cleared: 2, locked: true, guess: 7n };
    expect(decrease(base, base)).toBeUndefined();
    for (const name of ['voted', 'active', 'tried', 'cleared'] as const)
      expect(decrease(base, { ...base, [name]: base[name] - 1 })).toBe(name);
    expect(decrease(base, { ...base, locked: false })).toBe('locked');
  });

  it('assigns each attempt number to only one guess', () => {
    const base = { ...NEW_COUNTERS, voted: 1, active: 1, tried: 3, guess: 7n };
    expect(decrease(base, { ...base, guess: 8n })).toBe('guess');
    expect(decrease(base, { ...base, guess: 0n })).toBe('guess');
    expect(decrease(base, { ...base, tried: 4, guess: 8n })).toBeUndefined();
  });

  it('resets `tried`, `cleared` and `locked` for a new generation', () => {
    expect(
      decrease(
        { voted: 5, active: 5, tried: 9, cleared: 9, locked: true, guess: 7n },
        { ...NEW_COUNTERS, voted: 6, active: 6 },
      ),
    ).toBeUndefined();
  });

  it('refuses what does not fit into 32 bits instead of wrapping around', () => {
    const store = openPages(newBank());
    for (const value of [2 ** 32, -1, 1.5, Number.NaN]) {
      expect(store.commit([{ slot: slot(1), counters: voted(value) }])[0]).toMatchObject({
        code: 'malformed',
      });
    }
    expect(store.commit([{ slot: slot(1), counters: voted(2 ** 32 - 1) }])[0]).toBe(store.state.sequence);
  });
});

describe('an object of the store', () => {
  const storage = new MemoryStorage();
  const mac = (message: Uint8Array) => storage.mac(message);

  it('is recognised as torn or foreign if any byte is missing or changed', () => {
    const entries = new Uint8Array(3 * ENTRY_BYTES).map((_, i) => i);
    const { value } = encodeObject(mac, new Uint8Array(16), 'page', {
      index: 1,
      pages: 4,
      version: 7n,
      entries,
    });
    expect(decodeObject(mac, value)).toMatchObject({
      kind: 'page',
      body: { index: 1, pages: 4, version: 7n, entries },
    });
    for (let at = 0; at < value.length; at += 1) {
      expect(decodeObject(mac, value.subarray(0, at))).toBeUndefined();
      expect(decodeObject(mac, value.with(at, value[at]! ^ 1))).toBeUndefined();
    }
  });
});
