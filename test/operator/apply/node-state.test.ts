/** How deploy/ready.mjs sorts the answers of /ready, which tells an installer whether waiting can help. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const SCRIPT = join(import.meta.dirname, '../../../deploy/ready.mjs');
const down = (count: number) =>
  Array.from({ length: count }, (_, i) => `peer-unreachable: node-${i}: ECONNREFUSED`);
const RESYNC = 'resync-waits: it needs the counters of 3 full voters';

test.for([
  ['is ready', 0, { ready: true }],
  ['has enough peers to start', 1, { troubles: down(1) }],
  [
    'has enough peers to resynchronise',
    1,
    { membership: 'quarantined', troubles: [`${RESYNC}; a does not answer`] },
  ],
  ['lacks its PIN', 10, { troubles: ['waits-for-custodians: node-1'] }],
  ['lacks its peers', 11, { troubles: down(2) }],
  ['was rolled back', 12, { membership: 'quarantined' }],
  ['is a successor without peers', 13, { troubles: [...down(2), RESYNC] }],
  [
    'is a successor among successors',
    13,
    { troubles: [`${RESYNC}; a is no full voter; b is no full voter`] },
  ],
] as const)('one of five nodes that %s gives the exit code %i', async ([, code, state]) => {
  const answer = JSON.stringify({ ready: false, membership: 'starting', quorum: 3, ...state });
  const server = createServer((_, response) => response.end(answer)).listen(0, '127.0.0.1');
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-ready-'));
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const file = join(folder, 'node.json');
  writeFileSync(file, JSON.stringify({ metrics: { port }, peers: { a: '', b: '', c: '', d: '' } }));
  expect(await once(execFile(process.execPath, [SCRIPT, file]), 'exit')).toEqual([code, null]);
});
