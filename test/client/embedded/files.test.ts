/** What a phone cannot read is an error or is reported, and never counts as empty or deleted. */
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, it } from 'vitest';
import { type DeviceFiles, fileSystemOf } from '../../../src/client/mobile/files.ts';
import { textsIn } from '../../../src/client/mobile/state-folder.ts';
import { filesOf } from '../../../src/client/react-native/expo-files.ts';
import { expoFileSystem } from '../../native/react-native/expo-file-system.ts';
import { digestsOf } from '../../native/scenario.ts';
import { newFolder } from '../history/samples.ts';
import { files, primitives } from './native.ts';
import { Person, Phone } from './phone.ts';

const namesOf = (items: { name: string }[]) => items.map(({ name }) => name).sort();

const nodeDevice: DeviceFiles = {
  ...files,
  stat: (path, followsLinks) => JSON.parse(files.stat(path, followsLinks)),
  list: (folder) => JSON.parse(files.list(folder)),
  sync: async () => undefined,
};

async function backedUp(): Promise<Person> {
  const person = await new Phone().signUp();
  person.write('db', 'messages'.repeat(99_000));
  for (const name of ['media/a', 'media/b', 'media/old/c']) person.write(name);
  await person.backUp();
  return person;
}

it('keeps the last copies of a file or folder that cannot be read, or fails', async () => {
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
    await person.history.call('history.prune', { keep: 1 });
    const data = newFolder();
    await person.history.call('history.restore', { folder: data });
    expect(digestsOf({ data })).toEqual(digestsOf(person));
  }
});

