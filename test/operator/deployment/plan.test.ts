/**
 * Tests the plan that `deploy generate` makes for each change of the deployment file. test/docs/install.test.ts
 * follows such plans on a host with systemd.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { TAKE_OVER } from '../../../src/operator/ceremony/plans/take-over.ts';
import { replaceToken } from '../../../src/operator/cli/deploy/replace.ts';
import { load } from '../../../src/operator/cli/deploy/steps.ts';
import { CeremonyHistory } from '../../../src/operator/deployment/ceremonies/history.ts';
import { requireInputs } from '../../../src/operator/deployment/ceremonies/inputs.ts';
import type { Context } from '../../../src/operator/deployment/ceremonies/later-ceremonies.ts';
import { certifyHosts } from '../../../src/operator/deployment/certificates/certificates.ts';
import { readDeployment } from '../../../src/operator/deployment/file/read.ts';
import { Generation } from '../../../src/operator/deployment/generate.ts';
import type { Plan } from '../../../src/operator/deployment/plan/plan.ts';
import { makeSnapshotSecrets } from '../../../src/operator/deployment/snapshots/secrets.ts';
import { checkChanges } from '../../../src/operator/doctor/changes.ts';
import { examine } from '../../../src/operator/doctor/doctor.ts';
import { Report } from '../../../src/operator/report.ts';
import { printedBy } from '../../cli/printed.ts';
import { runs } from '../../sweep.ts';
import { EDITS, RUNTIMES, someEdits } from './edits.ts';
import { PaperDeployment } from './paper.ts';

const GENERATED = '{hosts,clients,snapshot-job,sheets}/**';
const STRENGTH = [undefined, 'reload', 'server', 'core'];
let paper: PaperDeployment;
let first: Context;

beforeAll(async () => {
  paper = await PaperDeployment.create();
  first = await load({ file: paper.file });
});
beforeEach(() => paper.startOver());
afterAll(() => paper.remove());

/** Applies edits to the deployment file. It reuses the first context, to avoid verifying the transcript each time. */
const contextWith = (...edits: object[]): Context => ({
  ...first,
  deployment: readDeployment(paper.edit(...edits)),
});

async function generated(...edits: object[]): Promise<Plan> {
  const context = contextWith(...edits);
  makeSnapshotSecrets(context.deployment);
  const generation = new Generation(context);
  generation.write();
  if (generation.plan.hosts.some(({ certificate }) => certificate === 'issue'))
    await certifyHosts(context.deployment);
  generation.finish();
  return generation.plan;
}

function expectWithinTable({ changes, hosts, parts }: Plan): void {
  const effects: string[] = changes.flatMap((change) => change.effects);
  const allowed = Math.max(0, ...effects.map((effect) => STRENGTH.indexOf(effect)));
  for (const { effect } of hosts)
    expect(
      STRENGTH.indexOf(effect === 'unlock' ? 'core' : effect),
      JSON.stringify(changes),
    ).toBeLessThanOrEqual(allowed);
  if (parts.includes('clients')) expect(effects).toContain('clients');
}

/** Checks that the hosts and the clients' profile agree on the login and the certificates. */
function expectHostsFitClients(): void {
  const { tenant, accounts, caFile } = JSON.parse(paper.read('clients/profile.json'));
  const { nodes } = JSON.parse(paper.read('clients/fleet-entry.json')).fleets[0];
  for (const { name, url } of nodes) {
    const service = { issuer: accounts.issuer, clients: [accounts.clientId] };
    expect(JSON.parse(paper.read(`hosts/${name}/etc/node.json`)).tenants).toMatchObject([
      { name: tenant, accountServices: [service] },
    ]);
    const usesAcme = paper.read('holdfast.yaml').includes(' acme:');
    expect(existsSync(paper.at(`hosts/${name}/tls.pem`))).toBe(!usesAcme);
    if (usesAcme) continue;
    const certificate = new X509Certificate(paper.read(`hosts/${name}/tls.pem`));
    expect(certificate.verify(new X509Certificate(paper.read(`clients/${caFile}`)).publicKey)).toBe(true);
    expect(certificate.checkHost(new URL(url).hostname)).toBeDefined();
  }
}

test('after any change, the generated files are consistent, and equal those of a fresh generation', async () => {
  const withoutCertificates = () =>
    Object.entries(paper.contents(GENERATED))
      .filter(([path]) => !/tls\.pem/.test(path))
      .sort();
  const runtime = fc.constantFrom(...RUNTIMES);
  const invariant = fc.property(
    runtime,
    someEdits,
    fc.option(runtime),
    someEdits,
    async (from, before, to, after) => {
      await generated(from, ...before);
      const plan = await generated(to ?? from, ...after);
      expectWithinTable(plan);
      expectHostsFitClients();
      const changed = withoutCertificates();
      const again = new Generation(contextWith(to ?? from, ...after)).plan;
      expect([again.changes, again.parts, again.hosts.flatMap(({ effect }) => effect ?? [])]).toEqual([
        [],
        [],
        [],
      ]);
      for (const path of ['hosts', 'clients', 'snapshot-job', 'sheets', 'ceremonies/generated.json'])
        rmSync(paper.at(path), { recursive: true });
      await generated(to ?? from, ...after);
      expect(changed).toEqual(withoutCertificates());
    },
  );
  await fc.assert(invariant, { numRuns: runs(6, 200) });
});

