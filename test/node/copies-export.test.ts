/** An export of copies has every record that a reachable node had when the export began. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { exportCopies, serveCopies } from '../../src/node/server/fleet-snapshots/copies-export.ts';
import { servePages } from '../../src/platform/http/metrics.ts';
import { TestFleet } from './fleet.ts';
import { Person, POLICY } from './person.ts';

/** No node polls its peers during these tests, unless the export makes it. */
const NEVER_MS = 3_600_000;
const folder = mkdtempSync(join(tmpdir(), 'holdfast-copies-export-'));
let at: TestFleet;
let listener: Awaited<ReturnType<typeof servePages>>;

beforeAll(async () => {
  at = await TestFleet.make({ timing: { catchUpIntervalMs: NEVER_MS } });
  for (const node of [0, 1, 2])
    await vi.waitFor(
      async () => expect((await at.service(node).health()).membership).toBe('voting'),
      120_000,
    );
  const text = serveCopies(at.service(2), new Map([[at.idOf(0), 'node-0']]), folder);
  const page = { type: 'application/json', method: 'POST', text } as const;
  listener = await servePages({ '/copies': page }, { host: '127.0.0.1', port: 0 });
});

afterAll(async () => {
  await listener?.close(0);
  await at?.close();
  rmSync(folder, { recursive: true });
});

async function depositWithoutExporter(name: string): Promise<void> {
  at.cut(2);
  const person = await Person.of(at, name);
  expect(await person.deposit('271828', new Uint8Array(32), POLICY)).toMatchObject({ kind: 'deposited' });
  at.join(2);
}

const exported = (file: string): Promise<number> =>
  exportCopies({ dataDir: folder, metrics: listener.address }, 'node-0', join(folder, file));

test('a node that has missed a deposit catches up before it exports share copies', async () => {
  await depositWithoutExporter('ada');
  expect(await Promise.all([exported('first'), exported('at-once')])).toEqual([1, 1]);
});

test('an export of share copies catches up from the other nodes while the site itself is down', async () => {
  await depositWithoutExporter('bob');
  await at.stop(0);
  expect(await exported('second')).toBe(2);
});
