/** Tests the secret URLs of a deployment file, and the placeholders that its ceremony has fixed. */
import { chmodSync, statSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { load } from '../../../../src/operator/cli/deploy/steps.ts';
import { readDeployment } from '../../../../src/operator/deployment/file/read.ts';
import { snapshotJobFiles } from '../../../../src/operator/deployment/snapshots/job.ts';
import { checkWebhookAndAlerts } from '../../../../src/operator/doctor/silence.ts';
import { Report } from '../../../../src/operator/report.ts';
import { PaperDeployment } from '../paper.ts';

const URLS = { webhook: 'https://app.example/s3cret-1', alerts: 'https://ping.example/s3cret-2' };
const PRIVATE_AUTHORITY = {
  webhook: { url: URLS.webhook, caFile: 'other-ca.pem' },
  alerts: { url: URLS.alerts, caFile: 'other-ca.pem' },
};
const IN_EXTRA_KEYS = { sites: [{ node: { tenants: [{ eventsUrl: URLS.webhook }] } }] };
let paper: PaperDeployment;

beforeAll(async () => {
  // Earlier releases took such values, which today need a tag.
  paper = await PaperDeployment.create(undefined, (text) =>
    text.replace('region: north', 'region: !!str TODO').replace('- Carl', '- !!str TBD'),
  );
}, 300_000);
beforeEach(() => paper.startOver());
afterAll(() => paper?.remove());

const FIXED = { sites: [{ region: 'TODO' }], people: { custodians: ['TBD', 'Dora', 'Eve'] } };
const edit = (...changes: object[]): string => paper.edit(FIXED, ...changes);

test('a placeholder that the ceremony has fixed still loads, and excuses no other key', async () => {
  edit();
  await paper.generate();
  expect(readDeployment(edit({ login: { tenant: 'TODO' } })).login.tenant).toBe('TODO');
  await expect(paper.generate()).rejects.toThrow('this hides every account');
  expect(() => readDeployment(edit({ login: { clientId: 'TODO' } }))).toThrow('login.clientId: this looks');
  expect(() => readDeployment(edit({ network: 'TODO' }))).toThrow('network: this looks');
});

test.for([URLS, PRIVATE_AUTHORITY, IN_EXTRA_KEYS])(
  'a secret URL is in no plan, and only in generated files that others cannot read (%#)',
  async (keys) => {
    edit(keys);
    const plan = (await paper.generate({ dryRun: true })) + (await paper.generate());
    expect(plan).toMatch(/-> .*"secret [0-9a-f]{8}"/);
    const withSecret = Object.keys(paper.contents('*/**')).filter((path) =>
      paper.read(path).includes('s3cret'),
    );
    expect(withSecret).toContain('hosts/node-1/etc/node.json');
    expect(withSecret.filter((path) => statSync(paper.at(path)).mode & 0o077)).toEqual([]);
    expect(withSecret.filter((path) => !path.includes('/etc/'))).toEqual([]);
    edit();
    expect(plan + (await paper.generate())).not.toContain('s3cret');
  },
);

test('a changed URL is a change, and one that release 0.9 recorded in clear is none', async () => {
  edit(URLS);
  await paper.generate();
  const record = JSON.parse(paper.read('ceremonies/generated.json'));
  for (const [key, url] of Object.entries(URLS)) record.settings[key] = JSON.stringify(url);
  writeFileSync(paper.at('ceremonies/generated.json'), JSON.stringify(record));
  edit(URLS, { alerts: `${URLS.alerts}3` });
  const plan = await paper.generate();
  expect(plan).toMatch(/alerts: "secret \w+" -> "secret \w+"/);
  expect(plan).not.toMatch(/webhook:|s3cret/);
});

test('the private authorities of the webhook and of the alerts reach the nodes and the job', async () => {
  edit(PRIVATE_AUTHORITY);
  await paper.generate();
  const { eventsUrl, eventsCaFile } = JSON.parse(paper.read('hosts/node-2/etc/node.json')).tenants[0];
  const { alerts } = JSON.parse(paper.read('snapshot-job/etc/snapshots.json'));
  expect([eventsUrl, alerts.url]).toEqual([URLS.webhook, URLS.alerts]);
  for (const path of [`hosts/node-2/etc/${eventsCaFile}`, `snapshot-job/etc/${alerts.caFile}`])
    expect(paper.read(path)).toBe(paper.read('other-ca.pem'));

  const { deployment, ceremonies, release } = await load({ file: paper.file });
  expect(() => snapshotJobFiles(deployment, ceremonies, { ...release, version: '0.9.1' })).toThrow(
    'alerts.caFile needs release 0.10',
  );
});

test('doctor warns if everybody can read a deployment file with a secret URL', () => {
  const adviceAt = (mode: number, keys: object) => {
    chmodSync(edit(keys), mode);
    const report = new Report();
    checkWebhookAndAlerts(report, readDeployment(paper.file));
    return report.findings.map(({ next }) => next);
  };
  chmodSync(paper.folder, 0o755);
  expect(adviceAt(0o644, URLS)).toEqual([expect.stringContaining('chmod 600')]);
  expect([adviceAt(0o600, URLS), adviceAt(0o644, {})]).toEqual([[], []]);
});