test('no single change to the deployment file has a stronger effect than the table of effects states', async () => {
  for (const runtime of RUNTIMES) {
    await generated(runtime);
    for (const edit of EDITS) expectWithinTable(new Generation(contextWith(runtime, edit)).plan);
  }
});

test('a dry run writes nothing, and prints the plan that generate then prints', async () => {
  paper.edit({
    tls: { caFile: 'other-ca.pem', caKeyFile: 'other-ca-key.pem' },
    sites: [{ url: 'https://moved.example', node: { tokenSessions: 4 } }, { spare: { module: 'softhsm' } }],
    people: { threshold: 3 },
  });
  const before = paper.contents();
  const preview = await paper.generate({ dryRun: true });
  expect(paper.contents()).toEqual(before);
  const plan = await paper.generate();
  expect(preview.replace(/Nothing is written(.*\n).*\n/, 'The files are written$1')).toBe(plan);
  const inOrder = [
    'sites\\[node-1\\].node.tokenSessions: unset -> 4 \\[core\\]',
    'Outage: a device refuses each node',
    'Down until their custodians have come: node-1\\.',
    'Down while they restart: node-2, node-3\\.',
    'deploy custody release',
    'deploy spare node-2',
    'holdfast deploy apply\n +node-1: restart its core, with its custodians\n +node-2: restart its server\n',
    ' snapshot-job\n',
    'Give users the folder',
  ];
  expect(plan).toMatch(new RegExp(inOrder.join('.*'), 's'));
  const repeated = await paper.generate();
  expect(repeated).toMatch(/deploy spare node-2.*Nothing changes for hosts/s);
  expect(repeated).not.toMatch(/Changed|deploy apply|Give users/);
});

test.for([false, true])(
  'per-node secrets appear in a dry run without being made, and are then listed as secret (shared one lost: %s)',
  async (isLost) => {
    if (isLost) rmSync(paper.at('snapshot.secret'));
    await paper.generate();
    paper.edit({ snapshots: { secrets: 'per-node' }, people: { signersHoldCards: true } });
    const preview = await paper.generate({ dryRun: true });
    expect(existsSync(paper.at('snapshot-secrets'))).toBe(false);
    const plan = await paper.generate();
    for (const screen of [preview, plan]) {
      expect(screen).toContain('people.signersHoldCards: false -> true [nothing]');
      expect(screen).toContain('snapshots.secrets: "shared" -> "per-node" [server]');
      expect(screen).toMatch(/(restart its server.*){3}snapshot-job\n/s);
    }
    expect(plan).toMatch(/these are secret: .*snapshot-secrets/);
    expect(existsSync(paper.at('snapshot-job/etc/snapshot.secret'))).toBe(false);
  },
);

test('without a record of the previously generated files, the plan warns of restarts', async () => {
  expect(paper.firstScreen).not.toContain('no record');
  rmSync(paper.at('ceremonies/generated.json'));
  expect(await paper.generate()).toMatch(/may restart its core.*deploy apply\n +node-1, node-2, node-3/s);
});

test('after a failed generate, the next run still shows the steps of the plan', async () => {
  paper.edit({ tls: { caFile: 'other-ca.pem', caKeyFile: 'lost.pem' }, login: { minWaitSeconds: 60 } });
  await expect(paper.generate()).rejects.toThrow('tls.caKeyFile');
  renameSync(paper.at('other-ca-key.pem'), paper.at('lost.pem'));
  expect(await paper.generate()).toContain('node-3: restart its core, with its custodians');
});

test.for([
  { login: { issuer: 'https://other.example' } },
  { login: { tenant: 'other' } },
  { login: { node: { subjectClaim: 'email' } } },
  { login: { node: { issuer: 'https://other.example' } } },
  { login: { client: { subjectClaim: 'email' } } },
  { sites: [{}, { node: { tenants: [{ name: 'other' }] } }] },
  { profile: { tenant: 'other' } },
])('a change that hides accounts is refused without --hide-accounts: %j', async (edit) => {
  const context = contextWith(edit);
  const report = new Report();
  checkChanges(report, context, context.release);
  expect(report.errors).toBe(1);
  expect(() => requireInputs(context, TAKE_OVER, {})).toThrow(/nothing was done.*hides every account/);
  expect(() => new Generation(context)).toThrow(/change-provider\.md.*--hide-accounts/);
  // A folder of release 0.6 has no record, and must be protected too.
  rmSync(paper.at('ceremonies/generated.json'));
  expect(() => new Generation(context)).toThrow('--hide-accounts');
});