it('takes locked state for an error, also where it looks missing, and syncs state before it replaces it', async () => {
  const person = await backedUp();
  for (const errnoOf of [() => 'EPERM', (call: string) => (call === 'makeFolder' ? 'ENOKEY' : 'ENOENT')]) {
    person.phone.fails = (call, path) => path.includes('holdfast-state') && errnoOf(call);
    for (const call of [
      () => person.connect(),
      () => person.vault.call('vault.status'),
      () => person.backUp(),
    ])
      await expect(call()).rejects.toMatchObject({ code: 'device-storage' });
    expect(await person.history.call('history.restore', { folder: newFolder() })).toMatchObject({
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

it('leaves out its state, links and halves, reports a bad name, and refuses a live database', async () => {
  const person = await backedUp();
  await person.connect({ folder: join(person.data, 'media') });
  symlinkSync(person.data, join(person.data, 'media/loop'));
  person.write('media/.holdfast-partial/half');
  person.write('media/a\\b');
  await expect(person.backUp()).rejects.toMatchObject({ code: 'malformed' });
  const { id, skipped } = await person.backUp({ skipUnreadable: true });
  expect(skipped).toMatchObject([{ name: 'media/a\\b', kept: false }]);
  expect(namesOf(await person.history.call('history.items', { id }))).toEqual([
    'db',
    'media/a',
    'media/b',
    'media/old/c',
  ]);
  person.write('media/old/holdfast-state');
  person.write('db-journal', new Uint8Array(512));
  await person.backUp({ skipUnreadable: true });
  expect(await person.history.call('history.items')).toHaveLength(5);
  person.write('db-journal');
  await expect(person.backUp({ skipUnreadable: true })).rejects.toThrow('journal');
  person.write('db-journal', '');
  person.write('db-wal');
  await expect(person.backUp({ skipUnreadable: true })).rejects.toThrow('write-ahead log');
});

it('restores chosen names, resumes after a full disk, and takes no unrestored photo for deleted', async () => {
  const old = await backedUp();
  const person = new Person(new Phone(old.phone.fleet), old.user, old.key);
  await person.connect();
  const restore = (only?: string[]) => person.history.call('history.restore', { folder: person.data, only });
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
  expect(await person.history.call('history.items')).toHaveLength(4);
});

it('sees an abort while it reads what has not changed', async () => {
  const person = await backedUp();
  const controller = new AbortController();
  let reads = 0;
  person.phone.fails = (call, path) => {
    if (call !== 'read' || !path.endsWith('/db')) return false;
    reads += 1;
    controller.abort();
    person.phone.fleet.advance(1000);
    return false;
  };
  await expect(person.backUp({}, controller.signal)).rejects.toMatchObject({ code: 'aborted' });
  await person.phone.idle();
  expect(reads).toBe(1);
});

it.each([
  ['backup', ['stat', 'list', 'read']],
  ['restore that compares files', ['stat', 'list', 'read']],
  ['restore that writes files', ['write', 'sync', 'rename']],
])(
  'touches no file once an aborted %s has ended, wherever the abort comes',
  async (operation, expectedCalls) => {
    const person = await backedUp();
    const { phone, history } = person;
    const call = (folder: string, signal: AbortSignal) =>
      operation === 'backup'
        ? person.backUp({}, signal)
        : history.call('history.restore', { folder }, signal);
    const abortedIn = new Set<string>();
    for (let step = 0, hasAborted = true; hasAborted; step += 1) {
      const controller = new AbortController();
      const folder = operation.includes('writes') ? newFolder() : person.data;
      let stepsLeft = step;
      phone.fails = (name, path) => {
        if (!path.startsWith(folder) || stepsLeft-- !== 0) return false;
        abortedIn.add(name);
        controller.abort();
        // The engine has had its turn, and lets the abort in at the next occasion.
        phone.fleet.advance(1000);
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
      await phone.idle();
      expect(late, `abort at step ${step}`).toEqual([]);
      hasAborted = controller.signal.aborted;
    }
    expect([...abortedIn]).toEqual(expect.arrayContaining(expectedCalls));
  },
);

it.each([57, 59] as const)(
  "Expo's files, version %i, delete no full folder, and call no locked one empty",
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

it('reads only a regular file', async () => {
  const system = fileSystemOf(nodeDevice, primitives.sha256);
  await expect(system.read('/dev/null')[Symbol.asyncIterator]().next()).rejects.toMatchObject({
    code: 'path',
  });
});

it('stops reading a file that has shrunk', async () => {
  const path = join(newFolder(), 'db');
  writeFileSync(path, new Uint8Array(300_000));
  for await (const piece of fileSystemOf(nodeDevice, primitives.sha256).read(path)) {
    expect(piece.length).toBeGreaterThan(0);
    writeFileSync(path, '');
  }
});

it('does not look at a file for a call that was aborted while it waited for the file to settle', async () => {
  const device: DeviceFiles = { ...nodeDevice, stat: () => expect.unreachable('the file was touched') };
  const system = fileSystemOf(device, primitives.sha256, AbortSignal.abort());
  await expect(system.read('/db')[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: 'aborted' });
});

it('awaits bytes that the host promises', async () => {
  const device: DeviceFiles = { ...nodeDevice, read: (...args) => Promise.resolve(nodeDevice.read(...args)) };
  const folder = newFolder();
  writeFileSync(join(folder, 'state'), 'text');
  expect(await textsIn(device, folder).getItem('state')).toBe('text');
  const system = fileSystemOf(device, primitives.sha256);
  let text = '';
  for await (const piece of system.read(join(folder, 'state'))) text += Buffer.from(piece).toString();
  expect(text).toBe('text');
});

it('keeps nothing of a longer state that a crash has left', async () => {
  const folder = newFolder();
  writeFileSync(join(folder, 'state.new'), 'a longer text');
  const texts = textsIn(nodeDevice, folder);
  await texts.setItem('state', 'short');
  expect(await texts.getItem('state')).toBe('short');
});

it('gives each account on a phone its own state of a history', async () => {
  const phone = new Phone();
  const people = await Promise.all([phone.signUp(), phone.signUp()]);
  const writers = new Map<string, Person>();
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

it('restores no database while it cannot tell whether a log lies beside it', async () => {
  const { phone, history } = await backedUp();
  phone.fails = (_, path) => path.endsWith('/db-wal') && 'EIO';
  await expect(history.call('history.restore', { folder: newFolder() })).rejects.toMatchObject({
    code: 'device-storage',
  });
});

it('backs up nothing under the name that a restore needs for itself', async () => {
  const person = await backedUp();
  for (const name of ['.holdfast-partial', '.Holdfast-Partial/photos']) {
    const items = [{ name, file: join(person.data, 'media') }];
    await expect(person.backUp({ items, skipUnreadable: true })).rejects.toMatchObject({ code: 'malformed' });
  }
});

it('keeps the last of overlapping changes of a state', async () => {
  const texts = textsIn(nodeDevice, newFolder());
  await Promise.all(['first', 'last'].map((text) => texts.setItem('state', text)));
  expect(await texts.getItem('state')).toBe('last');
});
