/** Tests restores that are repeated, resumed, or followed by another. */
import '../fast-crypto.ts';
import { appendFileSync, copyFileSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { RecordStore } from '../../../src/client/backups/local/record-store.ts';
import { nodeFileSystem } from '../../../src/client/platforms/node/history/file-system.ts';
import { newFolder } from '../history/samples.ts';
import { agreeing, RESTORED } from './messenger.ts';
import { DAY_MS, World } from './world.ts';

it('status reports an unfinished restore even while a backup is starting', async () => {
  const world = new World();
  await world.usedPhone();
  const phone = await world.phone();
  world.bucket.failAfter(0, (verb, name) => verb === 'get' && name.startsWith('packs/'));
  await phone.restore();
  world.bucket.hook = undefined;
  expect((await phone.backups.status()).restoring).toBe('database');
  phone.restart();
  const [, state] = await Promise.all([phone.backups.backUp(), phone.backups.status()]);
  expect(state.restoring).toBe('database');
});

it('an interrupted restore over a new, empty database shows in the status', async () => {
  const world = new World();
  const old = await world.usedPhone();
  const id = await old.newestId();
  const phone = await world.phone();
  phone.count('old');
  world.bucket.failAfter(0, (verb, name) => verb === 'get' && name.startsWith('packs/'));
  expect(await phone.backups.restore({ id, accept: ['device-data'] })).toMatchObject({ kind: 'unavailable' });
  world.bucket.hook = undefined;
  phone.restart();
  expect((await phone.backups.status()).restoring).toBe('database');
});

it('a restore that is called twice at once keeps what the app wrote while the files arrived', async () => {
  const world = new World();
  await world.usedPhone();
  const phone = await world.phone();
  phone.count('old');
  let hasSaid = false;
  phone.onWrite = (path) => {
    if (hasSaid || !path.includes('.holdfast-partial') || path.includes('temporary')) return;
    hasSaid = true;
    phone.say('fresh', 5);
  };
  const restore = () => phone.backups.restore({ accept: ['device-data'] });
  await Promise.all([restore(), restore()]);
  expect(phone.count('fresh')).toBe(5);
});

it('a file that a restore has not downloaded yet stays in the backups, even if the app has one of that name', async () => {
  const world = new World();
  const old = await world.usedPhone();
  old.write('settings.json', 'the settings of five years');
  await old.live(1);
  const phone = await world.phone();
  phone.onWrite = () => phone.write('settings.json', '{}');
  await phone.restore();
  phone.onWrite = undefined;
  await phone.live(33);
  expect(phone.kinds).toEqual(['unrestored-files']);
  const history = world.history();
  const sizes = new Set<number | undefined>();
  for (const { id } of await history.list())
    sizes.add((await history.open({ id })).items.find(({ name }) => name === 'settings.json')?.bytes);
  expect([...sizes]).toContain(26);
});

it('files that a restore has not downloaded yet stay in the backups when an older backup is restored', async () => {
  const world = new World();
  const old = await world.usedPhone();
  const earlier = await old.newestId();
  old.shoot('late', 5, 200e3);
  await old.live(1);
  const phone = await world.phone();
  phone.leaveNoRoomForFiles();
  expect(await phone.restore()).toMatchObject({ kind: 'unavailable' });
  phone.onWrite = undefined;
  await phone.restore(earlier);
  await phone.live(33);
  expect((await world.find('late')).photos).toBe(5);
});

it('a SQLite log that a crash has left without its database is not applied to the restored database', async () => {
  const world = new World();
  const old = await world.usedPhone();
  const phone = await world.phone();
  old.database.exec('DELETE FROM messages');
  phone.write('notes.txt', 'makes the folder');
  copyFileSync(`${old.path}-wal`, `${phone.path}-wal`);
  await phone.restore();
  expect(phone.count('old')).toBe(3000);
});

it('files whose snapshot is gone are not reported as damaged while the phone lacks the current key', async () => {
  const world = new World();
  await world.usedPhone(250e3);
  const phone = await world.halfRestored();
  const other = await world.phone();
  await other.account.reportLostDevice('271828');
  await other.restore();
  await agreeing((options) => other.backups.erase(options));
  await phone.account.refresh();
  expect(await phone.backups.restore()).toMatchObject({ kind: 'refused', reason: 'no-key' });
  await phone.account.unlock({ passcode: '271828' });
  expect(await phone.backups.restore()).toEqual(RESTORED);
  expect(phone.photos).toHaveLength(50);
});

it("restore with an id downloads the database again, even if that snapshot's restore is still unfinished", async () => {
  const world = new World();
  const old = await world.usedPhone();
  const id = await old.newestId();
  const phone = await world.phone();
  phone.leaveNoRoomForFiles();
  await phone.restore();
  phone.onWrite = undefined;
  phone.database.exec('DELETE FROM messages');
  const result = await phone.restore(id);
  expect([result.kind, phone.count('old')]).toEqual(['done', 3000]);
});

it('the manual’s start-up sample does not replace the data if a backup finishes the restore first', async () => {
  const world = new World();
  await world.usedPhone();
  const phone = await world.phone();
  phone.leaveNoRoomForFiles();
  await phone.restore();
  phone.onWrite = undefined;
  phone.restart();
  let hasSaid = false;
  phone.onWrite = (path) => {
    if (hasSaid || !path.includes('.holdfast-partial')) return;
    hasSaid = true;
    phone.say('fresh', 5);
  };
  const running = phone.backups.backUp();
  if ((await phone.backups.status()).restoring) await phone.restore();
  await running;
  expect([hasSaid, phone.count('fresh')]).toEqual([true, 5]);
});

it('"Restore the last backup" works even if another phone has pruned this phone’s last snapshot', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  const other = await world.phone();
  await other.restore();
  await agreeing((options) => other.backups.erase(options));
  phone.close();
  phone.write('messages.db', readFileSync(phone.path).fill(7, 40_960, 81_920));
  expect((await phone.backups.backUp()).urgentAlerts).toMatchObject([{ kind: 'corrupt-database' }]);
  expect(await phone.answer('corrupt-database', 'restore')).toMatchObject({ kind: 'done' });
  expect([phone.count('old'), phone.kinds]).toEqual([3000, []]);
});