test("changing only the CLI's login provider affects only the clients' folder", async () => {
  const plan = await generated({ login: { client: { issuer: 'https://other.example' } } });
  expect(plan.parts).toEqual(['clients']);
});

const SIGNER = { jwksUrl: 'https://app.example/keys' };

test.for([
  [{}, ['https://login.example']],
  [{ node: SIGNER }, [SIGNER.jwksUrl]],
  [{ node: SIGNER, client: { issuer: 'https://other.example' } }, [SIGNER.jwksUrl, 'https://other.example']],
] as const)(
  "doctor contacts an app's own token signer only at its jwksUrl: %j",
  async ([login, expected]) => {
    await generated({ login });
    const { findings } = await examine(paper.file, { metrics: new Map(), parts: [], release: '' });
    const asked = findings.filter(({ subject }) => subject === 'login provider');
    expect(asked.map(({ message }) => message.split(' ')[0])).toEqual(expected);
  },
);

test('adding a tenant needs no flag, but renaming one needs --hide-accounts even if the generated files are gone', async () => {
  const further = { name: 'second', accountServices: [{ issuer: 'https://second.example', audience: 'a' }] };
  const { deployment, ceremonies, release } = contextWith({ node: { tenants: [{}, further] } });
  const report = new Report();
  checkChanges(report, { deployment, ceremonies }, release);
  expect(report.findings).toMatchObject([
    { level: 'error', message: expect.stringContaining('node.tenants') },
  ]);
  for (const folder of ['hosts', 'clients']) rmSync(paper.at(folder), { recursive: true });
  paper.edit({ login: { tenant: 'other' } });
  await expect(paper.generate()).rejects.toThrow('hides every account of tenant default');
  expect(await paper.generate({ hideAccounts: true })).toContain(
    'login.tenant: "default" -> "other" [permanent]',
  );
  expect(() => new Generation(contextWith({ login: { tenant: 'other' } }))).not.toThrow();
});

test('commands list what to back up, including files outside the folder, and which of them are secret', async () => {
  expect(paper.firstScreen).toMatch(/Keep copies of the whole folder \S+vault in two places\. /);
  const [, secrets = ''] = /these are secret: (.*)/.exec(paper.firstScreen) ?? [];
  for (const name of ['/ca-key.pem', '/snapshot', 'SoftHSM tokens']) expect(secrets).toContain(name);
  expect(secrets).not.toMatch(/ca\.pem|clients/);
  mkdirSync(join(paper.root, 'safe'));
  renameSync(paper.at('ca-key.pem'), join(paper.root, 'safe/key.pem'));
  paper.edit({ tls: { caKeyFile: '../safe/key.pem' } });
  expect(await paper.generate()).toMatch(
    /two places, with \S+safe\/key\.pem\..*\n.*secret: .*safe\/key\.pem/,
  );
});

test('if any one file is lost, either the check before a ceremony reports it, or generation still works', async () => {
  const context = contextWith({ login: { caFile: 'other-ca.pem' } });
  const refused: string[] = [];
  for (const path of Object.keys(paper.contents('{*,ceremonies/*,ceremonies/*/*.json}'))) {
    renameSync(paper.at(path), join(paper.root, 'lost'));
    const found = await printedBy(() => requireInputs(context, TAKE_OVER, {})).catch(String);
    if (found === '') expect(() => new Generation(context), path).not.toThrow();
    else refused.push(path);
    renameSync(join(paper.root, 'lost'), paper.at(path));
  }
  const shares = ['code-1', 'node-1', 'node-1-spare-1', 'node-2', 'node-3'].map(
    (token) => `ceremonies/1-deployment/${token}.shares.json`,
  );
  expect(refused).toEqual(expect.arrayContaining(['ca.pem', 'ca-key.pem', 'other-ca.pem', ...shares]));
});

test('a moved copy of the deployment folder can replace a token, and stops before any prompt if the CA key is missing', async () => {
  paper.startOver('new-laptop');
  expect(await paper.generate()).toContain('Nothing changes for hosts');
  const replace = () =>
    printedBy(() =>
      replaceToken('node-1', { file: paper.file, prompter: paper.prompter, dead: true, spare: false }),
    );
  const asked = paper.prompter.asked.length;
  renameSync(paper.at('ca-key.pem'), paper.at('kept.pem'));
  await expect(replace()).rejects.toThrow(/nothing was done.*tls.caKeyFile/);
  expect(paper.prompter.asked).toHaveLength(asked);
  renameSync(paper.at('kept.pem'), paper.at('ca-key.pem'));
  expect(await replace()).toContain('node-1: restart its core, with its custodians');
  expect(new CeremonyHistory(readDeployment(paper.file)).tokensOf('node-1').active).toBe('node-1-spare-1');
  expectHostsFitClients();
});
