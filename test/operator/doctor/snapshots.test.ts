/** Tests that a missed snapshot fails `doctor`, also if none was ever taken. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { sitesWithRecentSnapshot, snapshotDuties } from '../../../src/operator/fleet-snapshots/duties.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';

const ago = (days?: number) => (days === undefined ? 0 : Date.now() - days * DAY_MS);

test.each([
  [1, 400, 'ok'],
  [3, 400, 'error'],
  [undefined, 1, 'warning'],
  [undefined, 3, 'error'],
])(
  'doctor rates a snapshot that is %s days old, in a fleet that is %i days old, as %s',
  async (snapshotDays, fleetDays, level) => {
    const sites = [{ name: 'node-1', snapshotMs: ago(snapshotDays), drilledMs: 0 }];
    await using server = createServer((_, response) => response.end(JSON.stringify(sites)));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    expect(await snapshotDuties([url], ago(fleetDays))).toMatchObject([{ level }, { level: 'warning' }]);
    sites[0]!.name = null as never;
    expect(await snapshotDuties([url])).toMatchObject([{ level: 'warning' }]);
  },
);

test.each([
  [149, 'ok'],
  [151, 'warning'],
])('doctor rates a drill from %i days ago as %s', async (days, level) => {
  const sites = [{ name: 'node-1', snapshotMs: ago(0), drilledMs: ago(days) }];
  await using server = createServer((_, response) => response.end(JSON.stringify(sites)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(await snapshotDuties([url])).toMatchObject([{ level: 'ok' }, { level }]);
});

test('doctor warns of a snapshot that is past its retention period', async () => {
  const sites = [{ name: 'node-1', snapshotMs: ago(0), drilledMs: ago(0) }];
  await using server = createServer(({ url }, response) =>
    response.end(JSON.stringify(url === '/snapshot-job' ? { overdue: 1 } : sites)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const duties = await snapshotDuties([`http://127.0.0.1:${(server.address() as AddressInfo).port}`]);
  expect(duties.at(-1)).toMatchObject({ level: 'warning', what: 'snapshots past their retention: 1' });
});

test.each([
  [[3, 3, -9999], 'error'],
  [[3, 0], 'error'],
  [[3, 1, 1], 'ok'],
  [[3, 3, 1, 1, 1], 'ok'],
])(
  'a single node can neither hide nor invent a missed snapshot: reported ages of %j days are rated %s',
  async (days, level) => {
    await using server = createServer(({ headers }, response) => {
      const age = days[Number(atob(headers.authorization!.slice('Basic '.length)).split(':')[0])];
      const site = { name: 'node-1', snapshotMs: ago(age), drilledMs: 0 };
      response.end(JSON.stringify(age === 3 ? [site] : [site, site, site]));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const urls = days.map((_, i) => `http://${i}:x@127.0.0.1:${(server.address() as AddressInfo).port}`);
    expect((await snapshotDuties(urls))[0]).toMatchObject({ level });
    expect(await sitesWithRecentSnapshot(urls, 0)).toEqual(level === 'ok' ? ['node-1'] : []);
  },
);
