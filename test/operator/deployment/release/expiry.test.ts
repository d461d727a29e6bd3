/** Tests that announced changes expire in every deployment. */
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
import * as v from '../../../../src/protocol/base/schema.ts';
import { example, save } from '../example.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-expiry-'));
afterAll(() => rmSync(folder, { recursive: true }));

const { minWaitSeconds } = parse(template({ sites: 3 })).login;
const coolingOff = { expirySeconds: 86_400 };
const withLogin = (keys: object) =>
  readDeployment(save(folder, { ...example(), login: { ...example().login, ...keys } }));
const tenantsOf = (keys: object) =>
  (nodeConfig(withLogin(keys), 'node-1', {}) as { tenants: object[] }).tenants;

test('the nodes of a new deployment let announcements expire after 30 days', () => {
  const rules = rulesOf(v.parse(tenants, tenantsOf({ minWaitSeconds })))('default');
  expect(rules.coolingOff).toMatchObject({ minSeconds: 86_400, expirySeconds: 30 * 86_400 });
});

test('a deployment file without expirySeconds generates the same configuration as before', () => {
  expect(tenantsOf({})[0]).not.toHaveProperty('coolingOff');
  expect(JSON.stringify(tenantsOf({ minWaitSeconds }))).toContain('"coolingOff":{"minSeconds":86400}}');
});

test.each([
  [{}, 30 * 86_400],
  [{ coolingOff }, 86_400],
])(
  'with %o, announcements expire after %i seconds, also those of a removed tenant',
  (keys, expirySeconds) => {
    const rules = rulesOf(v.parse(tenants, tenantsOf(keys)));
    for (const tenant of ['default', 'removed'])
      expect(rules(tenant).coolingOff).toMatchObject({ minSeconds: 0, expirySeconds });
  },
);

test("the settings digest in an appliance's quote covers expirySeconds", () => {
  const [before, after] = [{}, { coolingOff }].map((keys) =>
    loginSettingsOf(v.parse(tenants, tenantsOf(keys)), {}),
  );
  expect(after?.digest).not.toBe(before?.digest);
});
