/** Tests that announced changes expire in a new fleet, and that an existing fleet's configuration stays the same. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { loginSettingsOf } from '../../../../src/appliance/settings/login-settings.ts';
import { rulesOf, tenants } from '../../../../src/node/core/config/tenants.ts';
import { readDeployment } from '../../../../src/operator/deployment/file/read.ts';
import { template } from '../../../../src/operator/deployment/file/template.ts';
import { nodeConfig } from '../../../../src/operator/deployment/hosts/configs.ts';
import { checkExpiry } from '../../../../src/operator/doctor/expiry.ts';
import { Report } from '../../../../src/operator/report.ts';
import * as v from '../../../../src/protocol/base/schema.ts';
import { example, save } from '../example.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-expiry-'));
afterAll(() => rmSync(folder, { recursive: true }));

const { minWaitSeconds, coolingOff } = parse(template({ sites: 3 })).login;
const withLogin = (keys: object) =>
  readDeployment(save(folder, { ...example(), login: { ...example().login, ...keys } }));
const tenantsOf = (keys: object) =>
  (nodeConfig(withLogin(keys), 'node-1', {}) as { tenants: object[] }).tenants;

test('the nodes of a new deployment let announcements expire after 30 days', () => {
  const rules = rulesOf(v.parse(tenants, tenantsOf({ minWaitSeconds, coolingOff })))('default');
  expect(rules.coolingOff).toMatchObject({ minSeconds: 86_400, expirySeconds: 30 * 86_400 });
});

test('a deployment file without expirySeconds generates the same configuration as before', () => {
  expect(tenantsOf({})[0]).not.toHaveProperty('coolingOff');
  expect(JSON.stringify(tenantsOf({ minWaitSeconds }))).toContain('"coolingOff":{"minSeconds":86400}}');
  expect(JSON.stringify(v.parse(tenants, tenantsOf({})))).not.toContain('expirySeconds');
});

test("the settings digest in an appliance's quote covers expirySeconds", () => {
  const [before, after] = [{}, { coolingOff }].map((keys) =>
    loginSettingsOf(v.parse(tenants, tenantsOf(keys)), {}),
  );
  expect(after?.digest).not.toBe(before?.digest);
});

test.each([
  ['0.8.0', {}, ['warning']],
  ['0.8.0', { coolingOff }, []],
  ['0.7.0', {}, []],
  ['0.7.0', { coolingOff }, ['error']],
])('with release %s and %o, doctor reports %o', async (version, keys, levels) => {
  const report = new Report();
  await checkExpiry(report, withLogin(keys), { version });
  expect(report.findings.map(({ level }) => level)).toEqual(levels);
});
