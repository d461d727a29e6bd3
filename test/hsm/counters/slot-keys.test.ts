/** A slot that is looked up under another key would look new, and get its guesses back. */
import { randomBytes } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { openPages } from '../../../src/hsm/counters/pages/open-pages.ts';
import { pageKeys, slotMessage } from '../../../src/hsm/counters/slot-keys.ts';
import { createPageStore } from '../../../src/hsm/provisioning/create-counters.ts';
import { toHex, utf8 } from '../../../src/protocol/base/bytes.ts';
import { MemoryStorage } from './memory.ts';
import { newBank, PAGE_BYTES, PAGES, slot, voted } from './small.ts';

const magics = (storage: MemoryStorage) =>
  new Set([...storage.objects.values()].map(({ value }) => Buffer.from(value).toString('latin1', 0, 4)));

test('new counter pages need one MAC for all slot keys, and have a format that earlier releases refuse', () => {
  const storage = newBank();
  openPages(storage).commit([{ slot: slot(1), counters: voted(2) }]);
  const store = openPages(storage);
  const mac = vi.spyOn(storage, 'mac');
  expect([1, 2, 3].map((n) => store.read(slot(n)).voted)).toEqual([2, 0, 0]);
  expect(mac).toHaveBeenCalledOnce();
  expect(store.state.macsSlotsWith).toBeUndefined();
  expect(magics(storage)).toEqual(new Set(['HFB3']));
});

test('counter pages of earlier releases keep their slot keys and format, and accept MACs from other sessions', () => {
  const storage = new MemoryStorage();
  createPageStore(storage, PAGES, PAGE_BYTES, randomBytes(16));
  openPages(storage).commit([{ slot: slot(1), counters: voted(2) }]);
  const store = openPages(storage);
  const made = storage.mac(slotMessage(store.state.macsSlotsWith!, slot(1)));
  const mac = vi.spyOn(storage, 'mac');
  expect(store.read(slot(1), made)).toEqual(voted(2));
  expect(mac).not.toHaveBeenCalled();
  expect(magics(storage)).toEqual(new Set(['HFB2']));
});

test('a derived slot key never changes', () => {
  const storage = new MemoryStorage();
  expect(
    toHex(pageKeys((message) => storage.mac(message), utf8('derived:12345678'))(slot(1))),
  ).toMatchInlineSnapshot(`"7dec3e0f2ff187df113abe3a83d8f865"`);
});
