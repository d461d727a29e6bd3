/** Tests that what an app deletes leaves its backups, by searching everything that the key decrypts. */
import '../fast-crypto.ts';
import { readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, vi } from 'vitest';
import { finishSweep, sweepBytesFor } from '../../../src/client/backups/actions/sweep.ts';
import { readingWithoutGaps, withoutGaps } from '../../../src/client/backups/local/page-gaps.ts';
import { unlessFailing } from '../../../src/client/history/files/restore-files.ts';
import { runs, stride } from '../../sweep.ts';
import { Dice } from '../history/network.ts';
import { newFolder } from '../history/samples.ts';
import { noise } from '../history/site.ts';
import { App } from './app.ts';
import { searchStorage } from './decrypt.ts';
import { agreeing, RESTORED } from './messenger.ts';
import type { Phone } from './phone.ts';
import { DAY_MS, HOUR_MS, World } from './world.ts';

vi.mock('../../../src/client/backups/actions/sweep.ts', { spy: true });

const TOKEN = /token\d{6}/g;
const tokenOf = (serial: number): string => `token${100_000 + serial}`;

function addPhoto(phone: Phone, token: string, bytes: number): string {
  const name = `media/${token}.jpg`;
  phone.write(name, Buffer.concat([Buffer.from(token), noise(token, bytes)]));
  return name;
}

it.each(Array.from({ length: runs(1, 6) }, (_, at) => at + 1))(
  'what the app has deleted is in no object after `keepDays` and 30 more days with a backup (seed %d)',
  async (seed) => {
    const [world, dice, keepDays] = [new World(), new Dice(seed), [1, 9, 30][(seed - 1) % 3]!];
    const phone = await world.phone({ keepDays });
    const live = new Map<string, 'row' | 'photo'>();
    const deletedOn = new Map<string, number>();
    let serial = 0;
    const run = (sql: string) => phone.database.exec(`PRAGMA secure_delete = ON; ${sql}`);
    function add(kind: 'row' | 'photo'): void {
      const token = tokenOf(++serial);
      live.set(token, kind);
      if (kind === 'photo') addPhoto(phone, token, 2000 + dice.below(60_000));
      else run(`INSERT INTO messages VALUES ('${dice.below(1e6)} ${token}', zeroblob(${dice.below(200)}))`);
    }
    async function remove(token: string, day: number): Promise<void> {
      const name = `media/${token}.jpg`;
      if (live.get(token) === 'row') run(`DELETE FROM messages WHERE tag LIKE '% ${token}'`);
      else await phone.backups.noteDeleted([name]).then(() => phone.remove(name));
      live.delete(token);
      deletedOn.set(token, day);
    }

    run('CREATE INDEX by_tag ON messages (tag)');
    for (let count = 0; count < 1500; count += 1) add(count % 25 === 0 ? 'photo' : 'row');
    await phone.backups.backUp();
    for (let day = 0; day < keepDays + 40; day += 1) {
      world.fleet.advance((dice.oneIn(8) ? 3 : 1) * DAY_MS);
      for (let count = 0; count < 30; count += 1) add(dice.oneIn(15) ? 'photo' : 'row');
      for (const token of live.keys()) if (dice.oneIn(day < 10 ? 30 : 400)) await remove(token, day);
      if (dice.oneIn(6)) await phone.killedAfter(dice.below(30), () => phone.backups.backUp());
      expect(await phone.backups.backUp()).toMatchObject({ kind: 'done', urgentAlerts: [] });
      if (day < keepDays + 29) continue;
      const found = searchStorage(world, TOKEN);
      const overdue = [...deletedOn].filter(
        ([token, since]) => day + 1 - since >= keepDays + 30 && found.has(token),
      );
      expect(overdue, `day ${day}`).toEqual([]);
      expect([...live.keys()].filter((token) => !found.has(token))).toEqual([]);
    }
    const next = await world.phone();
    expect(await next.restore()).toEqual(RESTORED);
    const rowsOf = ({ database }: Phone) => database.prepare('SELECT rowid, * FROM messages').all();
    expect([rowsOf(next), next.digests]).toEqual([rowsOf(phone), phone.digests]);
    expect(next.database.prepare('PRAGMA integrity_check').get()).toMatchObject({ integrity_check: 'ok' });
  },
);

