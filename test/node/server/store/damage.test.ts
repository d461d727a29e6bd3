/**
 * A store whose file is damaged. The node finds it at its start or in use, says how to go on, and begins anew
 * when it is told to heal.
 */
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openRecords } from '../../../../src/node/core/store/records.ts';
import type { Store } from '../../../../src/node/core/store/store.ts';
import { requireSafeSqlite, requireUnused, sqliteTables } from '../../../../src/node/server/store/sqlite.ts';
import { refusalOf, refused } from '../../../refusal.ts';
import { anyRecord, tagOf } from './records.ts';

let folder: string;
let file: string;
const saved = Array.from({ length: 60 }, () => anyRecord());
const PAGE = 4096;
const open = async (heal = false) => {
  const tables = await sqliteTables(folder, heal);
  return { tables, store: await openRecords(tables, tagOf('token'), () => undefined) };
};
const damaged = { code: 'store-damaged' };

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-damage-'));
  file = join(folder, 'holdfast.db');
  const { store } = await open();
  await Promise.all(saved.map(({ slot, record }) => store.save(slot, record)));
  await store.close();
});
afterEach(() => rmSync(folder, { recursive: true }));

function overwrite(path: string, at: number, length: number): void {
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.fill(0x5a, at, at + length));
}

async function readAll(store: Store): Promise<void> {
  for (const { slot } of saved) await store.load(slot);
}

test.each([
  ['header', () => overwrite(file, 0, 100)],
  ['page', () => overwrite(file, 2 * PAGE, statSync(file).size - 2 * PAGE)],
  ['length', () => truncateSync(file, 5 * PAGE)],
])('a store with a damaged %s is refused until the node heals from the others', async (_, damage) => {
  damage();
  await expect(open()).rejects.toMatchObject(damaged);
  const { store, tables } = await open(true);
  expect(await tables.count()).toBe(0);
  await store.save(saved[0]!.slot, saved[0]!.record);
  await store.close();
  expect(
    readdirSync(folder).filter((name) => name.startsWith('damaged')),
    'the evidence stays',
  ).toHaveLength(1);
  await (await open()).store.close();
});

test('a store that turns out to be damaged while in use ends the process, and is refused at the next start', async () => {
  const { store, tables } = await open();
  truncateSync(file, 5 * PAGE);
  await expect(readAll(store)).rejects.toMatchObject(damaged);
  expect(await tables.ended).toMatchObject(damaged);
  await expect(store.save(saved[0]!.slot, saved[0]!.record)).rejects.toMatchObject(damaged);
  await store.close();
  await expect(open()).rejects.toMatchObject(damaged);
});

test('a store with a damaged write-ahead log returns to its earlier state, with nothing half written', async () => {
  const { store } = await open();
  const [{ slot, record }] = saved as [(typeof saved)[0]];
  const changed = { ...record, erased: true };
  await store.save(slot, changed);
  // What a power cut leaves: the file and its log.
  const left = new Map(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name))]));
  await store.close();
  for (const [name, bytes] of left) if (!name.endsWith('-shm')) writeFileSync(join(folder, name), bytes);
  const log = `${file}-wal`;
  overwrite(log, statSync(log).size - 2 * PAGE, 100);
  const again = await open();
  expect(await again.store.load(slot)).toEqual(record);
  expect((await again.store.recordsAfter(undefined, 100)).records).toHaveLength(saved.length);
  await again.store.close();
});

test('a store cannot be moved while a node uses it', async () => {
  const { store } = await open();
  expect(() => requireUnused(folder)).toThrow(refused('store-unavailable'));
  await store.close();
  requireUnused(folder);
});

test.each([
  ['3.51.2', 'configuration'],
  ['3.6.23', 'configuration'],
  ['3.51.3', 'accepted'],
  ['3.53.0', 'accepted'],
  ['4.0', 'accepted'],
])('a store refuses SQLite versions that can corrupt it: version %s gives %s', (version, verdict) => {
  expect(refusalOf(() => requireSafeSqlite(version))).toBe(verdict);
});
