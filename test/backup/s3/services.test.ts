/**
 * Tests how real S3 stores behave on errors, regions, addressing, retention and size. backup/target.test.ts
 * tests plain storage.
 */
import { createHash } from 'node:crypto';
import type { HttpRequest } from '@smithy/core/protocols';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { S3Location, S3Settings } from '../../../src/backup/storage/s3/client.ts';
import { s3Target } from '../../../src/backup/storage/s3/target.ts';
import { partBytesFor } from '../../../src/backup/storage/s3/upload.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { refused } from '../../refusal.ts';
import { all, inPieces } from '../streams.ts';
import { handler, locationIn, type Meddling, PART_BYTES, startProxy } from './location.ts';
import {
  GARAGE_DOMAIN,
  garageInstalled,
  type ObjectStore,
  startStore,
  storeInstalled,
} from './object-store.ts';

const installed = storeInstalled && garageInstalled;
let minio: ObjectStore;
let garage: ObjectStore;
beforeAll(async () => {
  if (!installed) return;
  minio = await startStore('minio');
  garage = await startStore('garage');
  for (const store of [minio, garage]) await store.ask('PUT', '/backups');
  await minio.request('PUT', '/locking', { 'x-amz-bucket-object-lock-enabled': 'true' });
});
afterAll(async () => {
  for (const store of [minio, garage]) await store?.[Symbol.asyncDispose]();
});

const LONG = Buffer.alloc(PART_BYTES + 7, 'z');
const SHORT = Buffer.from('short');
const document = (code: string) =>
  `<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>${code}</Code><Message>No.</Message></Error>`;
const write = (at: S3Location, bytes = SHORT) => s3Target(at).write('name', inPieces(bytes, 1 << 20));
const isCompletion = ({ method, url }: { method?: string | undefined; url?: string | undefined }) =>
  method === 'POST' && url?.includes('uploadId');

async function expectStored(at: S3Location, bytes = SHORT): Promise<void> {
  await write(at, bytes);
  expect((await all(s3Target(at).read('name'))).equals(bytes)).toBe(true);
}

describe.skipIf(!installed)('an S3 transfer', () => {
  it.each<[string, Meddling]>([
    ['lost connections', 'request lost'],
    ['SlowDown', [503, document('SlowDown')]],
    ['RequestTimeout', [400, document('RequestTimeout')]],
    ["a gateway's error page", [502, '<html><body>Bad Gateway<hr></body></html>']],
  ])('survives eight minutes of %s, in uploads and downloads', async (_, trouble) => {
    let [nowMs, untilMs] = [0, 0];
    const hit = new Set<string>();
    await using proxy = await startProxy(minio.settings.endpoint, (body, { url = '' }) => {
      const [step] = /partNumber=2|GetObject/.exec(url) ?? [];
      if (step !== undefined && !hit.has(step)) untilMs = nowMs + 8 * 60_000;
      if (step !== undefined) hit.add(step);
      return nowMs < untilMs ? trouble : body;
    });
    const sleep = async (ms: number) => {
      nowMs += ms;
    };
    await expectStored(locationIn(minio.settings, { endpoint: proxy.endpoint, sleep }), LONG);
    expect(nowMs).toBeGreaterThanOrEqual(16 * 60_000);
  });

  it.each<[string, Meddling]>([
    ['an error inside a 200', [200, document('InternalError')]],
    ['an error and a line feed inside a 200', [200, `${document('InternalError')}\n`]],
    ['an empty 200', [200, '']],
    ['a lost response', 'response lost'],
  ])('is completed after %s', async (_, trouble) => {
    const troubles = [trouble];
    await using proxy = await startProxy(
      minio.settings.endpoint,
      (body, request) => (isCompletion(request) && troubles.pop()) || body,
    );
    await expectStored(locationIn(minio.settings, { endpoint: proxy.endpoint }), LONG);
    expect(troubles).toEqual([]);
  });

  it("fails with the store's error once its retries are used up, and stores nothing", async () => {
    await using proxy = await startProxy(minio.settings.endpoint, (body, request) =>
      isCompletion(request) ? [200, document('InternalError')] : body,
    );
    const at = locationIn(minio.settings, { endpoint: proxy.endpoint });
    await expect(write(at, LONG)).rejects.toThrow(refused('system', /InternalError/));
    expect(await s3Target(at).stat('name')).toBeUndefined();
  });

  it('can be stopped while it waits', async () => {
    await using proxy = await startProxy(minio.settings.endpoint, () => [503, document('SlowDown')]);
    let pausedMs = 0;
    const sleep = async (ms: number) => {
      pausedMs += ms;
    };
    const stored = () => expect(pausedMs, 'Ctrl-C').toBeLessThan(100_000);
    const target = s3Target(locationIn(minio.settings, { endpoint: proxy.endpoint, sleep }));
    await expect(target.write('name', inPieces(SHORT, 5), stored)).rejects.toThrow('Ctrl-C');
    expect(pausedMs).toBeLessThanOrEqual(101_000);
  });

  it('gives up within seconds on an address that never answered', async () => {
    await using proxy = await startProxy(minio.settings.endpoint, () => 'request lost');
    const pauses: number[] = [];
    const at = locationIn(minio.settings, {
      endpoint: proxy.endpoint,
      sleep: async (ms) => void pauses.push(ms),
    });
    await expect(write(at)).rejects.toThrow(refused('unreachable', new RegExp(proxy.endpoint.host)));
    expect(pauses.reduce((sum, ms) => sum + ms)).toBeLessThan(5_000);
  });

  it('is refused if its body was altered on the way', async () => {
    await using proxy = await startProxy(minio.settings.endpoint, (body) => body.fill('y'));
    await expect(write(locationIn(minio.settings, { endpoint: proxy.endpoint }))).rejects.toThrow(
      refused('system', /ContentSHA256Mismatch|BadDigest/),
    );
  });

  it('that fails leaves no parts, and parts of killed ones are removed after a week, for this name only', async () => {
    const at = { ...locationIn(garage.settings), prefix: 'a & b/' };
    const left = async () =>
      [...(await garage.ask('GET', '/backups?uploads')).matchAll(/<Key>a &amp; b\/([^<]*)/g)]
        .map(([, key]) => key)
        .sort();
    async function* breaks(): AsyncGenerator<Uint8Array> {
      yield LONG;
      throw new Error('the lid was closed');
    }
    await expect(s3Target(at).write('name', breaks())).rejects.toThrow('the lid was closed');
    expect(await left()).toEqual([]);
    for (const name of ['name', 'name-2'])
      await garage.ask('POST', `/backups/${encodeURIComponent('a & b')}/old/${name}?uploads`);
    const writeAfter = (days: number) =>
      s3Target(at, () => Date.now() + days * 86_400_000).write('name', inPieces(LONG, 1 << 20));
    await writeAfter(6);
    expect(await left()).toEqual(['old/name', 'old/name-2']);
    await writeAfter(8);
    expect(await left()).toEqual(['old/name-2']);
  });
});