describe('the sweep', () => {
  it('uploads nothing again for a pack without deleted data, or for what a sleeping device still uses', async () => {
    const world = new World();
    const old = await world.phone();
    const names = old.shoot('old', 8, 150e3);
    await old.live(1);
    const phone = await world.phone();
    await phone.restore();
    await old.live(1);
    await phone.backups.noteDeleted([names[1]!]);
    phone.remove(names[1]!);
    const packs = world.bucket
      .namesIn('packs')
      .filter((name) => world.bucket.objects.get(name)!.length > 300e3);
    await phone.live(22);
    const large = world.bucket
      .namesIn('packs')
      .filter((name) => world.bucket.objects.get(name)!.length > 300e3);
    expect(large).toEqual(packs);
  });

  it('catches up with further snapshots if more is due than one backup may upload', async () => {
    const world = new World();
    const phone = await world.phone({ keepDays: 1 });
    const names = Array.from({ length: 60 }, (_, at) => addPhoto(phone, tokenOf(at), 300e3));
    await phone.live(1);
    const gone = names.filter((_, at) => at % 4 === 0);
    await phone.backups.noteDeleted(gone);
    phone.remove(...gone);
    // Leave the sweep out for a whole round, as a full quota does.
    const budget = vi.mocked(sweepBytesFor).mockReturnValue(0);
    vi.mocked(finishSweep).mockResolvedValue();
    await phone.live(21);
    budget.mockReset();
    vi.mocked(finishSweep).mockReset();
    await phone.live(1, 'new', 0);
    const ofToday = (await phone.backups.list()).filter(
      ({ timeMs }) => timeMs! >= world.fleet.nowMs - HOUR_MS,
    );
    expect(ofToday.length).toBeGreaterThan(2);
    await phone.live(7);
    expect([...searchStorage(world, TOKEN)].filter((token) => gone.includes(`media/${token}.jpg`))).toEqual(
      [],
    );
  });
});

it.each([
  [512, 'FULL'],
  [4096, 'NONE'],
  [65_536, 'INCREMENTAL'],
])(
  'zeroing the gaps of pages changes no row (pages of %d bytes, auto_vacuum %s)',
  async (pageBytes, autoVacuum) => {
    const [path, copy] = [join(newFolder(), 'app.db'), join(newFolder(), 'copy.db')];
    using database = new DatabaseSync(path);
    database.exec(`PRAGMA page_size = ${pageBytes}; PRAGMA auto_vacuum = ${autoVacuum}; PRAGMA synchronous = OFF;
    CREATE TABLE notes (text, body); CREATE INDEX by_text ON notes (text);
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000)
    INSERT INTO notes SELECT hex(randomblob(20)), randomblob(iif(i % 100, i % 300, 70000)) FROM n;
    DELETE FROM notes WHERE rowid % 3 = 0; UPDATE notes SET body = randomblob(99) WHERE rowid % 7 = 0`);
    const file = readFileSync(path);
    const pieces: Uint8Array[] = [];
    for await (const piece of withoutGaps(file, file.length)) pieces.push(piece.slice());
    const zeroed = Buffer.concat(pieces);
    expect(zeroed.equals(file)).toBe(false);
    writeFileSync(copy, zeroed);
    using restored = new DatabaseSync(copy);
    for (const sql of ['PRAGMA integrity_check', 'SELECT rowid, text, hex(body) FROM notes'])
      expect(restored.prepare(sql).all()).toEqual(database.prepare(sql).all());

    const read = (_: string, offset: number, buffer: Uint8Array) =>
      buffer.subarray(0, file.copy(buffer, 0, offset));
    const readZeroed = readingWithoutGaps(read, path, file.length);
    for (let offset = 0; offset < file.length; offset += 8192)
      expect(
        zeroed.subarray(offset, offset + 8192).equals(readZeroed(path, offset, new Uint8Array(8192))),
      ).toBe(true);

    // With reserved bytes, the pages may be encrypted.
    file[20] = 48;
    for await (const piece of withoutGaps(file.subarray(0, 1 << 19), file.length))
      expect(file.subarray(0, 1 << 19).equals(piece)).toBe(true);
  },
);

it('sqliteDatabase turns secure_delete on, so that a row which is deleted before any backup reaches none', async () => {
  const world = new World();
  const app = await App.started(world, { archive: 'attached' });
  app.say(tokenOf(1), 300, true);
  app.emptyArchive();
  await app.backups.backUp();
  expect(searchStorage(world, TOKEN)).toEqual(new Set());
});

