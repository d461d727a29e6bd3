/**
 * Tests the check before a ceremony on typical set-up mistakes. check-invariants.test.ts covers the limitations of
 * HSMs.
 */
import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { NODE_KEYS } from '../../../../src/hsm/pkcs11/keys/roles.ts';
import { RemoteToken } from '../../../../src/hsm/provisioning/remote-token.ts';
import { withLockFile } from '../../../../src/platform/exports/deployment.ts';
import { holdfast } from '../../../cli/holdfast.ts';
import type { HSMS, Rules } from '../../../hsm/pkcs11/faults/hsm.ts';
import { save } from '../example.ts';
import { FIRST_PIN, OnDoubles } from '../on-doubles.ts';

async function withNodeOn(kind: keyof typeof HSMS, rules: Rules = {}) {
  const world = await OnDoubles.create();
  const module = world.addHsm('hsm', kind, rules);
  world.file.sites[0].token = world.addToken('hsm', 'node-1');
  const tool = (...args: string[]) =>
    world.tool('hsm', 'pkcs11-tool', '--module', module.path, '--token-label', 'node-1', '--login', ...args);
  return { world, module, tool };
}
const NEW_KEY = ['--pin', FIRST_PIN, '--keypairgen', '--key-type', 'EC:prime256v1', '--usage-sign'];

test('on request, the HSM check tries one wrong PIN, between two successful logins', async () => {
  const { world } = await withNodeOn('luna');
  expect(await world.check(true)).toMatchObject({
    verdict: 'passed',
    text: expect.stringContaining('wrong PIN is refused'),
  });
  expect(world.audit().join()).toMatch(/^(C_Login ok,)+C_Login refused(,C_Login ok)+$/);
});

test('a PIN file with a wrong PIN costs only one login attempt', async () => {
  const { world } = await withNodeOn('luna');
  writeFileSync(world.at('hsm/node-1.pin'), 'another-pin');
  expect((await world.check(true)).errors).toEqual([
    expect.stringContaining('C_Login answers CKR_PIN_INCORRECT'),
  ]);
  expect(world.audit()).toEqual(['C_Login refused']);
});

test('the HSM check fails for a token that accepts any PIN', async () => {
  const { world, module } = await withNodeOn('nShield', { PRELOADED_PIN: `"${FIRST_PIN}"` });
  expect((await world.check(true)).errors).toEqual([expect.stringContaining('it takes a wrong PIN')]);
  module.environment.NFAST_NFKM_TOKENSFILE = world.at('preloaded');
  expect((await world.check()).errors).toEqual([expect.stringContaining('under "preload"')]);
  world.addHsm('hsm', 'nShield', { LACKS_FLAGS: 'CKF_LOGIN_REQUIRED' });
  expect((await world.check()).errors).toEqual([expect.stringContaining('module protection')]);
});

test('the HSM check fails for a Luna HSM whose first PIN has expired, and says how to change it', async () => {
  const { world, tool } = await withNodeOn('luna');
  tool('--login-type', 'so', '--so-pin', 'officer-pin', '--init-pin', '--new-pin', FIRST_PIN);
  expect((await world.check()).errors).toEqual([
    expect.stringContaining("expired: change it with the vendor's tool"),
  ]);
});

test('the HSM check of a blank token is incomplete, and the ceremony handles a short PIN that expires', async () => {
  const world = await OnDoubles.create();
  world.addHsm('hsm', 'luna', { INIT_TOKEN: 'CKR_OK', PIN_MAX: '16' });
  world.file.signing = { module: 'hsm', slot: 0 };
  const check = (option: string) =>
    holdfast('deploy', 'ceremony', option, '--file', save(world.folder, world.file));
  const out = expect.stringContaining('The checks are incomplete');
  expect(await check('--check')).toMatchObject({ code: 0, out });
  expect(await check('--strict')).toMatchObject({ code: 9, out });
  expect(world.audit()).toEqual([]);
  expect((await world.hold()).exceptions).toEqual([]);
});

test('a signing token without Ed25519 stops the ceremony before any prompt, and switching tokens fixes that', async () => {
  const { world } = await withNodeOn('lunaFips');
  world.file.signing = world.addToken('hsm', 'code-1');
  await expect(world.hold()).rejects.toThrow(/code-1: it has no Ed25519.*Only "signing" and "logged.tokens"/);
  expect(world.prompter.asked).toEqual([]);
  world.file.signing = { module: 'softhsm' };
  expect((await world.hold()).entry?.fleets[0]?.nodes.some(({ token }) => !token.simulated)).toBe(true);
});

test('the pre-ceremony check reports all mistakes in the deployment file at once', async () => {
  const { world, module } = await withNodeOn('luna');
  const { sites } = world.file;
  sites[1].token = { ...sites[0].token, label: 'node-1' };
  sites[2].token = { module: 'hsm', adopt: { pinFile: 'missing' } };
  sites[0].spare = { module: 'softhsm' };
  module.pins = { characters: '0123456789', length: 6 };
  world.file.pages = 97;
  const { errors } = await world.check();
  for (const words of [
    'pages: a token has at most 96',
    '"pins" asks for 6',
    'node-2: it has the same PIN file as node-1',
    'node-2: it has the same label and serial number as node-1',
    'node-3: it is not there',
    'node-1-spare-1: it is simulated',
  ])
    expect(errors.join('\n')).toContain(words);
});

