/** Which counters a node goes on with, for each thing that its token or its disk may have lost. */
import { DatabaseSync } from 'node:sqlite';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { CounterStore } from '../../../../src/hsm/counters/counter-store.ts';
import { JOURNAL_ENTRY_BYTES } from '../../../../src/hsm/counters/entry.ts';
import { openPages } from '../../../../src/hsm/counters/pages/open-pages.ts';
import { HsmError, P11 } from '../../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { refusalOf } from '../../../refusal.ts';
import { MemoryStorage } from '../memory.ts';
import { heldBy, newBank, options, slot, voted } from '../small.ts';
import { copyOf, TreeSite } from './site.ts';

const count = (store: CounterStore, n: number) => store.commit([{ slot: slot(n), counters: voted(n + 1) }]);

function counted(commits: number, site = new TreeSite()) {
  const store = site.open();
  store.readmit(7, true);
  const copies = [site.copy()];
  for (let n = 0; n < commits; n += 1) {
    count(store, n);
    copies.push(site.copy());
  }
  return { site, store, copies };
}

it("with any past state of token and disk, a node uses the disk's counters, and is quarantined if the disk is older", async () => {
  const { copies } = counted(6);
  const at = fc.nat(6);
  await fc.assert(
    fc.property(at, at, (token, disk) => {
      const opened = new TreeSite(copies[token]!.storage.copy(), copyOf(copies[disk]!.database)).open();
      const wanted = copies[disk]!.copy().open();
      expect(heldBy(opened)).toEqual(heldBy(wanted));
      expect(opened.state).toMatchObject({
        ...{ quarantined: disk < token, slots: disk, readmitted: 7 },
        foundSequence: copies[Math.max(token, disk)]!.copy().open().state.foundSequence,
      });
    }),
  );
});

it('a token that has lost all its objects continues with the counters on the disk', () => {
  const { site, store } = counted(3);
  const opened = new TreeSite(new MemoryStorage(), copyOf(site.database)).open();
  expect([heldBy(opened), opened.state.quarantined]).toEqual([heldBy(store), false]);
});

it('a process that reopens the counters refuses ones that are older than those it has seen', () => {
  const { store, copies } = counted(3);
  const comeBack = (site: TreeSite) => {
    for (const [name, { kind }] of site.storage.objects)
      if (kind === 'owner') site.storage.objects.delete(name);
    return refusalOf(() => site.open({ knownSequence: store.state.sequence }));
  };
  expect(copies.map(comeBack)).toEqual(['alarm', 'alarm', 'alarm', 'accepted']);
});

it('opening with `heal` while a token object is unreadable keeps the counters, in quarantine', () => {
  const { site } = counted(3);
  const findAll = site.storage.findAll.bind(site.storage);
  const unreadable = new HsmError('C_GetAttributeValue', { code: P11.CKR_DEVICE_ERROR });
  site.storage.findAll = (kind) =>
    findAll(kind).map((one) =>
      one.verified?.kind === 'tree' ? { ...one, verified: undefined, unreadable } : one,
    );
  expect(site.open({ heal: true }).state).toMatchObject({ quarantined: true, slots: 3 });
});

it('a changed or missing write in the journal is never accepted as valid counters', () => {
  for (const change of [
    'DELETE FROM log WHERE number = (SELECT min(number) FROM log WHERE length(entries) > 0)',
    "UPDATE log SET entries = x'00' WHERE length(entries) > 0",
    "UPDATE log SET before = x'00'",
  ]) {
    const { site } = counted(3);
    site.database.exec(change);
    expect(
      refusalOf(() => site.copy().open()),
      change,
    ).toBe('configuration');
    expect(site.open({ heal: true }).state).toMatchObject({ quarantined: true, slots: 0, readmitted: 7 });
  }
});

it('arbitrary bytes in any journal row result in the right counters, or in a quarantine', async () => {
  const { site, store } = counted(3);
  const rows = site.database.prepare('SELECT number FROM log').all();
  const repeated = fc.nat(200).map((entries) => new Uint8Array(entries * JOURNAL_ENTRY_BYTES));
  const bytes = fc.oneof(fc.uint8Array({ maxLength: 200, size: 'max' }), repeated);
  await fc.assert(
    fc.property(fc.constantFrom(...rows), bytes, fc.boolean(), (row, entries, isTokenAhead) => {
      const [token, disk] = [site.copy(), copyOf(site.database)];
      if (isTokenAhead) token.open();
      disk.prepare('UPDATE log SET entries = ? WHERE number = ?').run(entries, row['number']!);
      const opened = new TreeSite(token.storage, disk).open({ heal: true });
      if (!opened.state.quarantined) expect(heldBy(opened)).toEqual(heldBy(store));
    }),
  );
});

it("another store's journal is not accepted, even under the same key", () => {
  const { site } = counted(1);
  const other = counted(3).site;
  site.database.exec('DELETE FROM log');
  for (const { before, entries } of other.database.prepare('SELECT * FROM log').all())
    site.database.prepare('INSERT INTO log (before, entries) VALUES (?, ?)').run(before!, entries!);
  expect(refusalOf(() => site.open())).toBe('configuration');
});

it('opening with `heal` continues from the latest sequence number in the token or on the disk', () => {
  const { site, store, copies } = counted(3);
  site.open();
  const latest = site.copy().open().state.foundSequence;
  site.database.exec('DELETE FROM nodes');
  for (const storage of [copies[0]!.storage, site.storage.copy()])
    expect(new TreeSite(storage, copyOf(site.database)).open({ heal: true }).state).toMatchObject({
      ...{ quarantined: true, slots: 0 },
      foundSequence: latest,
    });
  expect(latest).toBeGreaterThan(store.state.sequence);
});

it.each([true, false])(
  'counters that move from pages to the disk keep their state (quarantine: %s)',
  (isIn) => {
    const storage = newBank();
    const pages = openPages(storage, options);
    for (let n = 0; n < 5; n += 1) count(pages, n);
    pages.readmit(4, true);
    if (isIn) pages.quarantine();
    const moved = new TreeSite(storage.copy(), new DatabaseSync(':memory:')).open();
    expect(heldBy(moved)).toEqual(heldBy(pages));
    expect(moved.state).toMatchObject({
      ...{ quarantined: isIn, slots: 5, readmitted: 4 },
      foundSequence: pages.state.sequence,
    });
  },
);

it("if both the token's pages and the disk have counters after a migration, the newer ones are used", () => {
  const storage = newBank();
  count(openPages(storage, options), 0);
  const site = new TreeSite(storage.copy());
  count(site.open(), 1);
  const read = () => heldBy(new TreeSite(storage.copy(), copyOf(site.database)).open(), 3);
  expect([...read().values()]).toEqual([voted(1), voted(2), voted(0)]);
  openPages(storage, options);
  count(openPages(storage, options), 2);
  expect([...read().values()]).toEqual([voted(1), voted(0), voted(3)]);
});
