/** Tests `historyHandler`, which runs on the app's server, against real object stores. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import express from 'express';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { memoryStorage, testStorage } from '../../../src/client/history.ts';
import {
  type BucketOptions,
  type HistoryHandler,
  historyHandler,
} from '../../../src/client/platforms/backend/history/index.ts';
import { garageInstalled, type ObjectStore, startStore } from '../../backup/s3/object-store.ts';
import { Phone } from './marked.ts';
import { handlerFor, makeBucket, meteredStorage, setVersioning } from './metered.ts';
import { importChapter, importSample } from './samples.ts';
import { contentOf, database, MIB, photo, photos, restored, Site } from './site.ts';

const batchOf = (...requests: object[]) =>
  new Request('https://app.invalid', { method: 'POST', body: JSON.stringify({ requests }) });

const handlerOf = (bucket: BucketOptions) => historyHandler({ bucket, quotaBytes: 8 * MIB });

/** Returns a `fetch` that answers the question about versions with this status, and sends all else to the store. */
const refusingToTell = (status: number) => async (url: string, init: RequestInit) =>
  new URL(url).searchParams.has('versioning')
    ? new Response('<Error><Code>AccessDenied</Code></Error>', { status })
    : fetch(url, init);

/** Checks that a login changes nothing through this handler, that the developer learns why, and that downloads work. */
async function expectOnlyDownloads(handler: HistoryHandler, user: string, cause: string): Promise<void> {
  const log = vi.spyOn(console, 'error').mockReturnValue();
  onTestFinished(() => log.mockRestore());
  const [put, get, remove] = ['put', 'get', 'delete'].map((operation) => ({
    operation,
    name: 'packs/a',
    bytes: 1,
  })) as [object, object, object];
  const answerTo = async (...requests: object[]) => {
    const response = await handler.handle(batchOf(...requests), user);
    const { urls, error } = await response.json();
    expect(error).toContain(cause);
    return [response.status, ...urls.map(Boolean)];
  };
  expect(await answerTo(put)).toEqual([503, false]);
  expect(await answerTo(remove, get)).toEqual([503, false, true]);
  expect(await answerTo(get, put)).toEqual([503, true, false]);
  // Devices of all releases ask ahead for deletions when they download.
  expect(await answerTo(get, remove)).toEqual([200, true, false]);
  expect(log.mock.calls).toEqual([[expect.stringContaining(cause)]]);

  const { storage } = meteredStorage(handler, user);
  const history = new Site().device({ storage });
  expect(await restored(await history.open())).toEqual(contentOf([photo(1)]));
  const refusal = { code: 'unreachable', message: expect.stringContaining(cause), evidence: { tries: 1 } };
  await expect(history.backup([photo(2)])).rejects.toMatchObject(refusal);
  const [{ name = '' } = {}] = await storage.list('packs/', {});
  await expect(storage.delete(name, {})).rejects.toMatchObject(refusal);
  await expect(handler.lastUploadMs(user)).rejects.toThrow(cause);
}

