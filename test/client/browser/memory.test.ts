/** Tests that a page's memory does not grow with the data that it backs up or restores. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { residentMiB } from '../../../scripts/bench/proc.ts';
import { type BareChromium, launchBareChromium } from '../../../scripts/pages/devtools.ts';
import { printedKeyOf } from '../../../src/client/account/actions/typed-key.ts';
import { memoryStorage } from '../../../src/client/history.ts';
import { type RemoteApp, serverOf, startApp, urlOf } from './server.ts';

const DATA_MIB = 600;
const VIDEO_MIB = 20;
const KEY = printedKeyOf('a1'.repeat(32));
const DESIGN = { kind: 'files' } as const;

const openApp = async (browser: BareChromium, origin: string) =>
  startApp(await browser.open(urlOf(origin, DESIGN)), DESIGN);

/** Runs the work in a new tab, which has a process of its own. @returns by how much that process grows */
async function growthMiB(browser: BareChromium, origin: string, work: (app: RemoteApp) => Promise<unknown>) {
  const earlierIds = await browser.rendererIds();
  const app = await openApp(browser, origin);
  const ids = (await browser.rendererIds()).filter((id) => !earlierIds.includes(id));
  expect(ids).not.toEqual([]);
  const memoryMiB = () => ids.reduce((sum, id) => sum + residentMiB(id), 0);
  const samplesMiB = [memoryMiB()];
  using _sampling = setInterval(() => samplesMiB.push(memoryMiB()), 100);
  expect(await work(app)).toMatchObject({ kind: 'done' });
  return Math.max(...samplesMiB) - samplesMiB[0]!;
}

it('a backup and a restore take less than half of their data in memory', async () => {
  const server = serverOf(memoryStorage()).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const [first, second] = [`http://127.0.0.1:${port}`, `http://localhost:${port}`];
  await using browser = await launchBareChromium();
  const writer = await openApp(browser, first);
  await writer.turnOn(KEY);
  for (let at = 0; at < DATA_MIB / VIDEO_MIB; at += 1) await writer.film(`${at}.mp4`, VIDEO_MIB);

  expect(await growthMiB(browser, first, (app) => app.backUp())).toBeLessThan(DATA_MIB / 2);
  const restore = (app: RemoteApp) => app.unlock(KEY).then(() => app.restore());
  expect(await growthMiB(browser, second, restore)).toBeLessThan(DATA_MIB / 2);
});
