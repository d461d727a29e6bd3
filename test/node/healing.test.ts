/** A node goes on over an empty store only when the operator says so, by an option or by a file. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Tables } from '../../src/node/core/store/tables.ts';
import { healing } from '../../src/node/server/replication/healing.ts';
import { sqliteTables } from '../../src/node/server/store/sqlite.ts';

let folder = '';
const counts = { slots: 3, quarantined: false };
let tables: Tables;
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-healing-'));
  tables = await sqliteTables(folder);
});
afterAll(async () => {
  await tables.close();
  rmSync(folder, { recursive: true });
});

test('a node starts with an empty database if its HSM token is new, but refuses to if the token has been used', async () => {
  expect(await healing({ slots: 0, quarantined: false }, tables, true)).toBeUndefined();
  await expect(healing(counts, tables, false)).rejects.toMatchObject({
    code: 'configuration',
    evidence: { slots: 3 },
  });
});

test('a node told to rebuild its database, by the heal option or the `healing` file, continues across restarts until it is done', async () => {
  const mark = join(folder, 'healing');
  const first = await healing(counts, tables, true);
  const again = await healing(counts, tables, false);
  await first?.done();
  expect({ first, again, left: existsSync(mark) }).toMatchObject({ first: {}, again: {}, left: false });
  writeFileSync(mark, '');
  await (await healing(counts, tables, false))?.done();
  expect(existsSync(mark)).toBe(false);
  await expect(healing(counts, tables, false)).rejects.toMatchObject({ code: 'configuration' });
});
