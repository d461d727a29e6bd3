/**
 * web-client-program.ts URL FOLDER TAR: backs up the folder in Chromium, and restores it to TAR on a second
 * device. It is a program so that it can run in the network of a sandbox.
 */
import type { Page } from 'playwright-core';
import { protect, signIn } from '../../scripts/pages/vault-steps.ts';
import { texts } from '../../src/backup/web/texts.ts';
import { Devices, giveFolders, press, type } from '../e2e/devices.ts';

const PASSCODE = '830947';
const [url = '', folder = '', restored = ''] = process.argv.slice(2);
const backup = `${restored}.backup.tar`;
const devices = await Devices.start();

async function newDevice(): Promise<Page> {
  const page = await devices.new();
  await giveFolders(page, false);
  await signIn(page, url, 'carol');
  return page;
}

async function download(page: Page, action: string, path: string): Promise<void> {
  const [file] = await Promise.all([page.waitForEvent('download'), press(page, action)]);
  await file.saveAs(path);
}

try {
  const first = await newDevice();
  await protect(first, PASSCODE);
  await press(first, texts.protect.done.backUp);
  await first.getByLabel(texts.backUp.folder).setInputFiles(folder);
  await download(first, texts.backUp.start, backup);
  await devices.lose();

  const second = await newDevice();
  await press(second, texts.overview.restore);
  await second.getByLabel(texts.restore.choose).setInputFiles(backup);
  await type(second, PASSCODE);
  await second.getByText(texts.restore.vouched).waitFor();
  await download(second, texts.restore.start, restored);
} finally {
  await devices.stop();
}
