/** The operator's secret guards each route that takes a request. */

import { writeFileSync } from 'node:fs';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { snapshotApi } from '../../../src/node/core/fleet-snapshots/api.ts';
import { SnapshotAges } from '../../../src/node/server/fleet-snapshots/ages.ts';
import { snapshotRoutes } from '../../../src/node/server/fleet-snapshots/routes.ts';
import { utf8 } from '../../../src/protocol/base/bytes.ts';
import { hash, keyId } from '../../../src/protocol/statements/signed.ts';

const SECRET = 'a'.repeat(64);

async function post(op: string, secret: string | undefined, authorization?: string): Promise<string> {
  const routes = snapshotRoutes({ secretDigest: secret && hash(utf8(secret)) } as never);
  const request = { headers: { authorization }, body: 'no JSON' };
  return JSON.stringify(await routes[`/snapshot/${op}`]!.text(request as never));
}

test.each(Object.keys(snapshotApi))(
  'the route %s reads its request body only if the configured secret is sent',
  async (op) => {
    expect(await post(op, SECRET, `Bearer ${SECRET}`)).toContain('expected JSON');
    for (const configured of [undefined, 'b'.repeat(64)])
      expect(await post(op, configured, `Bearer ${SECRET}`)).toContain('does not accept the secret');
  },
);

test.each([undefined, '', 'Bearer ', 'Bearer short'])(
  'the header "%s" is refused as not a bearer token, without advice to configure its digest',
  async (header) => {
    expect(await post('beginSnapshot', undefined, header)).toContain('expected a bearer token');
  },
);

test('a saved snapshot time that is a year in the future is treated as no snapshot', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-ages-'));
  const spareSealingKey = new Uint8Array(65).fill(4);
  const times = (atMs: number) => ({ [keyId(spareSealingKey)]: atMs });
  const saved = { snapshotMs: times(Date.now() + 365 * 86_400_000), drilledMs: times(1000) };
  writeFileSync(join(folder.path, 'snapshots.json'), JSON.stringify(saved));
  const spares = { all: new Map([['node-1', { spareSealingKey }]]) };
  const { sites } = new SnapshotAges({ spares, names: new Map(), dataDir: folder.path } as never);
  expect(sites).toEqual([{ name: 'node-1', snapshotMs: 0, drilledMs: 1000 }]);
});
