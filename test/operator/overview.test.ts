/** The operator's page tells a node that is down from one whose metrics or keys cannot be read. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FleetMonitor } from '../../src/operator/status-page/monitor.ts';
import { parseEntry } from '../../src/protocol/fleet/entry.ts';

const golden = readFileSync(join(import.meta.dirname, '../protocol/fleet/golden/entry.golden.json'), 'utf8');
const well = {
  ready: true,
  token: true,
  membership: 'voting',
  inReach: 3,
  quorum: 2,
  measurement: '0'.repeat(64),
};

async function look(answers: Readonly<Record<string, readonly [status: number, text: string]>>) {
  const [fleet] = parseEntry(golden).fleets;
  if (fleet === undefined) return expect.fail('the entry names no fleet');
  // Nothing listens on these ports, so there are no TLS certificates.
  const nodes = fleet.nodes.map((node, i) => ({ ...node, url: `https://127.0.0.1:${i + 1}` }));
  const watch = new FleetMonitor({
    fleet: { ...fleet, nodes },
    metrics: new Map(nodes.map(({ name }) => [name, `http://${name}/metrics`])),
    root: '{}',
    read: async (url) => {
      const [status, text] = answers[url] ?? [404, '{"error":"not found"}'];
      return { status, text };
    },
    clock: () => 0,
  });
  await watch.poll();
  return watch.overview;
}

test('the overview reports a node as unreachable only if /ready does not answer, and never parses an error as data', async () => {
  const overview = await look({
    'https://127.0.0.1:1/ready': [200, JSON.stringify(well)],
    'https://127.0.0.1:2/ready': [503, JSON.stringify({ ...well, ready: false, membership: 'quarantined' })],
    'http://node-2/metrics': [200, 'holdfast_token_has_room 1\nholdfast_slots 7\n'],
    'https://127.0.0.1:3/ready': [502, JSON.stringify(well)],
    'http://node-3/ready': [503, JSON.stringify({ ...well, ready: false, troubles: ['deaf: no answer'] })],
  });
  expect(overview?.keysFault).toBe('no node serves the bundle of the keys');
  const [unmeasured, quarantined, silent] = overview?.nodes ?? [];
  expect(unmeasured).toMatchObject({
    ready: true,
    metricsFault: 'http://node-1/metrics answers with status 404',
  });
  expect(unmeasured).not.toHaveProperty('hasRoom');
  expect(quarantined).toMatchObject({ ready: false, membership: 'quarantined', hasRoom: true, slots: 7 });
  expect(silent).toMatchObject({
    ready: false,
    silent: 'https://127.0.0.1:3/ready answers with status 502',
    troubles: ['deaf: no answer'],
  });
});
