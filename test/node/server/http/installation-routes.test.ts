/** What a node says about its installation, and whose reports it keeps. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import express from 'express';
import { expect, onTestFinished, test } from 'vitest';
import { addInstallationRoutes } from '../../../../src/node/server/http/installation-routes.ts';
import { checksumOf, reportSecret } from '../../../../src/platform/files/installation.ts';
import { errorHandler } from '../../../../src/platform/http/responses.ts';

const DIGEST = checksumOf('the secret of this node');
const REPORT = { revision: '2-b', config: checksumOf('settings') };
const silent = () => undefined;

function newHost(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-installation-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'node.json'), 'settings');
  return folder;
}

async function serve(folder: string, measurement = 'first') {
  const app = express();
  addInstallationRoutes(app, {
    configFile: join(folder, 'node.json'),
    dataDir: folder,
    measurement,
    secretDigest: DIGEST,
  });
  app.use(errorHandler({ info: silent, warn: silent, error: silent }));
  const server = app.listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/installation`;
  return {
    page: async () => (await fetch(url)).json(),
    async report(machine: string, secret: string) {
      const headers = { authorization: `Bearer ${secret}`, 'content-type': 'application/json' };
      return (await fetch(`${url}/${machine}`, { method: 'POST', headers, body: JSON.stringify(REPORT) }))
        .status;
    },
  };
}

test('a node shows its revision only once an installer has finished', async () => {
  const folder = newHost();
  const { page } = await serve(folder);
  expect(await page()).toEqual({ isInstalling: false, reports: {}, releases: expect.any(Array) });
  writeFileSync(join(folder, 'revision'), '2-b\n');
  expect(await page()).toMatchObject({ installed: REPORT });
});

test('a node shows that it is being installed only while its "installing" file has a recent timestamp', async () => {
  const folder = newHost();
  const { page } = await serve(folder);
  writeFileSync(join(folder, 'installing'), '');
  expect(await page()).toMatchObject({ isInstalling: true });
  // A date in the future is from a clock that has since been corrected.
  for (const seconds of [-120, 120]) {
    utimesSync(join(folder, 'installing'), 0, Date.now() / 1000 + seconds);
    expect(await page()).toMatchObject({ isInstalling: false });
  }
});

test("a node accepts another machine's installation report only with that machine's secret for this node, and keeps it across a restart", async () => {
  const folder = newHost();
  const { report } = await serve(folder);
  for (const secret of [
    DIGEST,
    reportSecret(DIGEST, 'snapshot-job'),
    reportSecret(checksumOf('another'), 'publisher'),
  ])
    expect(await report('publisher', secret)).toBe(403);
  expect(await report('publisher', reportSecret(DIGEST, 'publisher'))).toBe(200);
  const { reports } = await (await serve(folder)).page();
  expect(reports).toEqual({ publisher: { ...REPORT, atMs: expect.any(Number) } });
});

test('a node shows since when it runs its release, which a restart does not change', async () => {
  const folder = newHost();
  const releasesAfterStart = async (measurement: string) =>
    (await (await serve(folder, measurement)).page()).releases;
  writeFileSync(join(folder, 'releases.json'), '[{"measure');
  const first = await releasesAfterStart('first');
  expect(first).toEqual([{ measurement: 'first', sinceMs: expect.closeTo(Date.now(), -5) }]);
  expect(await releasesAfterStart('first')).toEqual(first);
  expect(await releasesAfterStart('second')).toMatchObject([...first, { measurement: 'second' }]);
});
