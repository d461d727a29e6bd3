/** Tokens in use must stay readable, so every kind of object is pinned byte for byte. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { encodeCounters } from '../../../src/hsm/counters/entry.ts';
import { ALL_VOUCHED, encodeObject, type Fields, type Kind } from '../../../src/hsm/counters/objects.ts';
import { pageKeys } from '../../../src/hsm/counters/slot-keys.ts';
import { concatBytes, type Id, toHex } from '../../../src/protocol/base/bytes.ts';
import { MemoryStorage } from './memory.ts';

const golden = JSON.parse(readFileSync(new URL('./objects.golden.json', import.meta.url), 'utf8')) as Record<
  string,
  string
>;
const storage = new MemoryStorage();
const store = new Uint8Array(16).fill(0xba);
const key = pageKeys((message) => storage.mac(message), store)('5'.repeat(64) as Id);
const counters = encodeCounters({
  voted: 0x01020304,
  active: 3,
  tried: 2,
  cleared: 1,
  locked: true,
  guess: 0x0102030405060708n,
});
const seal = new Uint8Array(32).fill(0x5e);
const bodies: { [K in Kind]: Fields<K> } = {
  page: { index: 1, pages: 3, version: 7n, entries: concatBytes(key.subarray(4), counters) },
  journal: {
    previous: seal,
    first: (2n << 32n) + 5n,
    last: (2n << 32n) + 5n,
    quarantine: false,
    readmitted: 0,
    vouched: (2n << 32n) + 3n,
    entries: concatBytes(key, counters),
  },
  root: {
    version: 9n,
    sequence: (2n << 32n) + 5n,
    anchor: 2n << 32n,
    anchorSeal: seal,
    quarantine: true,
    readmitted: 7,
    vouched: ALL_VOUCHED,
    pageBytes: 4096,
    pages: [{ through: (2n << 32n) + 1n, seal }],
  },
  digest: {
    previous: seal,
    end: seal,
    first: (2n << 32n) + 5n,
    last: (2n << 32n) + 9n,
    vouched: (2n << 32n) + 3n,
    entries: concatBytes(Uint8Array.of(0, 0, 0, 4), key, counters),
  },
  owner: { nonce: new Uint8Array(16).fill(1) },
  tree: {
    sequence: (2n << 32n) + 5n,
    rootHash: seal,
    slots: 3,
    quarantine: true,
    readmitted: 7,
    vouched: ALL_VOUCHED,
    paged: true,
  },
};

it.each(Object.keys(bodies) as Kind[])('a %s is encoded as in objects.golden.json', (kind) => {
  expect(toHex(encodeObject((message) => storage.mac(message), store, kind, bodies[kind]).value)).toBe(
    golden[kind],
  );
});

it("a slot's key matches objects.golden.json", () => {
  expect(toHex(key)).toBe(golden['slot key']);
});
