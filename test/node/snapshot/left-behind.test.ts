/** A restore exits with code 9 exactly if the spares that took part cannot open a key of its snapshot. The tests build on each other. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { endRestore } from '../../../src/operator/cli/operator/snapshot.ts';
import { scanSnapshot } from '../../../src/operator/fleet-snapshots/file.ts';
import { printedBy } from '../../cli/printed.ts';
import { Person } from '../person.ts';
import { Disaster } from './disaster.ts';
import { SITES } from './spared-fleet.ts';

let disaster: Disaster;
let metrics: Server;
const nodes = () => disaster.fleet.first;

beforeAll(async () => {
  // A depositor who knows of the spares would make the copies herself.
  disaster = await Disaster.prepare(['spare', 'absent', 'spare'], 1, undefined, async ({ first }) => {
    await (await Person.of(first, 'ada')).deposit('271828', new Uint8Array(32).fill(7));
  });
  const { slot } = await Person.of(nodes(), 'ada');
  for (const site of [0, 1]) disaster.fleet.copying.add(site);
  for (const site of SITES)
    await vi.waitUntil(async () => (await nodes().store(site).load(slot))?.copies?.length === 2, 60_000);
  await disaster.takeSnapshot();
  metrics = createServer(async (_, answer) => {
    const { unreachable, spares: __, ...counts } = await nodes().service(0).shares();
    answer.end(JSON.stringify({ ...counts, silent: unreachable }));
  });
  await once(metrics.listen(0, '127.0.0.1'), 'listening');
});
afterAll(() => {
  metrics?.close();
  return disaster?.fleet.first.close();
});

async function end(listeners = [`node-1=http://127.0.0.1:${(metrics.address() as AddressInfo).port}`]) {
  const snapshot = await scanSnapshot(disaster.fleet.file);
  const screen = await printedBy(() => endRestore(snapshot, listeners));
  const code = process.exitCode ?? 0;
  process.exitCode = undefined;
  return { code, screen };
}

const recover = async () =>
  (await Person.of(nodes(), 'ada')).recover('271828').then(({ kind }) => kind, String);

test('a restore exits with code 9 if a key needs two spares and one of them is absent', async () => {
  await disaster.restoreAtOnce();
  expect(await end()).toEqual({
    code: 9,
    screen: expect.stringContaining('restored nodes can open: 1. Nodes that did not answer the count: 1.'),
  });
  expect(await recover()).not.toBe('opened');
});

test('a restore exits with code 0 and the key is recovered once the absent spare takes part too', async () => {
  disaster.fates = ['survivor', 'spare', 'survivor'];
  await disaster.restoreAtOnce();
  expect(await end()).toMatchObject({ code: 0 });
  expect(await recover()).toBe('opened');
});

test('a restore reports a key as possibly lost if no node answers the share count', async () => {
  expect(await end([])).toEqual({ code: 9, screen: expect.stringContaining('may be lost: 1.') });
});
