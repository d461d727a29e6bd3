/**
 * Tests how `doctor` judges the answers of a witness and of a spare's agent. An error is never mistaken for
 * absence.
 */
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type { AgentStatus } from '../../../src/appliance/operator-client/client.ts';
import { troublesOf } from '../../../src/operator/appliance/status.ts';
import { checkAppliances } from '../../../src/operator/doctor/appliances.ts';
import { checkWitness } from '../../../src/operator/doctor/operator.ts';
import { publish } from '../../../src/operator/publish/publish.ts';
import { Report } from '../../../src/operator/report.ts';
import { privateAuthority } from '../../private-authority.ts';
import { TestOperator } from '../in-process-context.ts';

const at = new TestOperator();
const authority = privateAuthority(at.folder);
let pages: Record<string, string | undefined> = {};
const server = createServer(authority.issue('127.0.0.1'), ({ url = '' }, response) =>
  response.writeHead(pages[url] === undefined ? 404 : 200).end(pages[url]),
);
await once(server.listen(0, '127.0.0.1'), 'listening');
const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
const STATUS: AgentStatus = {
  image: '',
  serial: 1,
  state: 'custodians',
  settled: false,
  given: [],
  needed: 0,
};

afterAll(() => {
  server.close();
  at.remove();
});

async function findings(check: (report: Report) => Promise<void>): Promise<string> {
  const report = new Report();
  await check(report);
  return report.findings
    .map(({ level, subject, message, next }) => `${level} ${subject}: ${message}. ${next}`)
    .join('\n');
}

test('doctor accepts a witness only if it serves the log with all entries', async () => {
  const withPages = (served: typeof pages, stateDir = at.folder) => {
    pages = served;
    return findings((report) =>
      checkWitness(report, { witness: { url, authorityFile: authority.file }, stateDir } as never, 'error'),
    );
  };
  for (const served of [{}, { '/checkpoint': 'This domain is for sale' }])
    expect(await withPages(served)).toMatch(/^error.*has no log/);
  expect(await withPages({ '/policy': '{}' })).toMatch(/^ok.*$/);
  await publish(at.context);
  expect(await withPages({ '/policy': '{}' })).toMatch(/^error.*lacks entries/);
  const log = { '/checkpoint': await at.context.witness.checkpoint() };
  expect(await withPages(log)).toMatch(/^ok.*$/);
  expect(await withPages(log, join(at.folder, 'lost'))).toContain('recover-state');
});

test('doctor reports a token as lost only if its host cannot open it', () => {
  const problem = { cause: 'other-firmware', message: '' };
  const allowances = [{ what: 'unclean starts', left: 0, days: 9, isAwaited: true }];
  for (const waiting of [{ problem }, { allowances }])
    expect(troublesOf({ ...STATUS, ...waiting }, 'cards').map(({ isTokenLost }) => isTokenLost)).toEqual([
      undefined,
    ]);
  expect(troublesOf({ ...STATUS, state: 'lost', problem }, 'token')).toMatchObject([
    { isTokenLost: true, next: expect.stringContaining('take over') },
  ]);
});

test('doctor reports a spare as switched off only if nothing answers, and never advises a takeover by a lost spare', async () => {
  const held = { appliance: { url }, published: { sealingKey: 'key', host: { firmware: '' } } };
  const ceremonies = {
    records: { firmwares: [] },
    tokensOf: () => ({ active: 'node-1', spare: 'spare' }),
    tpmCustodyOf: (token: string) => (token === 'spare' ? held : undefined),
  };
  const sites = [{ name: 'node-1', agent: 'https://node-1.example' }];
  const deployment = { sites, people: { operator: {} } };
  const withStatus = (status?: object) => {
    pages = { '/v1/status': JSON.stringify(status) };
    return findings((report) => checkAppliances(report, deployment as never, ceremonies as never));
  };
  for (const status of [undefined, {}]) expect(await withStatus(status)).toContain('warning spare of node-1');
  expect(await withStatus(STATUS)).toContain('error spare of node-1: it has no token');
  const lost = await withStatus({ ...STATUS, state: 'lost' });
  expect(lost).toContain('has lost its spare');
  expect(lost).not.toContain('take over');
  await once(server.close(), 'close');
  expect(await withStatus()).not.toContain('spare of node-1');
});
