/** Times the SDK and the web client in Chromium. */
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import express from 'express';
import type { Page } from 'playwright-core';
import { texts } from '../../../src/backup/web/texts.ts';
import { Devices, giveFolders, press, type } from '../../../test/e2e/devices.ts';
import { protect, signIn } from '../../pages/vault-steps.ts';
import { closing } from '../cleanup.ts';
import { bundle } from '../history/site.ts';
import { type Job, type Times, timed } from './job.ts';

const PASSCODE = '830947';

async function withDevices(work: (devices: Devices) => Promise<Times>): Promise<Times> {
  const devices = await Devices.start();
  return work(devices).finally(closing(() => devices.stop()));
}

/** Backs up from memory into memory. */
export async function inChromium({ data }: Job): Promise<Times> {
  const app = express()
    .get('/', (_, response) => response.send('<title>bench</title>'))
    .use(express.static(data));
  const server = app.listen(0, '127.0.0.1');
  const close = closing(() => server.close());
  await once(server, 'listening');
  const names = ['messages.db', ...readdirSync(join(data, 'media')).map((name) => `media/${name}`)];
  return withDevices(async (devices) => {
    const page = await devices.new();
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    await page.evaluate(`{${bundle(join(import.meta.dirname, 'page.ts'), 'browser')}; undefined}`);
    return page.evaluate(`measure(${JSON.stringify(names)})`);
  }).finally(close);
}

async function download(page: Page, action: string): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent('download'), press(page, action)]);
  return file.path();
}

/** Backs up to one file, and restores that on a second device. */
export function inWebClient({ backend, user, data }: Job): Promise<Times> {
  const { port } = backend.fleet.config('accounts')['vaultPage'] as { port: number };
  return withDevices(async (devices) => {
    const [first, second] = [await devices.new(), await devices.new()];
    for (const page of [first, second]) await giveFolders(page, false);
    await signIn(first, `http://localhost:${port}`, user);
    const store = await timed(() => protect(first, PASSCODE));
    await press(first, texts.protect.done.backUp);
    await first.getByLabel(texts.backUp.folder).setInputFiles(data);
    let archive = '';
    const backup = await timed(async () => {
      archive = await download(first, texts.backUp.start);
    });

    await signIn(second, `http://localhost:${port}`, user);
    await press(second, texts.overview.restore);
    await second.getByLabel(texts.restore.choose).setInputFiles(archive);
    await second.locator('form input').waitFor();
    const recover = await timed(async () => {
      await type(second, PASSCODE);
      await second.getByText(texts.restore.vouched).waitFor();
    });
    return { store, backup, recover, restore: await timed(() => download(second, texts.restore.start)) };
  });
}
