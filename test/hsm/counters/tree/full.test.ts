/** A full disk stops counting, and nothing else. */
import { expect, it } from 'vitest';
import { asDiskRefusal } from '../../../../src/hsm/counters/tree/disk.ts';
import type { HoldfastError } from '../../../../src/protocol/base/errors.ts';
import { slot, voted } from '../small.ts';
import { TreeSite } from './site.ts';

it('on a full disk the store refuses commits, keeps its counts, and continues when there is space', () => {
  const site = new TreeSite();
  const store = site.open();
  store.commit([{ slot: slot(0), counters: voted(1) }]);
  const pages = Number(site.database.prepare('PRAGMA page_count').get()?.['page_count']);
  site.database.exec(`PRAGMA max_page_count = ${pages}`);
  const many = Array.from({ length: 500 }, (_, n) => ({ slot: slot(n), counters: voted(2) }));
  expect(() => store.commit(many)).toThrow(
    expect.toSatisfy((error) => (asDiskRefusal(error) as HoldfastError).code === 'disk-full'),
  );
  site.database.exec('PRAGMA max_page_count = 100000');
  const again = site.open();
  expect(again.read(slot(0))).toEqual(voted(1));
  expect(again.commit(many).at(-1)).toBe(again.state.sequence);
  expect(site.open().read(slot(0))).toEqual(voted(2));
});
