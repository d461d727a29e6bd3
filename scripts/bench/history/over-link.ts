/** Measures `Backups` beside restic on one MinIO, over a link with the delay and the rate of a good home connection. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { type HistoryHandler, historyHandler } from '../../../src/client/platforms/backend/history/index.ts';
import { startStore, storeInstalled } from '../../../test/backup/s3/object-store.ts';
import { makeBucket } from '../../../test/client/history/metered.ts';
import { closing } from '../cleanup.ts';
import { report, round } from '../report.ts';
import { SHAPES, timeSteps } from './main.ts';
import { Site } from './site.ts';
import { SlowLink } from './slow-link.ts';

const SPEED = { roundTripMs: 50, megabitsPerSecond: 100 };

/** Runs the app's server. The path of a request names the user. */
async function serve(handler: HistoryHandler): Promise<Server> {
  const server = createServer(async (incoming, outgoing) => {
    const headers = { 'content-type': 'application/json' };
    const request = new Request('http://127.0.0.1', {
      method: 'POST',
      headers,
      body: await buffer(incoming),
    });
    const response = await handler.handle(request, incoming.url?.slice(1));
    outgoing.writeHead(response.status, headers).end(await response.bytes());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server;
}

/** @param quick takes one turn, and only the two smaller kinds of data */
export async function historyOverLink(quick: boolean): Promise<void> {
  if (!storeInstalled) throw new Error('MinIO is missing: run scripts/setup.sh --store');
  const store = await startStore();
  const link = new SlowLink(SPEED);
  const stopStore = closing(() => link.close().then(() => store[Symbol.asyncDispose]()));
  const url = `${await link.originOf(Number(store.settings.endpoint.port))}/histories`;
  const bucket = { ...(await makeBucket(store, 'histories')), url, isVersioned: false };
  const server = await serve(historyHandler({ bucket, quotaBytes: 50e9 }));
  const stopServer = closing(async () => server[Symbol.asyncDispose]());
  const appServer = await link.originOf((server.address() as AddressInfo).port);
  const newStorages = () => ({
    holdfast: `${appServer}/${randomUUID()}`,
    restic: `s3:${url}/restic-${randomUUID()}`,
    resticEnvironment: {
      AWS_ACCESS_KEY_ID: bucket.accessKeyId,
      AWS_SECRET_ACCESS_KEY: bucket.secretAccessKey,
    },
  });

  const ratios: number[] = [];
  for (const [name, size] of Object.entries(SHAPES).slice(0, quick ? 2 : undefined)) {
    const site = new Site(size, newStorages);
    await site.turnOn();
    const { first, day, restore } = await timeSteps(site, quick ? 1 : 3);
    report(`history-link-${name}`, { ...SPEED, ...first.figures, ...day.figures, ...restore.figures });
    ratios.push(first.ratio, day.ratio, restore.ratio);
    await site.remove();
  }
  report('history-link', { worstOfRestic: round(Math.max(...ratios)) });
  await stopStore();
  await stopServer();
}
