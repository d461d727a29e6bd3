/** Checks what `Backups` does with a database that fails SQLite's check. */
import '../fast-crypto.ts';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { RESTORED } from './messenger.ts';
import type { Phone } from './phone.ts';
import { World } from './world.ts';

/** Overwrites a page in the middle of the messages. */
function damagePage(phone: Phone, page = 10): void {
  phone.close();
  phone.write('messages.db', readFileSync(phone.path).fill(7, 4096 * page, 4096 * (page + 1)));
}

const HARMLESS = {
  'a search index that lacks a row': `CREATE TABLE notes (body); INSERT INTO notes VALUES ('not indexed');
    CREATE VIRTUAL TABLE search USING fts4(body, content=notes)`,
  'a full-text index whose content was deleted': `CREATE VIRTUAL TABLE search USING fts5(body);
    INSERT INTO search VALUES ('some words'); DELETE FROM search_content`,
  'many violated constraints': `CREATE TABLE aaa (n CHECK (n < 0)); PRAGMA ignore_check_constraints = ON;
    INSERT INTO aaa SELECT rowid FROM messages; PRAGMA ignore_check_constraints = OFF`,
  'a tokenizer that the connection lacks': `CREATE VIRTUAL TABLE search USING fts4(body, tokenize=porter);
    PRAGMA writable_schema = ON; UPDATE sqlite_master SET sql = replace(sql, 'porter', 'signal')`,
};

it.each(Object.entries(HARMLESS))(
  '%s is reported in databaseFindings without an alert, and does not hide later damage',
  async (_, sql) => {
    const phone = await new World().usedPhone();
    phone.database.enableDefensive?.(false);
    phone.database.exec(sql);
    phone.close();
    const result = await phone.live(1);
    expect(result).toMatchObject({ kind: 'done', urgentAlerts: [] });
    expect(result.databaseFindings?.length).toBeGreaterThan(0);
    expect(phone.kinds).toEqual([]);
    damagePage(phone);
    expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [{ kind: 'corrupt-database' }] });
  },
);

describe('a database with a damaged page', () => {
  it('is backed up, and the last intact snapshot and all later ones stay until the person keeps the data', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    const other = await world.device('other');
    const intact = (await phone.backups.list()).find(({ device }) => device !== 'other')!.id;
    damagePage(phone);
    for (let day = 0; day < 34; day += 1) {
      expect(await phone.live(1)).toMatchObject({ kind: 'done' });
      if (day > 31) await other.live(1);
    }
    const count = async () => (await phone.backups.list()).filter(({ isCorrupt }) => isCorrupt).length;
    expect(await count()).toBe(34);
    expect(phone.alerts).toMatchObject([{ kind: 'corrupt-database', snapshotId: intact, isUrgent: true }]);
    expect(phone.answersTo('corrupt-database')[0]).toBe('retry');
    expect(await phone.answer('corrupt-database', 'give-up')).toMatchObject({ kind: 'done' });
    await phone.live(2);
    expect(phone.kinds).toEqual([]);
    expect(await count()).toBeLessThan(34);
    expect((await phone.backups.devices()).map(({ id }) => id)).not.toContain(intact);
  });

  it('raises a new alert for further damage only after the person has accepted the earlier damage', async () => {
    const phone = await new World().usedPhone();
    for (const page of [10, 20]) {
      damagePage(phone, page);
      await phone.live(1);
    }
    expect(phone.kinds).toEqual(['corrupt-database']);
    await phone.answer('corrupt-database', 'give-up');
    const kept = await phone.newestId();
    damagePage(phone, 30);
    await phone.live(1);
    expect(phone.alerts).toMatchObject([{ kind: 'corrupt-database', snapshotId: kept, isUrgent: true }]);
    await phone.answer('corrupt-database', 'restore');
    const isOverwritten = (page: number) => readFileSync(phone.path)[4096 * page] === 7;
    expect([20, 30].map(isOverwritten)).toEqual([true, false]);
  });

  it('is restored only after confirmation, and the new device can still go back to the intact snapshot', async () => {
    const world = new World();
    const old = await world.usedPhone();
    damagePage(old);
    await old.live(2);
    const phone = await world.phone();
    expect(await phone.backups.restore()).toMatchObject({
      kind: 'confirm',
      message: expect.stringContaining('Some of its data is damaged'),
    });
    await phone.restore();
    await phone.live(1);
    expect(await phone.answer('corrupt-database', 'restore')).toEqual(RESTORED);
    expect([phone.count('old'), phone.kinds]).toEqual([3000, []]);
  });

  it('raises a non-urgent alert if it is the only backup, and is still restored only after confirmation', async () => {
    const world = new World();
    const old = await world.phone();
    old.say('old', 3000);
    damagePage(old);
    expect(await old.live(2)).toMatchObject({ kind: 'done', urgentAlerts: [] });
    expect(old.answersTo('corrupt-database')).toEqual(['dismiss']);
    expect(await (await world.phone()).backups.restore()).toMatchObject({ kind: 'confirm' });
    await expect(world.history().open()).rejects.toMatchObject({
      code: 'not-allowed',
      message: expect.stringContaining('a corrupt database'),
    });
  });
});
