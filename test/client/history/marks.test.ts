/** Tests backups with marks against the rules of docs/spec/history.md, "Lineage". */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { openHistory } from '../../../src/client/history.ts';
import { runs } from '../../sweep.ts';
import { ALL, ALONE, databaseAfter, FEWER, idsOf, PHOTOS, Phone, usedPhone } from './marked.ts';
import { interruptAfter, interruptibleDevice } from './scenarios.ts';
import { absent, contentOf, database, KEY, NEW_KEY, photo } from './site.ts';

it('prune keeps exactly the snapshots that have no descendant, whatever their contents', () => {
  const step = fc.tuple(fc.constantFrom('stay', 'move', 'go back', 'log out'), fc.nat(), fc.boolean());
  const invariant = fc.property(fc.array(step, { minLength: 6, maxLength: 10 }), async (steps) => {
    const phones = [new Phone()];
    const made: { id: string; marks: string[] }[] = [];
    for (const [act, pick, prunes] of steps) {
      let phone = phones[pick % phones.length]!;
      if (act === 'move') phone = phone.successor();
      if (act === 'go back') phone.marks = [...(made[pick % made.length]?.marks ?? [])];
      if (act === 'log out') phone.marks = [];
      phones.push(phone);
      made.unshift({ id: (await phone.backUp([database(1, String(pick % 2))])).id, marks: [...phone.marks] });
      if (prunes) await phone.prune();
    }
    const grownFrom = new Set(made.flatMap(({ marks }) => marks.slice(0, -1)));
    expect(await phones[0]!.prune()).toEqual(
      idsOf(made.filter(({ marks }) => !grownFrom.has(marks.at(-1)!))),
    );
  });
  return fc.assert(invariant, { numRuns: runs(10, 500) });
});

describe('open without an id', () => {
  it('takes the only backup, and refuses once a former phone has backed up too', async () => {
    const { phone, site } = await usedPhone();
    expect(await phone.successor().backUp(FEWER)).toMatchObject(ALONE);
    expect(await site.restored()).toEqual(contentOf(FEWER));
    expect(await phone.backUp()).toMatchObject({ isDefault: false, rivals: { length: 1 } });
    await expect(site.restored()).rejects.toMatchObject({ code: 'not-allowed' });
  });

  it('picks a snapshot of unrelated data only if it was backed up with "replaces" and no item was skipped', async () => {
    const { phone, id } = await usedPhone();
    phone.marks = [];
    const options = { replaces: [id], skipUnreadable: true };
    expect(await phone.backUp([...ALL, absent(photo(9))], options)).toMatchObject({
      isDefault: false,
      rivals: [{ id }],
    });
    expect(await phone.backUp(ALL, options)).toMatchObject(ALONE);
  });

  it('refuses to pick a snapshot that was made under an earlier key', async () => {
    const { phone, site } = await usedPhone();
    site.keys.unshift(NEW_KEY);
    await expect(site.restored()).rejects.toMatchObject({ code: 'not-allowed' });
    expect(await phone.backUp()).toMatchObject(ALONE);
  });
});

it('a thief’s snapshot that copies the parent’s lineage marker causes no protected snapshot or other backup to be pruned', async () => {
  const { phone, site, id } = await usedPhone();
  await phone.backUp([]);
  const other = await new Phone(site).backUp();
  const thief = site.device({ device: (await phone.history.list())[1]!.device });
  await thief.backup([], { marks: phone.marks, replaces: [id, other.id] });
  site.keys.unshift(NEW_KEY);
  expect(await phone.backUp([])).toMatchObject({ held: [id] });
  expect(await phone.prune()).toEqual(expect.arrayContaining([id, other.id]));
});

