/**
 * Tests file access on phones. An unreadable file causes an error or is reported. It never counts as empty or
 * deleted.
 */
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type DeviceFiles, fileSystemOf } from '../../../src/client/platforms/mobile/files.ts';
import { textsIn } from '../../../src/client/platforms/mobile/state-folder.ts';
import { filesOf } from '../../../src/client/platforms/react-native/expo-files.ts';
import { expoFileSystem } from '../../native/react-native/expo-file-system.ts';
import { digestsOf } from '../../native/scenario.ts';
import { newFolder } from '../history/samples.ts';
import { Device, FileHistoryApp, nodeDevice } from './file-history-app.ts';
import { files, primitives } from './native.ts';

/** How long work that an abort has left running gets to show itself. */
const SETTLE_MS = 100;

const namesOf = (items: readonly { name: string }[]) => items.map(({ name }) => name).sort();

async function backedUp(): Promise<FileHistoryApp> {
  const person = await new Device().signUp();
  person.write('db', 'messages'.repeat(99_000));
  for (const name of ['media/a', 'media/b', 'media/old/c']) person.write(name);
  await person.backUp();
  return person;
}

it('`history.backup` fails on an unreadable file or folder, or keeps its last copy with `skipUnreadable`', async () => {
  const person = await backedUp();
  for (const [failing, place, errno, names] of [
    ['stat', 'media', 'ENOENT', ['media/a', 'media/b', 'media/old/c']],
    ['list', 'media/old', 'EACCES', ['media/old/c']],
    ['stat', 'media/a', 'EPERM', ['media/a']],
    ['stat', 'media/a', 'ENOENT', ['media/a']],
    ['read', 'db', 'EPERM', ['db']],
  ] as const) {
    person.phone.fails = (call, path) => call === failing && path === join(person.data, place) && errno;
    await expect(person.backUp()).rejects.toMatchObject({ code: 'device-storage', evidence: { errno } });
    expect((await person.backUp({ skipUnreadable: true })).skipped).toMatchObject(
      names.map((name) => ({ name, kept: true })),
    );
    await person.history.prune({ keep: 1 });
    const data = newFolder();
    await person.history.restore(data);
    expect(digestsOf({ data })).toEqual(digestsOf(person));
  }
});

it('calls fail while the state folder is locked, even if it looks missing, and new state is synced before it replaces the old', async () => {
  const person = await backedUp();
  for (const errnoOf of [() => 'EPERM', (call: string) => (call === 'makeFolder' ? 'ENOKEY' : 'ENOENT')]) {
    person.phone.fails = (call, path) => path.includes('holdfast-state') && errnoOf(call);
    for (const call of [() => person.connect(), () => person.vault.status(), () => person.backUp()])
      await expect(call()).rejects.toMatchObject({ code: 'device-storage' });
    expect(await person.history.restore(newFolder())).toMatchObject({
      failed: [],
    });
  }
  const calls: string[] = [];
  person.phone.fails = (call, path) => {
    calls.push(`${call} ${basename(path)}`);
    return false;
  };
  await person.connect({ folder: newFolder() });
  expect(calls.join()).toContain(
    'write holdfast.key.new,sync holdfast.key.new,rename holdfast.key.new,sync vault',
  );
});

it('`history.backup` skips its own state, links and partial files, reports an invalid name, and rejects a database in use', async () => {
  const person = await backedUp();
  await person.connect({ folder: join(person.data, 'media') });
  symlinkSync(person.data, join(person.data, 'media/loop'));
  person.write('media/.holdfast-partial/half');
  person.write('media/a\\b');
  await expect(person.backUp()).rejects.toMatchObject({ code: 'malformed' });
  const { id, skipped } = await person.backUp({ skipUnreadable: true });
  expect(skipped).toMatchObject([{ name: 'media/a\\b', kept: false }]);
  expect(namesOf((await person.history.open({ id })).items)).toEqual([
    'db',
    'media/a',
    'media/b',
    'media/old/c',
  ]);
  person.write('media/old/holdfast-state');
  person.write('db-journal', new Uint8Array(512));
  await person.backUp({ skipUnreadable: true });
  expect((await person.history.open()).items).toHaveLength(5);
  person.write('db-journal');
  await expect(person.backUp({ skipUnreadable: true })).rejects.toThrow('journal');
  person.write('db-journal', '');
  person.write('db-wal');
  await expect(person.backUp({ skipUnreadable: true })).rejects.toThrow('write-ahead log');
});

