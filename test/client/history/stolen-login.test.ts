/**
 * Tests the bucket settings and the recipes of docs/integrate/backup-details.md.
 * @needs tools
 */
import { readFileSync } from 'node:fs';
import '../fast-signatures.ts';
import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { DatabaseSync } from 'node:sqlite';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { type HistoryHandler, historyHandler } from '../../../src/client/platforms/backend/history/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { type ObjectStore, startStore } from '../../backup/s3/object-store.ts';
import { codeBlocks } from '../../docs/pages.ts';
import { ALL, Phone } from './marked.ts';
import { makeBucket, meteredStorage } from './metered.ts';
import { importChapter, newFolder } from './samples.ts';
import { contentOf, KEY, restored, Site } from './site.ts';

const PAGE = 'docs/integrate/backup-details.md';
let store: ObjectStore;
let handler: HistoryHandler;

beforeAll(async () => {
  store = await startStore('minio');
  handler = historyHandler({ bucket: await makeBucket(store, 'histories'), quotaBytes: 1e9 });
  const [versioning = '', lifecycle = ''] = codeBlocks(PAGE, 'xml');
  // Backblaze B2 refuses a rule for delete markers, and any other `Expiration` would remove current objects.
  expect(lifecycle).not.toContain('<Expiration>');
  const markers = /`(<Expiration>.*?)`/.exec(readFileSync(PAGE, 'utf8'))?.[1];
  const settings = [
    ['versioning', versioning],
    ['lifecycle', lifecycle],
    ['lifecycle', lifecycle.replace('</Rule>', `${markers}</Rule>`)],
  ] as const;
  for (const [setting, body] of settings) {
    const headers = { 'content-md5': hash('md5', body, 'base64') };
    expect(await store.request('PUT', `/histories?${setting}`, headers, body)).toMatchObject({ status: 200 });
  }
});
afterAll(() => store?.[Symbol.asyncDispose]());

const storageOf = (user: string) => meteredStorage(handler, user).storage;
const phoneOf = (user: string) => new Phone(new Site(), { storage: storageOf(user) });

function recover(folder: string, before: Date): Promise<unknown> {
  const { endpoint, accessKeyId, secretAccessKey } = store.settings;
  const cwd = newFolder();
  const env = {
    PATH: process.env['PATH'],
    HOME: cwd,
    FOLDER: folder,
    BEFORE: before.toISOString(),
    RCLONE_CONFIG_STORE_TYPE: 's3',
    RCLONE_CONFIG_STORE_PROVIDER: 'Minio',
    RCLONE_CONFIG_STORE_ENDPOINT: endpoint.origin,
    RCLONE_CONFIG_STORE_ACCESS_KEY_ID: accessKeyId,
    RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY: secretAccessKey.reveal(),
  };
  return promisify(execFile)('sh', ['-c', codeBlocks(PAGE, 'sh')[0]!], { cwd, env });
}

it("the recipe restores one user's history after a stolen login has deleted and overwritten it", async () => {
  const phone = phoneOf('dana');
  for (const _ of [1, 2]) await phone.backUp();
  const kept = await phone.prune();
  const usedBytes = await handler.usedBytes('dana');
  const before = new Date();
  await phoneOf('dana2').backUp();
  const login = storageOf('dana');
  for (const { name, bytes } of await login.list('packs/', {}))
    await login.put(name, new Uint8Array(bytes), {});
  for (const { name } of await login.list('snapshots/', {})) await login.delete(name, {});
  await login.put('packs/filler', new Uint8Array(5), {});
  await expect(phoneOf('dana').history.open()).rejects.toMatchObject({ code: 'storage-unfaithful' });

  await recover('histories/dana', before);
  expect(await handler.usedBytes('dana')).toBe(usedBytes);
  expect(await phone.history.check()).toEqual({ intact: kept, damage: [] });
  for (const user of ['dana', 'dana2'])
    expect(await restored(await phoneOf(user).history.open())).toEqual(contentOf(ALL));
  expect(await phone.backUp()).toMatchObject({ isDefault: true, rivals: [], missing: [] });
});

it.each([
  { user: 'erin', hasKey: true, days: 7 },
  { user: 'fred', hasKey: false, days: 30 },
])(
  'the sample for deleting an account removes all versions after $days days, and none before (key: $hasKey)',
  async ({ user, hasKey, days }) => {
    const { continueDeletion, TABLE } = await importChapter('support', 'Delete an account');
    const fleet = new MemoryFleet();
    const vault = await fleet.connect(user);
    await vault.store('83120465', KEY);
    await phoneOf(user).backUp();
    if (!hasKey) await vault.delete(KEY);
    const db = new DatabaseSync(':memory:');
    db.exec(TABLE);
    db.prepare('INSERT INTO deletions (request) VALUES (?)').run(JSON.stringify({ user }));
    const notify = vi.fn(async () => undefined);
    const run = () =>
      continueDeletion(db, 1, { optionsFor: () => fleet.optionsFor(user), histories: handler, notify });
    const versions = () => store.ask('GET', `/histories?versions&prefix=${user}`);
    const dueAtMs = fleet.nowMs + days * 86_400_000;
    const both = await Promise.allSettled([run(), run()]);
    expect(both.map((call) => (call.status === 'rejected' ? call.reason.code : 'ok')).sort()).toEqual([
      'ok',
      'superseded',
    ]);
    fleet.advance(days * 86_400_000 - 1000);
    expect(await run()).toMatchObject({ dueAtMs });
    expect(await versions()).toContain('<Key>');
    fleet.advance(1000);
    expect(await run()).toHaveProperty('outcome', 'done');
    expect(await versions()).not.toContain('<Key>');
    expect(notify.mock.calls).toEqual(hasKey ? [] : [[user, dueAtMs]]);
  },
);