it('a restore whose snapshot is gone takes no file of the same name and size from an unrelated device', async () => {
  const world = new World();
  const former = await world.device('former');
  const id = await former.newestId();
  const phone = await world.phone();
  phone.leaveNoRoomForFiles();
  await phone.restore();
  phone.onWrite = undefined;
  const laptop = await world.phone();
  laptop.write(former.photos[0]!, new Uint8Array(5000));
  await laptop.live(1);
  world.bucket.objects.delete(`manifests/${id}`);
  await phone.backups.restore();
  expect([phone.photos, phone.kinds]).toEqual([[], ['unrestored-files']]);
});

it('a device that has restored, and then never backs up, raises an alert after three days', async () => {
  const world = new World();
  await world.device('former');
  const phone = await world.phone();
  await phone.restore();
  world.fleet.advance(3 * DAY_MS);
  phone.restart();
  expect((await phone.backups.status()).alerts).toContainEqual(
    expect.objectContaining({ kind: 'no-recent-backup' }),
  );
});

describe('an unfinished restore', () => {
  it('lets noteDeleted append to the list of files still to restore, without reading or rewriting it', async () => {
    const world = new World();
    const old = await world.usedPhone();
    const phone = await world.phone();
    phone.leaveNoRoomForFiles();
    await phone.restore();
    const accesses: string[] = [];
    phone.onRead = (path) => accesses.push(`read ${basename(path)}`);
    phone.onWrite = (path) => accesses.push(`write ${basename(path)}`);
    for (const name of old.photos.slice(0, 2)) await phone.backups.noteDeleted([name]);
    expect(accesses).toEqual(['write record', 'write record']);
    expect(phone.alert('unrestored-files')).toMatchObject({ names: old.photos.slice(2) });
    phone.restart();
    expect(await phone.backups.restore()).toEqual(RESTORED);
    expect([phone.photos, phone.kinds]).toEqual([old.photos.slice(2), []]);
  });

  it('does not let noteDeleted append to a half-written state file, or to another account’s', async () => {
    const path = join(newFolder(), 'record');
    const store = RecordStore.at(path);
    const files = ['a', 'b', 'c'].map((name) => ({ name, bytes: 1 }));
    await store.update(nodeFileSystem, () => ({ awaited: [{ snapshot: '', files, hasEnded: false }] }));
    await store.noteDeleted(
      nodeFileSystem,
      ['a'],
      () => false,
      () => false,
    );
    appendFileSync(path, '["to');
    await store.noteDeleted(
      nodeFileSystem,
      ['b'],
      () => true,
      () => false,
    );
    await store.update(nodeFileSystem, () => ({}));
    expect(store.record.deleted).toEqual(['b']);
  });

  it('is forgotten once the app has deleted its state file', async () => {
    const path = join(newFolder(), 'record');
    const store = RecordStore.at(path);
    const files = [{ name: 'a', bytes: 1 }];
    await store.update(nodeFileSystem, () => ({ awaited: [{ snapshot: '', files, hasEnded: false }] }));
    nodeFileSystem.remove(path);
    await store.update(nodeFileSystem, () => ({}));
    expect(store.record.awaited).toEqual([]);
  });

  it('keeps its state if another process replaces the state file just before noteDeleted appends', async () => {
    const world = new World();
    const old = await world.device('old');
    const phone = await world.phone();
    phone.leaveNoRoomForFiles();
    await phone.restore();
    phone.onWrite = (path) => {
      writeFileSync(`${path}.other`, readFileSync(path, 'utf8').replace('{', '{"checkedAtMs":1,'));
      renameSync(`${path}.other`, path);
    };
    await phone.backups.noteDeleted(old.photos.slice(0, 1));
    phone.onWrite = undefined;
    phone.restart();
    await phone.backups.backUp();
    expect([phone.photos, phone.kinds]).toEqual([old.photos.slice(1), []]);
  });

  it('does not bring back a pending file that the app reports as deleted as a backup begins', async () => {
    const world = new World();
    const old = await world.device('old');
    const phone = await world.phone();
    phone.leaveNoRoomForFiles();
    await phone.restore();
    phone.onWrite = undefined;
    world.bucket.hook = async () => {
      if (!phone.has('.holdfast-backups/temporary/copy')) return;
      world.bucket.hook = undefined;
      await phone.backups.noteDeleted(old.photos.slice(0, 1));
    };
    await phone.live(2);
    expect([phone.photos, phone.kinds]).toEqual([old.photos.slice(1), []]);
  });
});

it.each([
  ['an empty device', 0],
  ['a device with data', 5],
])('a killed restore on %s is not taken for finished if its download has vanished', async (_, messages) => {
  for (let steps = 0, isKilled = true; isKilled && steps < 8; steps += 1) {
    const world = new World();
    await world.device('old');
    const phone = await world.phone();
    if (messages > 0) phone.say('own', messages);
    isKilled = await phone.killedAfterClosing(steps, () => phone.restore());
    phone.remove('.holdfast-backups/temporary');
    await phone.backups.status();
    expect(await phone.restore(), `step ${steps}`).toMatchObject({ kind: 'done' });
    expect([phone.count('old'), phone.photos.length], `step ${steps}`).toEqual([100, 2]);
  }
});
