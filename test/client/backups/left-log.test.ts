/** Tests restores over a database whose write-ahead log stays while the app has closed it. */
import '../fast-crypto.ts';
import { existsSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import type { AppDatabase } from '../../../src/client/history.ts';
import { RESTORED } from './messenger.ts';
import type { Phone } from './phone.ts';
import { World } from './world.ts';

/**
 * Gives the app a read-only connection, which it closes last. It writes these messages each time it opens that.
 * @returns a function that closes it for good
 */
function addReader(phone: Phone, tag: string, count: number): () => void {
  const openReader = () => {
    phone.say(tag, count);
    const opened = new DatabaseSync(phone.path, { readOnly: true });
    opened.exec('SELECT count(*) FROM messages');
    return opened;
  };
  const withConnection: AppDatabase['withConnection'] = (use) =>
    use((sql) => phone.database.prepare(sql).all());
  async function whileClosed(replace: () => Promise<void>) {
    phone.close();
    reader.close();
    await replace();
    reader = openReader();
  }
  phone.options = { database: { path: phone.path, withConnection, whileClosed } };
  phone.restart();
  let reader = openReader();
  return () => reader.close();
}

it('a restore refuses to replace a database that another connection still has open', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  using forgotten = new DatabaseSync(phone.path);
  world.bucket.hook = (verb) => verb === 'get' && forgotten.exec("INSERT INTO messages VALUES ('late', 1)");
  expect(await phone.restore()).toMatchObject({
    kind: 'unavailable',
    detail: expect.stringMatching(/close every connection/),
  });
  expect(phone.count('late')).toBeGreaterThan(0);
});

it('a restore replaces a database whose write-ahead log is left behind by a read-only connection', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  const closeReader = addReader(phone, 'late', 1);
  expect(await phone.restore()).toEqual(RESTORED);
  closeReader();
  expect([phone.count('late'), (await world.find('late')).messages]).toEqual([1, 2]);
});

it('restoring replaced data includes the rows that were only in its write-ahead log, even after a kill during the swap', async () => {
  const world = new World();
  const former = await world.device('former');
  const phone = await world.phone();
  const closeReader = addReader(phone, 'own', 50);
  await phone.restore();
  closeReader();
  const { id } = (await former.backups.list()).find(({ isReplaced }) => isReplaced)!;
  const objects = new Map(world.bucket.objects);
  for (let steps = 0, isSwapped = false; !isSwapped; steps += 1) {
    world.bucket.objects.clear();
    for (const [name, bytes] of objects) world.bucket.objects.set(name, bytes);
    const next = await world.phone();
    next.say('next', 1);
    await next.killedAfterClosing(steps, () => next.restore(id));
    isSwapped = !existsSync(`${next.folder}/.holdfast-backups/temporary/${id}/messages.db`);
    await next.backups.status();
    if (next.count('next') > 0) await next.restore(id);
    await next.live(1, 'new', 0);
    expect([next.count('own'), next.kinds], `step ${steps}`).toEqual([100, []]);
    expect((await world.find('next')).messages, `step ${steps}`).toBe(1);
  }
});