describe.skipIf(!installed)('an S3 store is reached', () => {
  /** Sends every request to Garage on loopback, whatever host it names. */
  function viaLoopback(seen: HttpRequest[], endpoint: URL = garage.settings.endpoint): Partial<S3Settings> {
    const handle = (request: HttpRequest, options?: object) => {
      seen.push(request);
      return handler.handle(
        { ...request, hostname: '127.0.0.1', port: Number(endpoint.port) } as HttpRequest,
        options,
      );
    };
    return { endpoint: new URL(`http://${GARAGE_DOMAIN}`), runtime: { requestHandler: { handle } } };
  }

  it('in spite of a wrong region, whichever request comes first', async () => {
    const wrong = () => locationIn(garage.settings, { region: 'us-east-1' });
    await expectStored(wrong(), LONG);
    expect(await s3Target(wrong()).stat('name')).toBeUndefined();
    expect(await s3Target(wrong()).listFolders()).toEqual([]);
  });

  it('with the bucket in the host name, if the settings say so', async () => {
    const seen: HttpRequest[] = [];
    await expectStored(locationIn(garage.settings, { ...viaLoopback(seen), addressing: 'virtual' }));
    expect(new Set(seen.map(({ hostname }) => hostname))).toEqual(new Set([`backups.${GARAGE_DOMAIN}`]));
  });

  // The codes are those that users of Alibaba OSS and Tencent COS report. Neither store was tried.
  it.each(['SecondLevelDomainForbidden', 'PathStyleDomainForbidden'])(
    'with the bucket in the host name, after %s',
    async (code) => {
      await using proxy = await startProxy(garage.settings.endpoint, (body, { headers }) =>
        headers.host === GARAGE_DOMAIN ? [403, document(code)] : body,
      );
      await expectStored(locationIn(garage.settings, viaLoopback([], proxy.endpoint)));
      expect(
        await s3Target(locationIn(garage.settings, viaLoopback([], proxy.endpoint))).stat('name'),
      ).toBeUndefined();
    },
  );

  it('below the path of its endpoint', async () => {
    // Garage takes the path for a bucket, and the bucket for a prefix.
    await garage.ask('PUT', '/storage');
    await expectStored({
      ...locationIn(garage.settings, { endpoint: new URL('/storage/v1/s3', garage.settings.endpoint) }),
      prefix: '',
    });
    expect(await garage.ask('GET', '/storage/v1/s3/backups/name')).toBe('short');
  });

  it('as in earlier releases, if the path of its endpoint is the bucket', async () => {
    await write({
      ...locationIn(garage.settings, { endpoint: new URL('/backups', garage.settings.endpoint) }),
      prefix: '',
    });
    expect(await garage.ask('GET', '/backups/name')).toBe('short');
  });

  it.each(["Ann's (old) *!/", 'a+b=c&d%20#?/', 'zürich 日本/'])('with the prefix %s', async (prefix) => {
    for (const { settings } of [garage, minio]) {
      const at = { ...locationIn(settings), prefix };
      await expectStored({ ...at, prefix: `${prefix}version/` });
      expect(await s3Target(at).listFolders()).toEqual(['version']);
    }
  });

  it('only with valid settings: the error distinguishes a wrong secret, a wrong key id and a missing bucket', async () => {
    const stranger = locationIn({ ...minio.settings, secretAccessKey: new Secret('guessed') });
    await expect(write(stranger)).rejects.toThrow(refused('configuration', /SignatureDoesNotMatch/));
    await expect(s3Target(stranger).stat('name')).rejects.toThrow(
      refused('configuration', /SignatureDoesNotMatch/),
    );
    await expect(write(locationIn({ ...minio.settings, accessKeyId: 'nobody' }))).rejects.toThrow(
      refused('configuration', /InvalidAccessKeyId/),
    );
    await expect(write(locationIn(minio.settings, {}, 'missing'))).rejects.toThrow(
      refused('path', /NoSuchBucket/),
    );
  });
});

