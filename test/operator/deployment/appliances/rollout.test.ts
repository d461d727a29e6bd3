/** Tests which settings `deploy up` installs on hosts, and how `deploy upgrade` treats spares. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { requireUpgradable } from '../../../../src/operator/cli/deploy/upgrade.ts';
import { copySettings, sparesObstacle } from '../../../../src/operator/deployment/appliances/rollout.ts';
import type { Context } from '../../../../src/operator/deployment/ceremonies/later-ceremonies.ts';
import { CustodyRecords } from '../../../../src/operator/deployment/custody/records.ts';
import { writeAtomically } from '../../../../src/platform/exports/system.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-rollout-'));
const at = (path: string): string => join(folder, path);
afterAll(() => rmSync(folder, { recursive: true }));

/**
 * Starts a fake agent, and returns its URL.
 * @param answer handles each connection. Without it, the port is closed again.
 */
async function agent(answer?: (socket: Socket) => void): Promise<string> {
  const server = createServer((socket) => answer?.(socket.on('error', () => undefined)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  if (answer) onTestFinished(() => void server.close());
  else await once(server.close(), 'close');
  return `https://127.0.0.1:${port}`;
}

test('an upgrade asks the operator to switch on the spares that do not answer', async () => {
  const spares = new Map([
    ['one', await agent()],
    ['two', await agent()],
  ]);
  expect(await sparesObstacle(spares)).toBe('Switch on one, two. Name a dead spare in --without.');
  expect(await sparesObstacle(new Map())).toBeUndefined();
});

test.for<[string, (socket: Socket) => void]>([
  ['speaks no TLS', (socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n')],
  ['drops the connection', (socket) => socket.resetAndDestroy()],
])('an upgrade reports the error of a spare that %s, and does not suggest --without', async ([, answer]) => {
  const spares = new Map([
    ['off', await agent()],
    ['odd', await agent(answer)],
  ]);
  await expect(sparesObstacle(spares)).rejects.toThrow(/^odd: no appliance answers at (?!.*--without)/);
});

test('an upgrade accepts the current or a higher serial number, and only spares in --without', () => {
  const imagesUrl = 'https://example.org/images';
  const context = {
    deployment: { level: 'logged', logged: { imagesUrl, witness: 'a.json', cosigners: ['b.json'] } },
    ceremonies: { policy: {} },
    release: { platform: 'appliance.3' },
  } as Context;
  const check = (serial: number, ...without: string[]) =>
    requireUpgradable(context, { spares: ['a-spare-1'] }, { file: 'holdfast.yaml', serial, without });
  expect([check(3), check(4, 'a-spare-1')]).toEqual([imagesUrl, imagesUrl]);
  expect(() => check(2)).toThrow('hosts never go back');
  expect(() => check(4, 'a')).toThrow('a is none of the spares');
});

test('a spare that missed an upgrade stays recorded as outdated until it is replaced or upgraded', () => {
  const leftOut = (...spares: string[]) => new CustodyRecords(at).leftOutAmong(spares);
  expect(leftOut('a-spare-1')).toEqual([]);
  new CustodyRecords(at).saveLeftOut(['a-spare-1']);
  expect(leftOut('a-spare-1', 'b-spare-1')).toEqual(['a-spare-1']);
  expect(leftOut('a-spare-2', 'b-spare-1')).toEqual([]);
  new CustodyRecords(at).saveLeftOut([]);
  expect(leftOut('a-spare-1')).toEqual([]);
});

test("a host folder gets the operator's current settings files, and keeps the generated ones", () => {
  const read = (name: string) => readFileSync(at(`hosts/node-1/etc/${name}`), 'utf8');
  writeAtomically(at('hosts/node-1/etc/node.json'), 'generated');
  for (const password of ['first', 'second']) {
    writeAtomically(at('settings/node-1/password'), password);
    copySettings(at, 'node-1');
    expect([read('password'), read('node.json')]).toEqual([password, 'generated']);
  }
});