describe('a loss of data', () => {
  it.each([
    ['half of the items', [database(4), photo(0, 0)], false],
    ['most items', [database(4)], true],
    ['half of the bytes', [database(2), photo(0, 0), photo(1, 0), photo(2, 0)], false],
    ['half of the items, while another shrinks', [database(3), photo(0, 0)], false],
    ['most bytes', [database(1), photo(0, 0), photo(1, 0), photo(2, 0)], true],
  ])(
    'protects the parent snapshot only if more than half of the data is lost: %s',
    async (_, items, isHeld) => {
      const phone = new Phone();
      const { id } = await phone.backUp([database(4), photo(0, 0), photo(1, 0), photo(2, 0)]);
      for (const _ of [1, 2]) {
        expect(await phone.backUp(items)).toMatchObject({ isDefault: !isHeld, held: isHeld ? [id] : [] });
        expect((await phone.prune()).includes(id)).toBe(isHeld);
      }
      expect(await phone.backUp(items, { replaces: [id] })).toMatchObject({ ...ALONE, held: [] });
      expect(await phone.prune()).toHaveLength(1);
    },
  );

  it('is reported in the result\'s "gone", with names and sizes', async () => {
    const { phone } = await usedPhone();
    expect((await phone.backUp([...ALL.slice(0, -2), { ...photo(4, 30), version: '2' }])).gone).toEqual([
      { name: 'media/4', bytes: 70, isAbsent: false },
      { name: 'media/5', bytes: 100, isAbsent: true },
    ]);
  });

  it('keeps being reported until a backup has returned a result, wherever earlier backups were interrupted', () => {
    const step = fc.record({ loses: fc.boolean(), requests: fc.nat(45), isRepeat: fc.boolean() });
    const invariant = fc.property(fc.array(step, { maxLength: 3 }), async (steps) => {
      const { phone, site } = await usedPhone();
      const items = [...ALL];
      const lost: string[] = [];
      const reported: string[] = [];
      for (const { loses, requests, isRepeat } of [
        ...steps,
        { loses: false, requests: 999, isRepeat: false },
      ]) {
        if (loses) lost.push(items.pop()!.name);
        if (!isRepeat) phone.marks.push(crypto.randomUUID());
        const history = site.device({ ...phone.options, storage: interruptAfter(site.storage, requests) });
        const result = await history.backup(items, { marks: phone.marks }).catch(() => undefined);
        reported.push(...(result?.gone ?? []).map(({ name }) => name));
      }
      expect(reported.sort()).toEqual(lost.sort());
    });
    return fc.assert(invariant, { numRuns: runs(25, 500) });
  });

  it('is measured against the snapshot with the latest lineage marker, even if an older one was uploaded later', async () => {
    const phone = new Phone();
    phone.marks = Array.from({ length: 5 }, () => crypto.randomUUID());
    await phone.backUp();
    await phone.history.backup(FEWER, { marks: phone.marks.slice(0, 1) });
    expect((await phone.backUp(FEWER)).gone).toHaveLength(1);
  });

  it('still protects a snapshot that the storage hid for a while', async () => {
    const { phone, site, id } = await usedPhone();
    await phone.backUp([]);
    const record = site.objects.get(`snapshots/${id}`)!;
    site.objects.delete(`snapshots/${id}`);
    await phone.backUp([]);
    site.objects.set(`snapshots/${id}`, record);
    expect((await phone.backUp([])).held).toEqual([id]);
  });

  it('protects the nearest intact ancestor if the parent is damaged', async () => {
    const { phone, site, id } = await usedPhone();
    site.flip(`manifests/${(await phone.backUp()).id}`);
    for (const _ of [1, 2]) await phone.backUp([]);
    expect(await phone.prune()).toContain(id);
  });
});

it('backup ignores the lineage markers of an untrusted snapshot', async () => {
  const { phone, site } = await usedPhone();
  const thief = new Phone();
  site.keys.unshift(NEW_KEY);
  await phone.backUp();
  await thief.history.backup([], { marks: phone.marks });
  for (const [name, bytes] of thief.site.objects) site.objects.set(name, bytes);
  expect(await phone.history.backup(ALL, { marks: phone.marks })).toMatchObject(ALONE);
});