describe('erase', () => {
  it('keeps the row ids of a table without a key, and drops deleted words from full-text indexes', async () => {
    const world = new World();
    const phone = await world.device('phone');
    const { database } = phone;
    for (const module of ['fts4', 'fts5'])
      database.exec(`CREATE VIRTUAL TABLE "search ${module}" USING ${module}(text);
        INSERT INTO "search ${module}" VALUES ('${tokenOf(1)}'), ('kept');
        DELETE FROM "search ${module}" WHERE rowid = 1`);
    database.exec('DELETE FROM messages WHERE rowid % 9 = 0');
    await phone.live(1);
    const queries = [
      'SELECT rowid, * FROM messages',
      'SELECT type, name, sql FROM sqlite_master ORDER BY name',
      `SELECT rowid FROM "search fts5" WHERE text MATCH 'kept'`,
    ];
    const answers = () => queries.map((sql) => database.prepare(sql).all());
    const before = answers();
    expect(searchStorage(world, TOKEN)).toContain(tokenOf(1));
    expect(await agreeing((options) => phone.backups.erase(options))).toMatchObject({ kind: 'done' });
    expect([answers(), searchStorage(world, TOKEN)]).toEqual([before, new Set()]);
  });

  it('leaves no index behind after a kill, once the next backup has run', async () => {
    const phone = await new World().device('phone');
    phone.database.exec('CREATE INDEX holdfast_rowids_0 ON messages (tag) WHERE 0');
    await phone.live(1);
    expect(phone.database.prepare("SELECT name FROM sqlite_master WHERE type = 'index'").all()).toEqual([]);
  });

  it.each([true, false])('says whether the storage keeps old versions (%s)', async (keeps) => {
    const world = new World();
    const phone = await world.device('phone', {
      remote: { ...world.bucket.storage(), keepsDeleted: () => keeps },
    });
    const { message } = await agreeing((options) => phone.backups.erase(options));
    expect(message.includes('keeps old versions')).toBe(keeps);
  });
});

it('after deleteAll, nothing stays of a backup that another device was making, at whichever request it was', async () => {
  for (let requests = 0, isMet = true; isMet; requests += stride(5)) {
    const world = new World();
    const phone = await world.device('phone');
    const laptop = await world.phone();
    laptop.say('new', 100);
    laptop.shoot('new', 3, 300e3);
    let left = requests;
    let deletion: Promise<unknown> | undefined;
    laptop.options = {
      remote: world.bucket.storage(() => {
        if (left-- === 0) deletion = agreeing((options) => phone.backups.deleteAll(options));
        return deletion;
      }),
    };
    laptop.restart();
    await laptop.backups.backUp();
    isMet = deletion !== undefined;
    if (!isMet) break;
    expect(await deletion).toMatchObject({ kind: 'done' });
    await laptop.backups.backUp();
    expect(world.bucket.usedBytes, `request ${requests}`).toBe(0);
  }
});

it('a device whose backups are only turned off deletes nothing', async () => {
  const world = new World();
  const phone = await world.device('phone');
  await agreeing((options) => phone.account.turnOff(options));
  const { usedBytes } = world.bucket;
  await phone.live(1);
  expect(world.bucket.usedBytes).toBe(usedBytes);
});

it('no descriptor stays once the app has closed its database after a logout, or after a restore', async () => {
  const phone = await new World().device('phone');
  const targets = () =>
    readdirSync('/proc/self/fd').map((fd) => unlessFailing(() => readlinkSync(`/proc/self/fd/${fd}`)));
  const left = () => targets().filter((target) => target?.startsWith(phone.folder));
  await phone.restore(await phone.newestId());
  expect(left().filter((target) => target?.endsWith('(deleted)'))).toEqual([]);
  expect(await agreeing((options) => phone.account.signOut(options))).toMatchObject({ kind: 'done' });
  phone.close();
  rmSync(phone.folder, { recursive: true });
  expect(left()).toEqual([]);
});

it('a backup makes one snapshot if no pack is due for the sweep', async () => {
  const phone = await new World().device('phone');
  expect(await phone.backups.list()).toHaveLength(1);
});

it('a pointer map that begins with free pages is not taken for a b-tree page', async () => {
  const path = join(newFolder(), 'app.db');
  using database = new DatabaseSync(path);
  database.exec(`PRAGMA page_size = 1024; PRAGMA auto_vacuum = INCREMENTAL; PRAGMA synchronous = OFF;
    CREATE TABLE notes (body); INSERT INTO notes VALUES (randomblob(500000)); DELETE FROM notes`);
  const file = readFileSync(path);
  const pieces: Uint8Array[] = [];
  for await (const piece of withoutGaps(file, file.length)) pieces.push(piece.slice());
  writeFileSync(`${path}.copy`, Buffer.concat(pieces));
  using copy = new DatabaseSync(`${path}.copy`);
  expect(copy.prepare('PRAGMA integrity_check').get()).toMatchObject({ integrity_check: 'ok' });
});
