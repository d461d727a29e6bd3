/** Tests that reading a deployment file reports typical mistakes, each with its line. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { vendorsOf } from '../../../../src/operator/deployment/appliances/host-files.ts';
import { readDeployment } from '../../../../src/operator/deployment/file/read.ts';
import { jsonSchema, template } from '../../../../src/operator/deployment/file/template.ts';
import { clientProfile, nodeConfig, tokenConfig } from '../../../../src/operator/deployment/hosts/configs.ts';
import { vendor } from '../../../appliance/model/vendor.ts';
import { example, save } from '../example.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-deployment-'));
afterAll(() => rmSync(folder, { recursive: true }));
const read = (content: object | string) => readDeployment(save(folder, content));

function changed(path: string, value: unknown, file = example()): object {
  const keys = path.split('.');
  keys.slice(0, -1).reduce((inner, key) => inner[key], file)[keys.at(-1)!] = value;
  return file;
}

test("the deployment file's template is short, and every value to fill in is reported with its line", () => {
  const text = template({ sites: 3, organisation: 'Acme: "A" #1' });
  expect(text.split('\n').length).toBeLessThanOrEqual(40);
  expect(() => read(text)).toThrow(
    /holdfast.yaml:2: name: not filled in yet. Lines with FILL IN: 2, 5, 9, .*, 37$/,
  );
});

test("the deployment file's template uses the current names of renamed keys", () => {
  const text = template({ sites: 3, runtime: 'appliance', custody: 'tpm' });
  expect(text).toContain('appliance: { vendors: ');
  expect(text).toContain('  cosigners: [');
  expect(text).not.toMatch(/makers|thirdParties/);
});

test('the JSON Schema refuses unknown keys, and explains the known ones', () => {
  expect(jsonSchema()).toMatchObject({
    additionalProperties: false,
    required: expect.arrayContaining(['name', 'sites']),
    properties: { level: { enum: ['pinned', 'logged'], description: expect.stringContaining('pinned') } },
  });
});

test('appliance.vendors names the certificates of the TPM vendors', async () => {
  const { pem } = await vendor('vendors');
  writeFileSync(join(folder, 'vendors.pem'), pem);
  expect(vendorsOf(read(changed('appliance', { vendors: 'vendors.pem' }))).pem.trim()).toBe(pem.trim());
  expect(jsonSchema()).toHaveProperty('properties.appliance.properties.vendors');
});

test('a deployment file with a BOM and CRLF is parsed like one without', () => {
  const text = stringify(example());
  expect(read(`\uFEFF${text.replaceAll('\n', '\r\n')}`).sites).toEqual(read(text).sites);
});

test.each([
  ['appliance', {}, /appliance.vendors: /],
  ['sites.1.regoin', 'x', /sites.1: Unrecognized key: "regoin"/],
  ['sites', example().sites.slice(1), /3, 5 or 7 sites, not 2/],
  ['sites.1.name', 'node-1', /sites.1.name: node-1 is taken/],
  ['sites.1.name', 'release', /reserved/],
  ['sites.1.url', 'https://north.example/', /sites.1.url: north.example is also/],
  ['sites.1.url', 'http://east.example', /expected https/],
  ['sites.1.url', 'https://east.example/vault', /only a host and a port/],
  ['sites.1.url', 'https://east.example:8444', /sites.1.peer: east.example:8444 is also/],
  ['sites.1.metrics', '0.0.0.0:8444', /sites.1: .*three different ports/],
  ['sites.1.operator', undefined, /name its "operator"/],
  ['sites.1.custodians', undefined, /each site has its own custodians/],
  ['sites.1.custodians.0', 'Fay north', /Fay north is also sites.0.custodians.0: each site/],
  ['sites.1.token.module', 'luna', /token.module: expected one of softhsm/],
  ['organisation', 'Acme', /says that Acme runs all sites/],
  ['people.custodians.0', 'Ada', /Ada is also people.operator/],
  ['people.threshold', 4, /4 custodians are needed/],
  ['people.observers.0.key', example().people.operator.key, /the same key/],
  ['runtime', 'compose', /needs "image"/],
  ['tls', { caKeyFile: 'ca-key.pem' }, /tls.caKeyFile: it needs "caFile"/],
  ['modules', { hsm: { path: '/hsm.so', writable: ['/a\nUser=root'] } }, /writable.0: expected a path/],
  ['login.issuer', 'http://login.example', /login: node.json would be invalid.*https/],
  ['node', { timnig: {} }, /node: node.json would be invalid.*"timnig"/],
  ['profile', { webclient: 'x' }, /profile: profile.json would be invalid.*"webclient"/],
])('a mistake in the deployment file is reported with its key and cause (%#: %s)', (path, value, message) => {
  expect(() => read(changed(path, value))).toThrow(message);
});

test('a deployment file with two tokens in one PKCS#11 slot is refused', () => {
  const file = changed('modules', { hsm: { path: '/opt/hsm.so' } });
  for (const path of ['signing', 'sites.2.spare']) changed(path, { module: 'hsm', slot: 1 }, file);
  expect(() => read(file)).toThrow(/sites.2.spare: this is the same token as signing/);
});

test.each([
  ['name: a\nname: b\n', /:2: Map keys must be unique/],
  ['name: &a [*a]\n', /holdfast.yaml: /],
  ['', /the file: .*expected object/],
])('the invalid YAML %j is refused', (text, message) => {
  expect(() => read(text)).toThrow(message);
});

test('keys under "node" and "login.node" are merged into the generated configurations', () => {
  const file = changed('node', { tenants: [{ eventsUrl: 'https://events.example' }] });
  changed('login.node', { subjectClaim: 'uid', clients: null }, file);
  const deployment = read(changed('sites.0.node', { tokenSessions: 4 }, file));
  const accountService = { issuer: 'https://login.example', audience: 'holdfast', subjectClaim: 'uid' };
  const config = nodeConfig(deployment, 'node-1', tokenConfig(deployment.sites[0]!.token, 'first'));
  expect(clientProfile(deployment, false)).toMatchObject({ accounts: { subjectClaim: 'uid' } });
  expect(config).toMatchObject({ tokenSessions: 4, public: { port: 8443 } });
  expect(config).toHaveProperty('tenants', [
    { name: 'default', accountServices: [accountService], eventsUrl: 'https://events.example' },
  ]);
});

test('a new deployment requires a waiting time of at least a day', () => {
  const { minWaitSeconds } = parse(template({ sites: 3 })).login;
  const config = nodeConfig(read(changed('login.minWaitSeconds', minWaitSeconds)), 'node-1', {});
  expect(config).toMatchObject({ tenants: [{ coolingOff: { minSeconds: 86_400 } }] });
});

test.each(['webhook', 'alerts'])(
  'a new deployment file must set "%s" to an HTTPS URL or to "none"',
  (key) => {
    const asked = parse(template({ sites: 3 }))[key];
    expect(() => read(changed(key, asked))).toThrow(`${key}: not filled in yet`);
    for (const wrong of ['ops@example.org', 'http://example.org/ping', ''])
      expect(() => read(changed(key, wrong))).toThrow(key);
    for (const right of ['none', 'https://example.org/ping'])
      expect(read(changed(key, right))).toHaveProperty(key, right);
  },
);
