/** The scenarios of `Backups`, for the app of each language. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Backend, Settings } from './backend.ts';
import type { Run, StartApp } from './commands.ts';
import { digestsOf } from './scenario.ts';

const RESTORED = expect.stringMatching(/^Restored the backup of .* at \d\d:\d\d/);
const PHOTO_BYTES = 1_000_000;

export interface Phone {
  readonly run: Run;
  readonly data: string;
  readonly media: string;
}

export async function openPhone(start: StartApp, settings: Settings, backend = ''): Promise<Phone> {
  const run = await start(settings);
  await run('open', backend);
  return { run, data: settings.data, media: join(settings.data, 'media') };
}

const write = ({ run }: Phone, text: string) => run('sql', `INSERT INTO messages VALUES ('${text}')`);
const messagesOf = async ({ run }: Phone) => (await run('sql', 'SELECT text FROM messages')).flat();
const mediaOf = ({ media }: Phone) => digestsOf({ data: media });

/** Turns backups on, and makes a database in WAL mode three photos, and enough notes that their loss is urgent. */
async function beginUse(phone: Phone): Promise<void> {
  await phone.run('setUp');
  expect(await phone.run('sql', 'PRAGMA journal_mode = WAL')).toEqual([['wal']]);
  await phone.run('sql', 'CREATE TABLE messages (text TEXT)');
  await write(phone, 'first');
  mkdirSync(phone.media);
  for (const name of ['1.jpg', '2.jpg', 'Zoë 100% 🙂.txt']) {
    const content = randomBytes(PHOTO_BYTES);
    writeFileSync(join(phone.media, name), name.endsWith('.txt') ? content.toString('hex') : content);
  }
  for (let note = 0; note < 10; note += 1) writeFileSync(join(phone.media, `note-${note}`), `note ${note}`);
}

export async function backUpAndRestore(phone: Phone, second: Phone): Promise<void> {
  await beginUse(phone);
  expect(await phone.run('backUp')).toEqual(['done']);
  await second.run('unlock');
  expect(await second.run('resume')).toEqual([]);
  expect(await second.run('restore')).toEqual([RESTORED]);
  expect(await messagesOf(second)).toEqual(['first']);
  expect(mediaOf(second)).toEqual(mediaOf(phone));
}

/** A new phone restores, names a deletion, answers an alert, and restores over its data. */
export async function useTwoPhones(
  first: StartApp,
  second: StartApp,
  backend: Backend,
  user: string,
): Promise<void> {
  const open = (start: StartApp) => openPhone(start, backend.newDevice(user));
  const [oldPhone, phone] = await Promise.all([open(first), open(second)]);
  await backUpAndRestore(oldPhone, phone);

  const { run, media } = phone;
  await run('noteDeleted', 'media/1.jpg');
  rmSync(join(media, '1.jpg'));
  expect(await run('backUp')).toEqual(['done']);

  const photos = mediaOf(phone);
  rmSync(media, { recursive: true });
  expect(await run('backUp')).toEqual(['notification vanished-files', 'done']);
  await run('open');
  expect(await run('observe')).toContain('vanished-files');
  expect(await run('answer', 'restore')).toEqual([RESTORED]);
  expect(mediaOf(phone)).toEqual(photos);
  expect(await run('backUp')).toEqual(['done']);

  await write(phone, 'after the backup');
  expect(await run('restore')).toEqual(['question', RESTORED]);
  expect(await messagesOf(phone)).toEqual(['first']);
  expect(await run('backUp')).toEqual(['done']);
}

export async function eraseAndSignOut(phone: Phone): Promise<void> {
  await beginUse(phone);
  for (const _ of [1, 2]) expect(await phone.run('backUp')).toEqual(['done']);
  expect(await phone.run('devices')).toHaveLength(2);
  expect(await phone.run('erase')).toEqual(['question', expect.any(String)]);
  expect(await phone.run('devices')).toHaveLength(1);
  await phone.run('signOut');
  await phone.run('open');
  expect(await phone.run('backUp')).toEqual([expect.stringContaining('needs-unlock')]);
}

/** Cancels a call and closes its object: in the copy's transaction, just before a restore replaces the database, and before a loan. */
export async function interruptLoans(phone: Phone): Promise<void> {
  const { run, media } = phone;
  await beginUse(phone);
  await run('sql', 'CREATE TABLE writes (id INTEGER PRIMARY KEY)');
  expect(await run('backUp')).toEqual(['done']);
  rmSync(media, { recursive: true });
  expect(await run('backUp')).toEqual(['notification vanished-files', 'done']);
  let writes = 0;
  for (const call of ['backUp', 'restore'])
    for (const how of ['cancel', 'close']) {
      const seen = await run(how, call);
      const count = Number(seen.pop());
      expect(count).toBeGreaterThan(0);
      expect(seen).toEqual(call === 'backUp' ? ['notification vanished-files'] : []);
      writes += count;
      // The first fails inside a transaction, and closing the connection would roll that back.
      for (const sql of ['BEGIN IMMEDIATE', 'COMMIT']) await run('sql', sql);
      await run('open');
      expect(await run('sql', 'SELECT count(*) FROM writes'), `${how} ${call}`).toEqual([[`${writes}`]]);
    }
  expect(await run('closeBeforeLoan')).toEqual(['failed']);
  await run('open');
  expect(await run('backUp')).toEqual(['notification vanished-files', 'done']);
}
