/** An app's history with the real parts: a fleet, an S3 store, Chromium and the CLI. */

import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { AwsClient } from 'aws4fetch';
import { build } from 'esbuild';
import express from 'express';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { httpStorage, type StorageRequest, testStorage } from '../../src/client/history.ts';
import { folderStorage } from '../../src/client/platforms/node/history/index.ts';
import { type ObjectStore, startStore, storeInstalled } from '../backup/s3/object-store.ts';
import { Device } from '../cli/person.ts';
import { KEY, NEW_KEY, openMarking, photo } from '../client/history/site.ts';
import { codeBlocks } from '../docs/pages.ts';
import { Devices } from './devices.ts';
import { TestFleet } from './fleet.ts';

const PIN = '83120465';
const top = mkdtempSync(join(tmpdir(), 'holdfast-history-'));
const newFolder = (): string => mkdtempSync(join(top, 'folder-'));
afterAll(() => rmSync(top, { recursive: true }));

describe.runIf(storeInstalled)('with URLs signed by the manual’s sample server', () => {
  const signFor = new Function(
    `return ${codeBlocks('docs/reference/history-options.md', 'js')[0]?.trim()}`,
  )();
  let store: ObjectStore;
  beforeAll(async () => {
    store = await startStore();
    await store.request('PUT', '/histories');
  });
  afterAll(() => store?.[Symbol.asyncDispose]());

  function sign(request: StorageRequest): Promise<string> {
    const { endpoint, secretAccessKey, ...settings } = store.settings;
    const aws = new AwsClient({ ...settings, secretAccessKey: secretAccessKey.reveal(), service: 's3' });
    const inSmallPages = (url: URL, init: object) =>
      aws.sign(request.operation === 'list' ? `${url}&max-keys=2` : url, init);
    return signFor({ sign: inSmallPages }, `${endpoint.origin}/histories`, 'dana', request);
  }

  /** @returns the address of the page */
  async function serveApp(fleet: TestFleet): Promise<string> {
    const outdir = newFolder();
    await build({
      entryPoints: [join(import.meta.dirname, 'history-program.ts')],
      bundle: true,
      format: 'esm',
      outdir,
    });
    const app = express()
      .use(express.static(outdir), express.text({ type: () => true }))
      .get('/', (_, response) => response.send('<script type="module" src="history-program.js"></script>'))
      .get('/profile', (_, response) => response.json({ ...fleet.profile, entry: fleet.entry.line }))
      .post('/sign', async ({ body }, response) => response.send(await sign(JSON.parse(body))))
      .all('/relay', async ({ query, method, headers: { host: _, ...headers }, body }, response) => {
        const answer = await fleet.fetch(String(query['to']), {
          method,
          headers: headers as Record<string, string>,
          body,
        });
        response
          .status(answer.status)
          .type('json')
          .send(await answer.text());
      });
    const server = app.listen(0, '127.0.0.1');
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  it('the store passes the storage contract tests', () => testStorage(httpStorage({ sign }), 7));

  it('after a web page backs up and the device is lost, the passcode restores the data in a page and in the CLI', async () => {
    const fleet = await TestFleet.up(3);
    onTestFinished(() => fleet.down());
    const devices = await Devices.start();
    onTestFinished(() => devices.stop());
    const address = await serveApp(fleet);
    const onNewDevice = async (call: string, ...given: unknown[]): Promise<unknown> => {
      await devices.lose();
      const page = await devices.new();
      await page.goto(address);
      return page.evaluate(`${call}(...${JSON.stringify(given)})`);
    };
    const today = { 'messages.db': 'See you at noon. '.repeat(2000), 'media/1': photo(1).data.join() };
    expect(await onNewDevice('backUp', PIN, [{ 'messages.db': 'Hello' }, today])).toEqual({
      checked: [true, true],
      removed: 1,
    });
    expect(await onNewDevice('restore', PIN)).toEqual(today);

    for (const [name, value] of Object.entries(store.environment)) vi.stubEnv(name, value);
    const [laptop, to] = [new Device(newFolder(), { newProcesses: true }), newFolder()];
    await laptop.json(['setup', '--profile', join(fleet.folder, 'profile.json'), '--user', 'dana']);
    await laptop.json(['restore', 's3://histories/dana', '--to', to], { passcode: PIN });
    for (const [name, text] of Object.entries(today)) expect(readFileSync(join(to, name), 'utf8')).toBe(text);
  });
});

it('the CLI lists a history, and restores what is intact, with the key alone', async () => {
  const [from, to, laptop] = [newFolder(), newFolder(), new Device(newFolder())];
  const history = openMarking({ storage: folderStorage(from), key: KEY });
  const { id } = await history.backup([photo(1), { ...photo(1), name: 'a\u001b[2J' }]);
  const [firstPack = ''] = readdirSync(join(from, 'packs'));
  const latest = await history.backup([photo(1), photo(2)]);
  const restore = (...words: string[]) => laptop.run(['restore', from, ...words], { key64: KEY });
  const says = (code: number, words: string) => ({ code, err: expect.stringContaining(words) });

  expect((await restore('--list')).out).toContain(id);
  expect((await restore('--list', '--version', id)).out).toMatch(/^media\/1\n[ -~]+\n$/);
  expect((await laptop.run(['restore', from, '--list'], { key64: NEW_KEY })).err).toContain(
    'give the earlier key',
  );
  const rival = await openMarking({ storage: folderStorage(from), key: KEY }).backup([]);
  expect((await restore('--to', to)).err).toContain('there are several backups');
  const chosen = ['restore', from, '--to', newFolder(), '--version', latest.id];
  expect(await laptop.json(chosen, { key64: KEY })).toMatchObject({
    genuine: true,
    rivals: [{ id: rival.id }],
  });
  const vault = { checkKey: async () => 'current' as const, earlierKeys: async () => [] };
  await openMarking({ storage: folderStorage(from), key: KEY, vault }).delete(rival);
  expect((await restore('--to', to, '--only', 'nothing')).err).toContain('holds no nothing');
  rmSync(join(from, 'packs', firstPack));
  expect(await restore('--to', newFolder(), '--only', 'media/2')).toMatchObject({ code: 0 });
  expect(await restore('--to', to)).toMatchObject(says(9, `media/1: packs/${firstPack} is missing`));
  expect(readdirSync(to, { recursive: true })).toEqual(['media', 'media/2']);
  expect((await restore('--to', to)).err).toContain('exists');
});
