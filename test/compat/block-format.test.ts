/**
 * Earlier releases cannot read the block format. These tests run their code beside today's, in one storage.
 * @needs releases
 */
import { createRequire } from 'node:module';
import { expect, it } from 'vitest';
import type { HistoryOptions, openHistory } from '../../src/client/history.ts';
import { fail } from '../../src/protocol/base/errors.ts';
import { contentOf, digestOf, type Given, NEW_KEY, noise, restored, Site } from '../client/history/site.ts';
import { checkOut } from '../e2e/earlier-releases.ts';
import { sdkEntry } from '../sdk-entry.ts';
import { commitOf, releasesSince } from './releases.ts';

const DAY_MS = 86_400_000;
const STOPPED = { code: 'unrecognised', message: expect.stringContaining('update this program') };

const databaseOf = (seed: string): Given => ({
  name: 'db',
  inPlace: true,
  data: Buffer.from(noise(seed, 200_000).toString('hex')),
});

class SharedSite extends Site {
  nowMs = 1_800_000_000_000;
  readonly #marks = new Map<string, string[]>();

  old(commit = commitOf('0.9')) {
    const release: { openHistory: typeof openHistory } = createRequire(import.meta.url)(
      sdkEntry('/history', checkOut(commit)),
    );
    const { storage, vault, keys } = this;
    return release.openHistory({ storage, vault, key: keys[0]!, device: 'old', clock: () => this.nowMs });
  }

  today(options: Partial<HistoryOptions> = {}) {
    return this.device({ device: 'new', clock: () => this.nowMs, ...options });
  }

