/** Tests the manual's samples. */
import '../fast-crypto.ts';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { Readable } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { importSample, newFolder } from '../history/samples.ts';
import { countIn } from './messenger.ts';
import { backupsDocument } from './sample.ts';
import { World } from './world.ts';

const say = (database: DatabaseSync, tag: string, count: number) =>
  database.exec(`CREATE TABLE IF NOT EXISTS messages (tag, body);
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
    INSERT INTO messages SELECT '${tag}', hex(randomblob(80)) FROM n`);

it('the code samples back up, notify the user, answer alerts, restore, erase and delete', async () => {
  vi.stubEnv('XDG_STATE_HOME', newFolder());
  onTestFinished(() => void vi.unstubAllEnvs());
  const { startApp } = await importSample(backupsDocument());
  const world = new World();
  const told: string[] = [];
  const ask = async (question: string) => told.push(question) > 0;
  const start = async (folder: string) =>
    startApp((await world.phone()).account, world.bucket.storage(), folder, ask, (_: string, text: string) =>
      told.push(text),
    );
  const [oldFolder, newerFolder] = [newFolder(), newFolder()];
  const old = await start(oldFolder);
  say(old.database(), 'old', 10);
  const dogs = Array.from({ length: 10 }, (_, at) => `dog${at}.jpg`);
  for (const name of ['cat.jpg', ...dogs, 'once.jpg']) writeFileSync(join(oldFolder, name), name);
  await old.scheduledBackup();
  await old.deletePhoto('once.jpg');
  for (const name of dogs) rmSync(join(oldFolder, name));
  await old.scheduledBackup();
  const [alert] = old.backups.state.alerts;
  await old.onAnswer(alert, alert.answers[0]);
  expect(await old.erase()).toMatchObject({ kind: 'done' });

  const newer = await start(newerFolder);
  await newer.atStart();
  expect(await newer.restore()).toMatchObject({ kind: 'done' });
  expect(countIn(newer.database(), 'old')).toBe(10);
  expect(readdirSync(newerFolder).sort()).toEqual(['.holdfast-backups', 'cat.jpg', ...dogs, 'messages.db']);
  expect(told).toEqual([
    expect.stringMatching(/^10 files vanished/),
    expect.stringMatching(/^All earlier backups/),
  ]);
  const [{ id }] = await newer.backups.devices();
  expect(String(Buffer.from(await newer.readPhoto(id, 'cat.jpg')))).toBe('cat.jpg');
  expect([await newer.deleteBackup(id), await newer.backups.devices()]).toMatchObject([{ kind: 'done' }, []]);
});

it('the example program reports an emptied database, and restores it once the person agrees', async () => {
  vi.stubEnv('XDG_STATE_HOME', newFolder());
  const [world, device, cloud] = [new World(), newFolder(), newFolder()];
  const source = readFileSync('examples/message-history.ts', 'utf8')
    .replace('process.argv.slice(2)', 'given.args')
    .replace('process.stdin', 'given.input')
    .replace(/profile,\s+login,/, '...given.options,');
  const options = world.fleet.optionsFor('dana');
  function run(input: string, ...command: string[]) {
    vi.stubGlobal('given', {
      args: ['', 'dana', device, cloud, ...command],
      input: Readable.from([input]),
      options,
    });
    return importSample(source);
  }
  const warn = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => {
    warn.mockRestore();
    vi.unstubAllGlobals();
    vi.unstubAllEnvs();
  });
  await run('', 'say', 'a long scenario '.repeat(9000));
  await run('830947\ndana\n', 'backup');
  const inDatabase = (sql: string) => {
    using database = new DatabaseSync(`${device}/data/messages.db`);
    return database.prepare(sql).all();
  };
  inDatabase('DELETE FROM messages');
  await run('', 'backup');
  expect(warn).toHaveBeenCalledWith('  answer restore: Restore that backup\n');
  await expect(run('no\n', 'answer', 'restore')).rejects.toThrow('will be replaced');
  await run('yes\ndana\n', 'answer', 'restore');
  expect(inDatabase('SELECT id FROM messages')).toHaveLength(1);
});