describe.runIf(garageInstalled).each(['minio', 'garage'] as const)('historyHandler on %s', (kind) => {
  let store: ObjectStore;
  let handler: HistoryHandler;
  beforeAll(async () => {
    store = await startStore(kind);
    handler = await handlerFor(store, 'histories', 8 * MIB);
  });
  afterAll(() => store?.[Symbol.asyncDispose]());

  const storageOf = (user: string) => meteredStorage(handler, user).storage;
  const ask = (user: string, ...requests: object[]) => handler.handle(batchOf(...requests), user);

  it('passes testStorage behind the example for Express, and requires a login', async () => {
    const { historyRoute } = await importSample(
      readFileSync(`${import.meta.dirname}/../../../examples/history-server.ts`, 'utf8'),
    );
    const userOf = ({ headers }: express.Request) => headers.authorization?.split(' ')[1];
    const server = express().post('/', historyRoute(handler, userOf)).listen(0, '127.0.0.1');
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const sample = await importChapter('backup-details', 'A server for backups');
    await testStorage(
      sample.storageOf(url, async () => '+15550199'),
      5,
    );
    await expect(sample.storageOf(url, async () => '').list('packs/', {})).rejects.toMatchObject({
      code: 'pass-refused',
    });
  });

  it('keeps users apart whatever their ids, and deleteAccount deletes only one', async () => {
    const users = ['a', 'a/packs', '+1 555', '~2b1~20555', 'dana#1?', '..', "é'(*)%2F", 'x@y.z', 'auth0|7'];
    for (const [at, user] of users.entries())
      await storageOf(user).put('packs/a', new Uint8Array(at + 1), {});
    for (const [at, user] of users.entries()) {
      expect(await storageOf(user).list('packs/', {})).toMatchObject([{ name: 'packs/a', bytes: at + 1 }]);
      await handler.deleteAccount(user);
      expect(await handler.usedBytes(user)).toBe(0);
    }
    await expect(handler.deleteAccount('')).rejects.toMatchObject({ code: 'malformed' });
  });

  it('refuses a folderOf that gives a user no folder of their own', async () => {
    const bucket = await makeBucket(store, 'histories');
    for (const folder of ['', 'users/', 'users/.', 'users/..'])
      await expect(
        historyHandler({ bucket, quotaBytes: MIB, folderOf: () => folder }).usedBytes('dana'),
      ).rejects.toThrow('"folderOf" must give');
  });

  it("refuses to sign invalid requests, and binds an upload's size and checksum", async () => {
    const put = { operation: 'put', name: 'packs/a', bytes: 2 };
    for (const bad of [
      { name: '../b/packs/a' },
      { bytes: 5 * MIB },
      { bytes: undefined },
      { operation: 'constructor' },
      { operation: 'list', name: '' },
    ])
      expect((await ask('erin', { ...put, ...bad })).status).toBe(400);
    const sha256 = hash('sha256', 'ab', 'base64');
    const { urls } = await (await ask('erin', put, { ...put, sha256 })).json();
    const takes = async (url: string, body: string, headers = {}) =>
      (await fetch(url, { method: 'PUT', body, headers })).ok;
    const checksum = { 'x-amz-checksum-sha256': sha256 };
    expect([
      await takes(urls[0], 'abc'),
      await takes(urls[1], 'xy', checksum),
      await takes(urls[1], 'ab', checksum),
    ]).toEqual([false, false, true]);
  });

  it('counts signed uploads towards the quota before they arrive', async () => {
    const answers = await Promise.all(
      [1, 2, 3].map((at) => ask('finn', { operation: 'put', name: `packs/${at}`, bytes: 3 * MIB })),
    );
    const urls = await Promise.all(answers.map(async (answer) => (await answer.json()).urls[0]));
    expect(urls.filter(Boolean)).toHaveLength(2);
  });

  it('lets a person whose only snapshot fills the quota back up less data', async () => {
    const history = new Site().device({ storage: storageOf('gus') });
    await history.backup(photos(7, MIB));
    await storageOf('gus').put('filler/a', new Uint8Array(8 * MIB - (await history.usage()).bytes), {});
    await expect(history.backup(photos(8, MIB))).rejects.toMatchObject({ code: 'disk-full' });
    await history.backup(photos(7, MIB).slice(2));
    expect((await history.prune({ keep: 1 })).freedBytes).toBeGreaterThan(2 * MIB);
    await history.backup(photos(8, MIB).slice(2));
  });

  it('lists a full folder once per request, however many uploads it refuses', async () => {
    const sent = vi.spyOn(globalThis, 'fetch');
    onTestFinished(() => sent.mockRestore());
    const puts = Array.from({ length: 20 }, (_, at) => ({
      operation: 'put',
      name: `packs/${at}`,
      bytes: 3 * MIB,
    }));
    for (const count of [1, 2]) {
      expect((await (await ask('jo', ...puts)).json()).urls.filter(Boolean)).toHaveLength(2);
      expect(sent.mock.calls.filter(([url]) => String(url).includes('list-type'))).toHaveLength(count);
    }
  });

  it('does not wait for another call’s request that never ends, as in a Worker that has lost its connection', async () => {
    const { promise: asked, resolve: onAsked } = Promise.withResolvers<void>();
    const { promise: held, resolve: release } = Promise.withResolvers<void>();
    let listings = 0;
    const holdingFirst = async (url: string, init: RequestInit) => {
      const response = await fetch(url, init);
      if (!url.includes('list-type') || ++listings > 1) return response;
      onAsked();
      await held;
      return response;
    };
    const own = handlerOf({
      ...(await makeBucket(store, 'stalled')),
      isVersioned: false,
      fetch: holdingFirst,
    });
    const put = async (name: string) => {
      const response = await own.handle(batchOf({ operation: 'put', name, bytes: 3 * MIB }), 'ida');
      return (await response.json()).urls[0];
    };
    const stalled = put('packs/a');
    await asked;
    await fetch(await put('packs/b'), { method: 'PUT', body: new Uint8Array(3 * MIB) });
    expect([await put('packs/c'), await put('packs/d')].map(Boolean)).toEqual([true, false]);
    // Its listing is older than the upload, and must not replace the newer count.
    release();
    expect(await stalled).toBe('');
  });

  it('is called at most ten times per scheduled backup, even with 30 days kept', async () => {
    const days = kind === 'minio' ? 33 : 9;
    const phone = new Phone(undefined, { cache: memoryStorage() });
    for (phone.day = 1; phone.day <= days; phone.day += 1) {
      const { storage, traffic } = meteredStorage(handler, 'hana');
      const history = phone.site.device({ ...phone.options, storage });
      const items = [database(phone.day), ...photos(phone.day, 100)];
      phone.marks.push(crypto.randomUUID());
      await history.backup(items, { marks: phone.marks });
      await history.prune({ keep: 7, keepDays: kind === 'minio' ? 30 : 0 });
      expect(traffic.serverCalls).toBeLessThanOrEqual(10);
      if (phone.day === days) expect(await restored(await history.open())).toEqual(contentOf(items));
    }
  });

  it('only downloads from a bucket without versions, unless the developer accepts the risk', async () => {
    await new Site().device({ storage: storageOf('vera') }).backup([photo(1)]);
    await expectOnlyDownloads(
      handlerOf(await makeBucket(store, 'histories')),
      'vera',
      'keeps no old versions',
    );
  });

  // Cloudflare R2 answers 403 to a key that may only handle objects, according to its users' reports.
  it.each([403, 400])('needs isVersioned if GetBucketVersioning gets %d', async (status) => {
    const user = `rita${status}`;
    const bucket = { ...(await makeBucket(store, 'histories')), fetch: refusingToTell(status) };
    const [unsure, told] = [handlerOf(bucket), handlerOf({ ...bucket, isVersioned: false })];
    const history = new Site().device({ storage: meteredStorage(told, user).storage });
    const { id } = await history.backup([photo(1)]);
    await expectOnlyDownloads(unsure, user, 'GetBucketVersioning');
    await expect(unsure.deleteAccount(user)).rejects.toThrow('"isVersioned"');
    expect((await history.delete({ id })).freedBytes).toBeGreaterThan(0);
    await history.backup([photo(2)]);
    await told.deleteAccount(user);
    expect(await told.usedBytes(user)).toBe(0);
  });

  it('throws for wrong credentials, and for an isVersioned that is not a boolean', async () => {
    const bucket = await makeBucket(store, 'histories');
    const list = batchOf({ operation: 'list', name: 'packs/' });
    await expect(
      handlerOf({ ...bucket, secretAccessKey: 'wrong' }).handle(list, 'rita'),
    ).rejects.toMatchObject({ code: 'configuration' });
    expect(() => handlerOf({ ...bucket, isVersioned: 'false' as never })).toThrow('true or false');
  });

  it.each(kind === 'minio' ? [false, true] : [false])(
    'finds the newest upload on any page, and trusts no faulty listing (versions: %s)',
    async (isVersioned) => {
      const bucketName = `paged-${isVersioned}`;
      const bucket = { ...(await makeBucket(store, bucketName)), isVersioned };
      if (isVersioned) await setVersioning(store, bucketName, 'Enabled');
      let edit = (page: string) => page;
      let pages = 0;
      const paged = handlerOf({
        ...bucket,
        fetch: async (url, init) => {
          const { pathname, searchParams } = new URL(url);
          if (!searchParams.has('prefix')) return fetch(url, init);
          pages += 1;
          const query = [...searchParams].filter(([name]) => !name.startsWith('X-Amz'));
          const page = await store.ask(
            'GET',
            `${pathname}?${new URLSearchParams([...query, ['max-keys', '1']])}`,
          );
          return new Response(edit(page), { headers: { date: new Date().toUTCString() } });
        },
      });
      const { storage } = meteredStorage(handlerOf(bucket), 'lena');
      expect(await paged.lastUploadMs('lena')).toBe(0);
      for (const name of ['packs/a', 'packs/c']) await storage.put(name, new Uint8Array(1), {});
      const lastUploadMs = await paged.lastUploadMs('lena');
      await storage.put('packs/b', new Uint8Array(1), {});
      expect(await paged.lastUploadMs('lena')).toBeGreaterThan(lastUploadMs);
      await expect(handlerOf(bucket).deleteAccount('lena', { lastUploadMs })).rejects.toMatchObject({
        code: 'superseded',
      });
      expect(await storage.list('packs/', {})).toHaveLength(3);
      const faults = [
        [/<LastModified>.*?<\/LastModified>/, ''],
        [/<LastModified>2/, '<LastModified>3'],
        [/<\/List\w+Result>/, ''],
        [/<(Next\w+)>.*?<\/\1>/g, ''],
      ] as const;
      for (const [right, wrong] of faults) {
        [pages, edit] = [0, (page) => page.replace(right, wrong)];
        await expect(paged.lastUploadMs('lena')).rejects.toMatchObject({ code: 'storage-unfaithful' });
        expect(pages).toBeLessThan(3);
      }
    },
  );

  it.each(kind === 'garage' ? [1] : [-1, 1])(
    "fails lastUploadMs while the server's clock is off by %d days",
    async (days) => {
      vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + days * 86_400_000 });
      onTestFinished(() => void vi.useRealTimers());
      await expect(handler.lastUploadMs('lena')).rejects.toHaveProperty('code');
    },
  );

  if (kind !== 'minio') return;

  it('signs downloads, but no upload, while GetBucketVersioning gets no answer', async () => {
    const bucket = await makeBucket(store, 'histories');
    const log = vi.spyOn(console, 'error').mockReturnValue();
    onTestFinished(() => log.mockRestore());
    const [get, put] = ['get', 'put'].map((operation) => batchOf({ operation, name: 'packs/a', bytes: 1 }));
    const [download, upload] = await Promise.all([
      handlerOf({ ...bucket, idleMs: 300_000, fetch: () => new Promise(vi.fn()) }).handle(get!, 'sven'),
      handlerOf({ ...bucket, fetch: refusingToTell(500) }).handle(put!, 'sven'),
    ]);
    expect([download.status, upload.status]).toEqual([200, 503]);
    expect(await upload.json()).toEqual({ error: 'the bucket does not answer' });
  });

  it('refuses uploads if the bucket excludes prefixes from its versioning', async () => {
    const bucket = await makeBucket(store, 'excluding');
    const log = vi.spyOn(console, 'error').mockReturnValue();
    onTestFinished(() => log.mockRestore());
    const settings = '<Status>Enabled</Status><ExcludedPrefixes><Prefix>sam/</Prefix></ExcludedPrefixes>';
    await store.request(
      'PUT',
      '/excluding?versioning',
      {},
      `<VersioningConfiguration>${settings}</VersioningConfiguration>`,
    );
    const { storage } = meteredStorage(handlerOf(bucket), 'sam');
    await expect(storage.put('packs/a', new Uint8Array(1), {})).rejects.toThrow('excludes prefixes');
  });

  it.each([1, -1])(
    'takes uploads once versioning is on, and notices a suspension when the clock moves by %d x ten minutes',
    async (direction) => {
      const name = `switched${direction}`;
      const bucket = await makeBucket(store, name);
      const switched = handlerOf(bucket);
      const history = new Site().device({ storage: meteredStorage(switched, 'sam').storage });
      const log = vi.spyOn(console, 'error').mockReturnValue();
      await expect(history.backup([photo(1)])).rejects.toThrow('turn on its versioning');
      await setVersioning(store, name, 'Enabled');
      await history.backup([photo(1)]);
      await setVersioning(store, name, 'Suspended');
      log.mockRestore();
      // Signatures keep the true time.
      const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + direction * 660_000);
      onTestFinished(() => now.mockRestore());
      await expectOnlyDownloads(switched, 'sam', 'suspended');
      await switched.deleteAccount('sam');
      expect(await store.ask('GET', `/${name}?versions`)).not.toContain('<Key>');
    },
  );

  it('warns once unless a lifecycle rule expires all old versions of the user', async () => {
    const bucket = await makeBucket(store, 'expiring');
    await setVersioning(store, 'expiring', 'Enabled');
    const log = vi.spyOn(console, 'warn').mockReturnValue();
    onTestFinished(() => log.mockRestore());
    async function warningsWith(rule?: string) {
      if (rule !== undefined) {
        const body = `<LifecycleConfiguration><Rule><ID>a</ID>${rule}</Rule></LifecycleConfiguration>`;
        const headers = { 'content-md5': hash('md5', body, 'base64') };
        expect(await store.request('PUT', '/expiring?lifecycle', headers, body)).toMatchObject({
          status: 200,
        });
      }
      log.mockClear();
      const { storage } = meteredStorage(handlerOf(bucket), 'ida');
      for (const name of ['packs/a', 'packs/b']) await storage.put(name, new Uint8Array(1), {});
      return log.mock.calls.flat();
    }
    const expiry =
      '<NoncurrentVersionExpiration><NoncurrentDays>30</NoncurrentDays></NoncurrentVersionExpiration>';
    const ruleOf = (status: string, prefix: string) =>
      `<Status>${status}</Status><Filter><Prefix>${prefix}</Prefix></Filter>${expiry}`;
    for (const rule of [undefined, ruleOf('Disabled', ''), ruleOf('Enabled', 'logs/')])
      expect(await warningsWith(rule)).toEqual([expect.stringContaining('old versions never expire')]);
    expect(await warningsWith(ruleOf('Enabled', ''))).toEqual([]);
  });

  it('reports no freed space in a versioned bucket, and counts and deletes the versions too', async () => {
    const bucket = await makeBucket(store, 'versioned');
    await setVersioning(store, 'versioned', 'Enabled');
    const versioned = handlerOf(bucket);
    const { storage } = meteredStorage(versioned, 'ida');
    const history = new Site().device({ storage });
    const { id } = await history.backup([photo(1)]);
    expect(await history.delete({ id })).toMatchObject({ removed: [id], freedBytes: 0 });
    const beforeMs = await versioned.lastUploadMs('ida');
    await storage.put('packs/hidden', new Uint8Array(1), {});
    const afterMs = await versioned.lastUploadMs('ida');
    await storage.delete('packs/hidden', {});
    expect([afterMs > beforeMs, await versioned.lastUploadMs('ida')]).toEqual([true, afterMs]);
    // The app may have kept this option from the time before the bucket had versions.
    await handlerOf({ ...bucket, isVersioned: false }).deleteAccount('ida');
    expect(await store.ask('GET', '/versioned?versions')).not.toContain('<Key>');
  });

  it.for([false, true])(
    'finds the record of a key, also in old versions (versioned: %s)',
    async (isVersioned) => {
      const name = `records-${isVersioned}`;
      const bucket = await makeBucket(store, name);
      if (isVersioned) await setVersioning(store, name, 'Enabled');
      const handler = handlerOf({ ...bucket, isVersioned });
      const { storage } = meteredStorage(handler, 'ida');
      await storage.put('keys/a.fleet.b.c', new Uint8Array(1), {});
      expect(await handler.hasKeyRecords('ida')).toBe(false);
      await storage.put('keys/a.key.b.c', new Uint8Array(1), {});
      expect([await handler.hasKeyRecords('ida'), await handler.hasKeyRecords('sam')]).toEqual([true, false]);
      await storage.delete('keys/a.key.b.c', {});
      expect(await handler.hasKeyRecords('ida')).toBe(isVersioned);
    },
  );
});