it('`history.restore` restores chosen names and resumes after a full disk, and unrestored photos do not count as deleted', async () => {
  const old = await backedUp();
  const person = new FileHistoryApp(new Device(old.phone.fleet), old.user, old.key);
  await person.connect();
  const { id } = (await person.history.list())[0]!;
  const restore = (only?: string[]) => person.history.restore(person.data, { id, ...(only && { only }) });
  let writes = 0;
  person.phone.fails = (call, path) =>
    call === 'write' && path.startsWith(person.data) && ++writes === 2 && 'ENOSPC';
  await expect(restore(['db'])).rejects.toMatchObject({
    code: 'device-storage',
    evidence: { errno: 'ENOSPC' },
  });
  expect(namesOf((await restore(['db', 'media/old', 'media/a', 'medi'])).failed)).toEqual(['medi']);
  expect((await person.backUp()).isDefault).toBe(false);
  await Promise.all([restore(), person.backUp()]);
  expect(digestsOf(person)).toEqual(digestsOf(old));
  expect((await person.history.open({ id })).items).toHaveLength(4);
});

it('`history.backup` notices an abort while it reads unchanged files', async () => {
  const person = await backedUp();
  const controller = new AbortController();
  let reads = 0;
  person.phone.fails = (call, path) => {
    if (call !== 'read' || !path.endsWith('/db')) return false;
    reads += 1;
    controller.abort();
    return false;
  };
  await expect(person.backUp({ signal: controller.signal })).rejects.toMatchObject({ code: 'aborted' });
  await sleep(SETTLE_MS);
  expect(reads).toBe(1);
});

it.each([
  ['backup', ['stat', 'list', 'read']],
  ['restore that compares files', ['stat', 'list', 'read']],
  ['restore that writes files', ['write', 'sync', 'rename']],
])(
  'an aborted %s touches no file after it has ended, at whichever step it is aborted',
  async (operation, expectedCalls) => {
    const person = await backedUp();
    const { phone, history } = person;
    const call = (folder: string, signal: AbortSignal) =>
      operation === 'backup' ? person.backUp({ signal }) : history.restore(folder, { signal });
    const abortedIn = new Set<string>();
    for (let step = 0, hasAborted = true; hasAborted; step += 1) {
      const controller = new AbortController();
      const folder = operation.includes('writes') ? newFolder() : person.data;
      let stepsLeft = step;
      phone.fails = (name, path) => {
        if (!path.startsWith(folder) || stepsLeft-- !== 0) return false;
        abortedIn.add(name);
        controller.abort();
        return false;
      };
      await call(folder, controller.signal).catch((error) =>
        expect(error).toMatchObject({ code: 'aborted' }),
      );
      const late: string[] = [];
      phone.fails = (name, path) => {
        late.push(`${name} ${path}`);
        return false;
      };
      await sleep(SETTLE_MS);
      expect(late, `abort at step ${step}`).toEqual([]);
      hasAborted = controller.signal.aborted;
    }
    expect([...abortedIn]).toEqual(expect.arrayContaining(expectedCalls));
  },
);

it.each([57, 59] as const)(
  'the adapter for Expo %i deletes no folder that has files, and does not report a locked folder as empty',
  async (version) => {
    const folder = join(newFolder(), 'a b/100% #?');
    const device = filesOf(expoFileSystem(files, version));
    fileSystemOf(device, primitives.sha256).makeFolders(folder);
    expect(device.list(folder)).toEqual([]);
    device.write(`${folder}/x`, 0, Buffer.from('abcd'));
    device.write(`${folder}/x`, 1, await device.read(`${folder}/x`, 3, 9));
    expect(() => device.remove(folder)).toThrow('ENOTEMPTY');
    expect(readFileSync(`${folder}/x`, 'utf8')).toBe('adcd');
    const locked = filesOf(expoFileSystem({ ...files, list: () => expect.unreachable('locked') }, version));
    expect(() => locked.list(folder)).toThrow('EACCES');
  },
);

