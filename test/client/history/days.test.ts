/** Tests `keepDays` against the rules of docs/spec/history.md, "Retention". */
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { type Item, memoryStorage } from '../../../src/client/history.ts';
import { runs } from '../../sweep.ts';
import { idsOf, Phone } from './marked.ts';
import { database, NEW_KEY, photo, photos, Site } from './site.ts';

/**
 * Makes one backup on each of these days.
 * @returns the ids, the newest first
 */
async function backUpOn(phone: Phone, days: readonly number[], hasMarks = true): Promise<string[]> {
  const ids: string[] = [];
  for (phone.day of days) ids.unshift((await (hasMarks ? phone.backUp([]) : phone.history.backup([]))).id);
  return ids;
}

it("prune keeps what restic's --keep-last and --keep-daily would, even if the clock jumps", () => {
  const steps = fc.array(fc.tuple(fc.constantFrom(0, 0, 1, 1, 400, -1), fc.boolean()), {
    minLength: 8,
    maxLength: 12,
  });
  const invariant = fc.property(steps, fc.nat(4), fc.boolean(), async (given, keepDays, hasMarks) => {
    const phone = Object.assign(new Phone(), { day: 100 });
    const made: { id: string; day: number }[] = [];
    for (const [jump, prunes] of given) {
      const [id = ''] = await backUpOn(phone, [phone.day + jump], hasMarks);
      made.unshift({ id, day: phone.day });
      if (prunes) await phone.prune(keepDays, 2);
    }
    const daily = made.filter(({ day }, at) => day !== made[at - 1]?.day).slice(0, keepDays);
    expect(await phone.prune(keepDays, 2)).toEqual(
      idsOf(made.filter((snapshot, at) => at < 2 || daily.includes(snapshot))),
    );
    expect(await phone.prune()).toHaveLength(1);
  });
  return fc.assert(invariant, { numRuns: runs(10, 500) });
});

it.each([true, false])(
  'prune creates no conflicting snapshot when it thins out a day with many backups (lineage markers: %s)',
  async (hasMarks) => {
    const phone = new Phone();
    await backUpOn(phone, [1, ...Array<number>(19).fill(2)], hasMarks);
    await phone.prune(30);
    expect(await phone.history.list()).toMatchObject([{ isDefault: true }, { isRival: false }]);
  },
);

it('prune keeps the daily snapshots of each phone, even if the former phone backs up later', async () => {
  const former = new Phone();
  await former.backUp([]);
  const phone = former.successor();
  for (const day of [0, 1]) for (const device of [phone, former]) await backUpOn(device, [day]);
  expect(await phone.prune(2)).toHaveLength(4);
});

it('prune counts each phone’s own days, even if one has a wrong clock', async () => {
  const phone = new Phone();
  const other = new Phone(phone.site);
  for (const day of [0, 1, 2, 3]) {
    await backUpOn(phone, [day]);
    await backUpOn(other, [day + 400]);
  }
  expect(await phone.prune(3)).toHaveLength(6);
});

it("prune does not count snapshots of an earlier key towards keepDays, so a thief's snapshots displace none", async () => {
  const phone = new Phone();
  const [real] = await backUpOn(phone, [1]);
  await backUpOn(phone.successor(), [2, 3, 4]);
  phone.site.keys.unshift(NEW_KEY);
  await backUpOn(phone, [5]);
  expect(await phone.prune(2)).toContain(real);
});

it("prune keeps a day's last intact snapshot as well as a later damaged one", async () => {
  const phone = new Phone();
  await phone.backUp([database(1)]);
  await phone.backUp([database(1), photo(1, 10)]);
  phone.site.objects.delete(phone.site.names('packs/').at(-2)!);
  phone.day += 1;
  await phone.backUp([database(1)]);
  expect(await phone.prune(2)).toHaveLength(3);
});

it('prune does not keep a snapshot as a daily snapshot if its manifest cannot be decrypted', async () => {
  const phone = new Phone();
  const [third, second, first] = await backUpOn(phone, [1, 2, 3]);
  phone.site.flip(`manifests/${second}`);
  expect(await phone.prune(30)).toEqual([third, first]);
});

it('a scheduled backup downloads no snapshot of an earlier day, but check does', async () => {
  const site = new Site();
  const read: string[] = [];
  const get: Site['storage']['get'] = (name, ...rest) => {
    read.push(name);
    return site.storage.get(name, ...rest);
  };
  const phone = new Phone(site, { storage: { ...site.storage, get }, cache: memoryStorage() });
  const [, second = '', first = ''] = await backUpOn(phone, [1, 2, 3]);
  for (const _ of [1, 2]) await phone.prune(30);
  read.length = 0;
  await backUpOn(phone, [4]);
  await phone.history.prune({ keep: 1, keepDays: 30 });
  expect(read.filter((name) => name.endsWith(first))).toEqual([]);
  site.flip(`snapshots/${first}`);
  site.flip(`manifests/${second}`);
  expect((await phone.history.check()).damage).toMatchObject([{ snapshot: second }, { snapshot: first }]);
});

it('a backup downloads only the two newest large manifests, and none of the manifest parts that it uploaded itself', async () => {
  const site = new Site();
  const get = vi.fn(site.storage.get);
  const downloads = (folder: string) =>
    get.mock.calls.map(([name]) => name).filter((name) => name.startsWith(folder));
  const options = { storage: { ...site.storage, get }, cache: memoryStorage() };
  const scheduledBackup = async (phone: Phone, items: readonly Item[]) => {
    get.mockClear();
    phone.day += 1;
    const { id } = await phone.backUp(items);
    await phone.prune(30, 7);
    return `manifests/${id}`;
  };
  const phone = new Phone(site, options);
  const many = Array.from({ length: 30_000 }, (_, at) => ({
    name: `${at}`,
    version: '1',
    data: new Uint8Array(),
  }));
  const made: string[] = [];
  for (const _ of [1, 2, 3, 4]) made.unshift(await scheduledBackup(phone, many));
  expect(new Set(downloads('manifests/'))).toEqual(new Set(made.slice(0, 2)));
  site.flip(made[2]!);
  expect((await phone.history.check()).damage).toHaveLength(1);

  const withParts = new Phone(site, options);
  for (const count of [1, 2, 3]) await scheduledBackup(withParts, photos(count, 60_000));
  expect(downloads('packs/')).toEqual([]);
});

it.each([-1, 1.5, Number.NaN])('prune refuses a keepDays of %d', async (keepDays) => {
  await expect(new Phone().prune(keepDays)).rejects.toThrow('"keepDays" must');
});