it.each([[undefined], [[]], [['1']], [['a'.repeat(65)]], [[KEY, KEY]], [KEY]])(
  'backup refuses the invalid lineage markers %j',
  async (marks) => {
    const history = openHistory({ storage: new Phone().site.storage, key: KEY });
    await expect(history.backup(ALL, { marks: marks as string[] })).rejects.toThrow('needs "marks"');
  },
);

describe('overlapping or repeated backups', () => {
  it('may reuse a lineage marker, but not on another device or after a later marker', async () => {
    const { phone } = await usedPhone();
    const marks = [...phone.marks];
    expect(await phone.history.backup(ALL, { marks })).toMatchObject(ALONE);
    await expect(phone.successor().history.backup(ALL, { marks })).rejects.toThrow('add a new mark');
    await phone.backUp();
    await expect(phone.history.backup(ALL, { marks })).rejects.toThrow('add a new mark');
  });

  it('refuse an older copy of the data if another process has backed up a newer one', async () => {
    const { phone } = await usedPhone();
    await expect(phone.backUp([databaseAfter(() => phone.successor().backUp())])).rejects.toThrow(
      'add a new mark',
    );
  });

  it('run one at a time, and an aborted one leaves the queue', async () => {
    const { phone, site } = await usedPhone();
    const slow = Promise.withResolvers<Uint8Array>();
    const abort = new AbortController();
    const first = phone.history.backup([{ ...database(2), data: () => slow.promise }, ...PHOTOS]);
    const aborted = phone.history.backup(ALL, { signal: abort.signal });
    const last = phone.history.backup([database(3), ...PHOTOS]);
    // Another device does not wait, and meanwhile the last call could have ended.
    for (const _ of [1, 2, 3]) await new Phone().backUp();
    abort.abort();
    await expect(aborted).rejects.toMatchObject({ code: 'aborted' });
    expect(site.records()).toHaveLength(1);
    slow.resolve(database(2).data);
    await Promise.all([first, last]);
    expect(await site.restored()).toEqual(contentOf([database(3), ...PHOTOS]));
  });

  it('report both the items that vanished before interrupted attempts and those that vanished since', async () => {
    const { phone, site } = await usedPhone();
    const { interruptBackup } = interruptibleDevice(site, true, phone.options.state);
    await interruptBackup([...FEWER, photo(76), photo(77)], { marks: phone.marks });
    await interruptBackup([...FEWER, photo(77)], { marks: phone.marks });
    const { gone = [] } = await phone.backUp(FEWER);
    expect(gone.map(({ name }) => name)).toEqual([photo(77), ALL.at(-1)!, photo(76)].map(({ name }) => name));
    expect((await phone.backUp(FEWER)).gone).toEqual([]);
  });

  it('accept a cursor that rewinds itself', async () => {
    const { history, site } = new Phone();
    let rows = ALL.values();
    const cursor = { next: () => rows.next() };
    const items = {
      [Symbol.iterator]() {
        rows = ALL.values();
        return cursor;
      },
    };
    for (const _ of [1, 2]) await history.backup(items);
    expect(await site.restored()).toEqual(contentOf(ALL));
  });

  it('refuse an iterator or a stream that is used up', async () => {
    const phone = new Phone();
    const halfRead = [{ ...photo(1), name: '..' }, photo(2)].values();
    await expect(phone.backUp(halfRead)).rejects.toThrow('relative path');
    await expect(phone.backUp(halfRead)).rejects.toThrow('used up');
    await expect(phone.backUp([].values())).rejects.toThrow('used up');
    const iterator = ALL.values();
    const cursor = { [Symbol.iterator]: () => iterator };
    await phone.backUp(cursor);
    await expect(phone.backUp(cursor)).rejects.toThrow('used up');
    const stream = new Blob(['text']).stream();
    const items = [{ name: 'a', data: () => stream }];
    await phone.backUp(items);
    await expect(phone.backUp(items)).rejects.toThrow('used up');
  });
});