it('`read` rejects anything but a regular file', async () => {
  const system = fileSystemOf(nodeDevice, primitives.sha256);
  await expect(system.read('/dev/null')[Symbol.asyncIterator]().next()).rejects.toMatchObject({
    code: 'path',
  });
});

it('`append` creates a file, and then adds to its end', async () => {
  const path = join(newFolder(), 'journal');
  for (const text of ['one', 'two'])
    await fileSystemOf(nodeDevice, primitives.sha256).append(path, Buffer.from(text));
  expect(readFileSync(path, 'utf8')).toBe('onetwo');
});

it('`read` stops if the file has shrunk', async () => {
  const path = join(newFolder(), 'db');
  writeFileSync(path, new Uint8Array(300_000));
  for await (const piece of fileSystemOf(nodeDevice, primitives.sha256).read(path)) {
    expect(piece.length).toBeGreaterThan(0);
    writeFileSync(path, '');
  }
});

it('a call that is aborted while it waits for a file to stop changing does not touch the file', async () => {
  const device: DeviceFiles = { ...nodeDevice, stat: () => expect.unreachable('the file was touched') };
  const system = fileSystemOf(device, primitives.sha256, AbortSignal.abort());
  await expect(system.read('/db')[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: 'aborted' });
});

it('`read` waits for the bytes if the host returns a promise', async () => {
  const device: DeviceFiles = { ...nodeDevice, read: (...args) => Promise.resolve(nodeDevice.read(...args)) };
  const folder = newFolder();
  writeFileSync(join(folder, 'state'), 'text');
  expect(await textsIn(device, folder).getItem('state')).toBe('text');
  const system = fileSystemOf(device, primitives.sha256);
  let text = '';
  for await (const piece of system.read(join(folder, 'state'))) text += Buffer.from(piece).toString();
  expect(text).toBe('text');
});

it('saving a state keeps no bytes of a longer temporary file that a crash left behind', async () => {
  const folder = newFolder();
  writeFileSync(join(folder, 'state.new'), 'a longer text');
  const texts = textsIn(nodeDevice, folder);
  await texts.setItem('state', 'short');
  expect(await texts.getItem('state')).toBe('short');
});

it('two accounts on one phone have separate history states', async () => {
  const phone = new Device();
  const people = await Promise.all([phone.signUp(), phone.signUp()]);
  const writers = new Map<string, FileHistoryApp>();
  const shared: string[] = [];
  for (const person of people) {
    phone.fails = (call, path) => {
      if (call !== 'write' || !path.includes('/histories/')) return false;
      if ((writers.get(path) ?? person) !== person) shared.push(path);
      writers.set(path, person);
      return false;
    };
    person.write('db');
    await person.backUp();
  }
  expect(shared).toEqual([]);
  expect(new Set(writers.values()).size).toBe(2);
});

it('`history.restore` restores no database if it cannot check for a write-ahead log beside it', async () => {
  const { phone, history } = await backedUp();
  phone.fails = (_, path) => path.endsWith('/db-wal') && 'EIO';
  await expect(history.restore(newFolder())).rejects.toMatchObject({
    code: 'device-storage',
  });
});

it('`history.backup` stores nothing under `.holdfast-partial`, which restores use for partial files', async () => {
  const person = await backedUp();
  for (const name of ['.holdfast-partial', '.Holdfast-Partial/photos']) {
    const items = [{ name, file: join(person.data, 'media') }];
    await expect(
      person.history.backup(items, { marks: [crypto.randomUUID()], skipUnreadable: true }),
    ).rejects.toMatchObject({ code: 'malformed' });
  }
});

it('when two writes of the same state file overlap, the last one is kept', async () => {
  const texts = textsIn(nodeDevice, newFolder());
  await Promise.all(['first', 'last'].map((text) => texts.setItem('state', text)));
  expect(await texts.getItem('state')).toBe('last');
});
