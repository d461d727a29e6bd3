/** Tests what `holdfast doctor` finds in a deployment file, before a ceremony makes it permanent. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readDeployment } from '../../../src/operator/deployment/file/read.ts';
import { checkPlanned } from '../../../src/operator/doctor/deployment.ts';
import { Report } from '../../../src/operator/report.ts';
import { example, save } from '../deployment/example.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-doctor-'));
afterAll(() => rmSync(folder, { recursive: true }));

const file = example();
const sites = (change: (i: number) => object) => ({
  sites: file.sites.map((site: object, i: number) => ({ ...site, ...change(i) })),
});

async function found(changes: object): Promise<string> {
  const report = new Report();
  await checkPlanned(report, readDeployment(save(folder, { ...file, ...changes })));
  return [
    ...report.findings.map(({ level, subject, message }) => `${level}: ${subject}: ${message}`),
    ...report.duties.map(({ level, what }) => `${level}: ${what}`),
  ].join('\n');
}

test('doctor finds no error in a valid deployment file, and reports that a single organisation runs the fleet', async () => {
  const report = await found({ organisation: 'Acme', ...sites(() => ({ operator: undefined })) });
  expect(report).not.toMatch(/^error/m);
  expect(report).toMatch(/^ok: spread: .*One organisation, Acme, runs 3/m);
});

test('doctor warns of tokens of class host only in a fleet of three nodes', async () => {
  const modules = {
    hsm: { path: '/nowhere.so', hardware: { class: 'device', reason: 'We saw the partition in lunacm.' } },
  };
  const onDevices = (count: number) => ({
    modules,
    ...sites((i) => (i < count ? { token: { module: 'hsm', slot: i } } : {})),
  });
  const more = [4, 5].map((n) => ({ ...file.sites[0], name: `node-${n}`, url: `https://node-${n}.example` }));
  for (const changes of [{}, onDevices(2)]) expect(await found(changes)).toMatch(/^warning: token classes/m);
  for (const changes of [
    onDevices(3),
    {
      organisation: 'Acme',
      sites: [...file.sites, ...more].map((site) => ({
        ...site,
        operator: undefined,
        custodians: undefined,
      })),
    },
  ])
    expect(await found(changes)).not.toContain('token classes');
});

test.each<[RegExp, object]>([
  [
    /^warning: spread: one operator .*: Acme\. A transparency log refuses/m,
    sites(() => ({ operator: 'Acme' })),
  ],
  [/^warning: spread: one region .*: north/m, sites(() => ({ region: 'north' }))],
  [/^warning: spread: .*read like one organisation/m, sites((i) => ({ operator: `Acme ${i}` }))],
  [/^warning: custodians: .*one lost card/m, { people: { ...file.people, custodians: ['Carl', 'Dora'] } }],
  [/^warning: spare of node-1: none/m, sites(() => ({ spare: undefined }))],
  [/^error: login provider: caFile: .*nowhere.pem/m, { login: { ...file.login, caFile: 'nowhere.pem' } }],
  [
    /^error: token code-1: the PKCS#11 module does not load/m,
    { modules: { vendor: { path: '/nowhere.so' } }, signing: { module: 'vendor', slot: 0 } },
  ],
])('doctor reports a weakness or mistake in the deployment file: %s', async (expected, changes) => {
  expect(await found(changes)).toMatch(expected);
});