  /** Adds a mark to the data of this name. */
  marked(data: string) {
    this.#marks.set(data, [...(this.#marks.get(data) ?? []), crypto.randomUUID()]);
    return { marks: this.#marks.get(data)! };
  }

  /** Makes a backup that fails just after it has put its stop record. */
  async leaveStopRecord(): Promise<void> {
    const put: typeof this.storage.put = async (name, ...rest) =>
      name.startsWith('manifests/') ? fail('disk-full', 'over quota') : this.storage.put(name, ...rest);
    const backup = this.today({ storage: { ...this.storage, put } }).backup([databaseOf('unfinished')]);
    await expect(backup).rejects.toMatchObject({ code: 'disk-full' });
  }

  digests(): string[] {
    return [...this.objects].map(([name, bytes]) => `${name} ${digestOf(bytes)}`);
  }
}

it.for(releasesSince('0.8'))(
  'in a new storage, $version stops, changes nothing, and asks for an update',
  async ({ commit }) => {
    const site = new SharedSite();
    await site.today().backup([databaseOf('new')]);
    const before = site.digests();
    const old = site.old(commit);
    await expect(old.backup([databaseOf('old')], site.marked('old'))).rejects.toMatchObject(STOPPED);
    await expect(old.prune({ keep: 1, dropUnfinished: true })).rejects.toMatchObject(STOPPED);
    for (const call of [old.list, old.open, old.check]) await expect(call()).rejects.toMatchObject(STOPPED);
    expect(site.digests()).toEqual(before);
  },
);

it('0.9 reads every new snapshot until 30 days after its last backup, even once that is pruned', async () => {
  const site = new SharedSite();
  await site.old().backup([databaseOf('old')], site.marked('data'));
  site.nowMs += 20 * DAY_MS;
  await site.old().backup([databaseOf('old')], site.marked('data'));
  for (const waitMs of [0, 15 * DAY_MS, 15 * DAY_MS - 1]) {
    site.nowMs += waitMs;
    const item = databaseOf(String(waitMs));
    await site.today().backup([item], site.marked('data'));
    await site.today().prune({ keep: 1 });
    expect((await site.old().list()).map(({ device }) => device)).toEqual(['new']);
    expect(await restored(await site.old().open())).toEqual(contentOf([item]));
  }
  site.nowMs += 1;
  await site.today().backup([databaseOf('later')], site.marked('data'));
  await expect(site.old().list()).rejects.toMatchObject(STOPPED);
});

it('the first backup in the block format uploads nothing of what 0.9 has stored', async () => {
  const site = new SharedSite();
  const items = [databaseOf('old'), { name: 'text', data: databaseOf('text').data }];
  const first = await site.old().backup(items, site.marked('data'));
  const packs = site.names('packs/');
  site.nowMs += 30 * DAY_MS;
  const second = await site.today().backup(items, site.marked('data'));
  expect(site.names('packs/')).toEqual(packs);
  for (const { id } of [first, second]) expect(await site.restored(id)).toEqual(contentOf(items));
});

it('a backup of 0.9 during the first upload in the block format keeps the old format', async () => {
  const site = new SharedSite();
  let overtaking: Promise<unknown> | undefined;
  const put: typeof site.storage.put = async (...call) => {
    await site.storage.put(...call);
    overtaking ??= site.old().backup([databaseOf('old')], site.marked('old'));
    await overtaking;
  };
  const item = databaseOf('new');
  const { id } = await site.today({ storage: { ...site.storage, put } }).backup([item]);
  expect(await restored(await site.old().open({ id }))).toEqual(contentOf([item]));
});

it('once 0.9 is stopped, a late record of it does not bring the old format back', async () => {
  const [site, elsewhere] = [new SharedSite(), new SharedSite()];
  await site.today().backup([databaseOf('new')], site.marked('new'));
  await elsewhere.old().backup([databaseOf('old')], site.marked('old'));
  for (const [name, bytes] of elsewhere.objects) site.objects.set(name, bytes);
  const packs = site.names('packs/');
  await site.today().backup([databaseOf('new')], site.marked('new'));
  expect(site.names('packs/')).toEqual(packs);
});

it('a lost phone’s backup survives a device on 0.9 that rotates the key, backs up, checks and prunes', async () => {
  const site = new SharedSite();
  const lost = [databaseOf('lost')];
  const { id } = await site.today().backup(lost);
  site.keys.unshift(NEW_KEY);
  for (let month = 0; month < 3; month += 1) {
    site.nowMs += 31 * DAY_MS;
    await site.old().backup([databaseOf(`old ${month}`)], site.marked('old'));
    await site.old().check();
    await site.old().prune({ keep: 1, keepDays: 0, dropUnfinished: true });
  }
  await site.today().prune({ keep: 1, dropUnfinished: true });
  expect(await site.today().list()).toContainEqual(
    expect.objectContaining({ id, status: 'ok', isRival: true }),
  );
  expect(await site.restored(id)).toEqual(contentOf(lost));
  // The old device is in use again, so it must be able to read what follows.
  const next = await site.today().backup(lost);
  expect(await restored(await site.old().open({ id: next.id }))).toEqual(contentOf(lost));
});

it('0.9 keeps a lost phone’s backup after two rotations, although the second key has only a stop record', async () => {
  const site = new SharedSite();
  const lost = [databaseOf('lost')];
  const { id } = await site.today().backup(lost);
  site.keys.unshift(NEW_KEY);
  await site.leaveStopRecord();
  await expect(site.old().list()).rejects.toMatchObject(STOPPED);
  site.keys.unshift(digestOf('third key'));
  await site.old().backup([databaseOf('old')], site.marked('old'));
  await site.old().prune({ keep: 1 });
  expect(await site.restored(id)).toEqual(contentOf(lost));
});

it('no stop record is listed as a snapshot after 0.9 has rotated the key', async () => {
  const site = new SharedSite();
  await site.leaveStopRecord();
  site.keys.unshift(NEW_KEY);
  const { id } = await site.old().backup([databaseOf('old')], site.marked('old'));
  expect(await site.today().list()).toMatchObject([{ id, status: 'ok' }]);
});

it.each(['manifests/', 'snapshots/'])(
  '0.9 stops although another device has pruned just before the first backup put its object in %s',
  async (folder) => {
    const site = new SharedSite();
    const put: typeof site.storage.put = async (name, ...rest) => {
      if (name.startsWith(folder)) await site.today().prune({ keep: 1 });
      return site.storage.put(name, ...rest);
    };
    await site.today({ storage: { ...site.storage, put } }).backup([databaseOf('new')]);
    await expect(site.old().list()).rejects.toMatchObject(STOPPED);
  },
);

it('0.9 stops although another device has deleted the earlier snapshots during a backup', async () => {
  const site = new SharedSite();
  const { id } = await site.today().backup([databaseOf('earlier')]);
  const remove: typeof site.storage.delete = async (name, ...rest) => {
    await site.storage.delete(name, ...rest);
    if (name.startsWith('manifests/')) await site.today().backup([databaseOf('new')]);
  };
  await site.today({ storage: { ...site.storage, delete: remove } }).delete({ id });
  await expect(site.old().list()).rejects.toMatchObject(STOPPED);
});

it('a stop record that the storage has invented does not end the wait for 0.9', async () => {
  const site = new SharedSite();
  const first = await site.old().backup([databaseOf('old')], site.marked('old'));
  const invented = `${first.id.slice(0, 16)}-${'0'.repeat(8)}${first.id.slice(25)}`;
  site.objects.set(`snapshots/${invented}`, new Uint8Array(1024));
  const item = databaseOf('new');
  const { id } = await site.today().backup([item]);
  expect(await restored(await site.old().open({ id }))).toEqual(contentOf([item]));
});

it('an untrusted snapshot of 0.9 does not bring the old format back', async () => {
  const [site, thief] = [new SharedSite(), new SharedSite()];
  site.keys.unshift(NEW_KEY);
  await site.today().backup([databaseOf('new')], site.marked('new'));
  await thief.old().backup([databaseOf('stolen')], thief.marked('stolen'));
  for (const [name, bytes] of thief.objects) site.objects.set(name, bytes);
  site.keys.unshift(digestOf('third key'));
  await site.today().backup([databaseOf('new')], site.marked('new'));
  await expect(site.old().list()).rejects.toMatchObject(STOPPED);
});