describe.skipIf(!installed)('retention:', () => {
  const lockedUntilMs = Date.now() + 86_400_000;

  it('a store that cannot lock is refused before the upload', async () => {
    const at = { ...locationIn(garage.settings), lockedUntilMs };
    await expect(write(at)).rejects.toThrow(refused('configuration', /backups cannot lock backups/));
    expect(await s3Target(at).stat('name')).toBeUndefined();
  });

  it('the object lock is read back, even if the credentials may not query the bucket', async () => {
    const denied = (store: ObjectStore) =>
      startProxy(store.settings.endpoint, (body, { url }) =>
        url?.includes('object-lock') ? [403, document('AccessDenied')] : body,
      );
    await using beforeGarage = await denied(garage);
    await expect(
      write({ ...locationIn(garage.settings, { endpoint: beforeGarage.endpoint }), lockedUntilMs }),
    ).rejects.toThrow(refused('configuration', /does not confirm the lock/));
    await using beforeMinio = await denied(minio);
    await expectStored(
      { ...locationIn(minio.settings, { endpoint: beforeMinio.endpoint }, 'locking'), lockedUntilMs },
      LONG,
    );
  });

  it('a bucket with default retention gets the checksum that Amazon demands of every upload', async () => {
    const md5 = (body: string | Buffer) => createHash('md5').update(body).digest('base64');
    const rule = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>
      <Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>`;
    await minio.request('PUT', '/retaining', { 'x-amz-bucket-object-lock-enabled': 'true' });
    expect(
      await minio.request('PUT', '/retaining?object-lock', { 'content-md5': md5(rule) }, rule),
    ).toMatchObject({ status: 200 });
    await using proxy = await startProxy(minio.settings.endpoint, (body, { method, headers }) =>
      method === 'PUT' && headers['content-md5'] !== md5(body) ? [400, document('InvalidRequest')] : body,
    );
    for (const bytes of [SHORT, LONG])
      await expectStored(locationIn(minio.settings, { endpoint: proxy.endpoint }, 'retaining'), bytes);
  });

  it('a removal reports if the bucket only hides the data', async () => {
    const removal = async (at: S3Location) => {
      await write({ ...at, prefix: `${at.prefix}version/` });
      return s3Target(at).remove('version', 'name');
    };
    expect(await removal(locationIn(minio.settings, {}, 'locking'))).toBe('hidden');
    for (const { settings } of [minio, garage]) expect(await removal(locationIn(settings))).toBeUndefined();
  });
});

it('`partBytesFor` grows the parts with the backup, so that 10,000 parts are enough', () => {
  const at = { prefix: '' } as S3Location;
  expect(partBytesFor(at, 400 * 2 ** 30)).toBe(64 << 20);
  for (const gib of [626, 2_000, 5_000])
    expect(10_000 * partBytesFor(at, gib * 2 ** 30)).toBeGreaterThanOrEqual(gib * 2 ** 30);
  expect(() => partBytesFor(at, 5_001 * 2 ** 30)).toThrow(refused('too-large', /Nothing was uploaded/));
});