test('the HSM check removes the keys that an interrupted check has left on a token', async () => {
  const { world, module, tool } = await withNodeOn('luna');
  const options = { environment: module.environment, pin: async () => ({ pin: FIRST_PIN }) };
  const trial = new RemoteToken({ module: module.path, label: 'node-1', isTrial: true }, options);
  for (const spec of Object.values(NODE_KEYS)) await trial.createKey(spec);
  await trial.createPages(1);
  trial.close();
  tool(...NEW_KEY, '--label', 'holdfast-identity', '--id', Buffer.from('check of it').toString('hex'));
  expect((await world.check()).verdict).toBe('passed');
  expect(world.objects()).toEqual([]);
});

test('the HSM check does not touch keys that a vendor or another application has made', async () => {
  const { world, tool } = await withNodeOn('luna');
  for (const [label, verdict] of [
    ['holdfast-identity', 'incomplete'],
    ['payroll', 'failed'],
  ] as const) {
    tool(...NEW_KEY, '--label', label);
    const before = world.objects().map((file) => world.read(file));
    expect((await world.check()).verdict).toBe(verdict);
    expect(world.objects().map((file) => world.read(file))).toEqual(before);
  }
});

test('a second check does not log in to a token that is being checked', async () => {
  const { world } = await withNodeOn('luna');
  const { errors } = await withLockFile(world.at('hsm/node-1.pin.lock'), () => world.check());
  expect(errors).toEqual([expect.stringContaining('another command')]);
  expect(world.audit()).toEqual([]);
});

test("the HSM check fails if a token's folder is missing, or holds another token too", async () => {
  const { world, module } = await withNodeOn('nShieldClient');
  module.tokenFiles = { variable: 'NFAST_KMLOCAL', folder: 'kmdata' };
  module.environment.CKNFAST_LOADSHARING = '1';
  world.addToken('hsm', 'root-1');
  cpSync(world.at('hsm/tokens'), world.at('kmdata/node-1'), { recursive: true });
  world.file.sites[1].token = world.addToken('hsm', 'node-2');
  expect((await world.check()).errors).toEqual([
    expect.stringContaining('node-1: its folder also holds the token root-1'),
    expect.stringContaining('node-2: the folder of its files is missing'),
  ]);
});

test.for([
  [{ PIN_MAX: '10' }, 'takes PINs of 8 to 10 characters'],
  [{ PIN_MIN: '65' }, 'a card holds 64'],
  [{ MODEL: '"LunaVirtual"' }, 'may refuse to change its PIN'],
] as const)(
  'on an HSM with %j, the check passes only with keepPin, and announces that exception',
  async ([rules, words]) => {
    const { world } = await withNodeOn('luna', rules);
    expect(await world.check()).toMatchObject({
      verdict: 'incomplete',
      text: expect.stringContaining(words),
    });
    world.file.sites[0].token.adopt.keepPin = true;
    expect(await world.check()).toMatchObject({
      verdict: 'passed',
      text: expect.stringContaining('the PIN was replaced'),
    });
  },
);

test('the HSM check fails if two tokens share a PIN file through a link, or a keepPin PIN does not fit on a card', async () => {
  const { world, tool } = await withNodeOn('luna');
  world.addToken('hsm', 'code-1');
  symlinkSync(world.at('hsm/node-1.pin'), world.at('link'));
  world.file.signing = { module: 'hsm', adopt: { pinFile: 'link' } };
  expect((await world.check()).errors).toEqual([expect.stringContaining('the same PIN file as code-1')]);

  world.file.signing = { module: 'softhsm' };
  world.file.sites[0].token.adopt.keepPin = true;
  tool('--pin', FIRST_PIN, '--change-pin', '--new-pin', 'x'.repeat(65));
  writeFileSync(world.at('hsm/node-1.pin'), 'x'.repeat(65));
  expect((await world.check()).errors).toEqual([expect.stringContaining('does not fit on a card')]);
});

test('the HSM check sends no PIN to a slot whose token has another label, and reports one error', async () => {
  const { world } = await withNodeOn('luna');
  const slot = Number(/^Slot (\d+)/m.exec(world.tool('hsm', 'softhsm2-util', '--show-slots'))?.[1]);
  Object.assign(world.file.sites[0].token, { slot, label: 'other' });
  expect((await world.check()).errors).toEqual([expect.stringContaining('has its label')]);
  expect(world.audit()).toEqual([]);
});

test('the HSM check tries no wrong PIN on a token whose count of failed logins was not reset', async () => {
  const { world } = await withNodeOn('luna', { HAS_FLAGS: 'CKF_USER_PIN_COUNT_LOW' });
  expect((await world.check(true)).verdict).toBe('incomplete');
  expect(world.audit()).not.toContain('C_Login refused');
});
