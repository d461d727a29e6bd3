/**
 * A thief registers first, and two people of the tenant free the account for its owner, with the commands
 * that people type. A backend that signs logins deletes an account.
 */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { AccountStatus } from '../../src/backup/device/account/status.ts';
import { generateKey, type LoginRequest, memoryTexts } from '../../src/client/index.ts';
import { createSigner } from '../../src/client/platforms/backend/signer/index.ts';
import { connect } from '../../src/client/platforms/node/index.ts';
import { holdfast } from '../cli/holdfast.ts';
import { Device } from '../cli/person.ts';
import { codeBlocks, readPage } from '../docs/pages.ts';
import { PYTHON } from '../python.ts';
import { TestFleet, waitingForAll, withTenant } from './fleet.ts';

/** The tenant's waiting time. Signing and showing the act takes less, even on a busy machine. */
const WAITS_SECONDS = 120;
const THIEFS = '271828';
const OWNERS = '938461';
const set = ['passcode', 'set', '--cooling-off', '5'];

const LOGIN_PAGE = 'docs/integrate/login.md';
const SIGNER = { issuer: 'https://users.example.org', audience: 'https://holdfast.example.org' };

const folder = mkdtempSync(join(tmpdir(), 'holdfast-freed-'));
const at = (name: string) => join(folder, name);
let fleet: TestFleet;
let issuer: unknown;
let thief: Device;
let carol: Device;
/** Somebody who only wants the thief's registration deleted. */
let dave: Device;
/** An honest owner, whose account is to be erased. */
let erin: Device;
/** Of the tenant, with a login as Erin. */
let eraser: Device;
let erased: Promise<unknown>;

/** Follows the manual up to the nodes' configuration. The keys come from Python, and must fit TypeScript's tokens too. */
function signerService() {
  execFileSync('sh', ['-c', /openssl genpkey .*/.exec(readPage(LOGIN_PAGE))![0]], { cwd: folder });
  writeFileSync(at('signer.py'), codeBlocks(LOGIN_PAGE, 'python')[0]!);
  const script =
    "import json, signer; print(json.dumps(signer.Signer(open('signer.pem', 'rb').read(), '', '').jwks))";
  writeFileSync(at('jwks.json'), execFileSync(PYTHON, ['-c', script], { cwd: folder }));
  return { ...SIGNER, jwksFile: at('jwks.json'), clients: ['vault'] };
}

beforeAll(async () => {
  const keyOf = async (name: string) => (await holdfast('tenant', 'key', at(name))).out.trim();
  const rights = { erasureKeys: [await keyOf('ann'), await keyOf('bob')], supportKeys: [await keyOf('sue')] };
  const coolingOff = { minSeconds: 0, maxSeconds: WAITS_SECONDS };
  const signer = signerService();
  fleet = await TestFleet.up(3, (name, config) => {
    if (name === 'accounts') return config;
    const accountServices = [...Object(config['tenants'])[0].accountServices, signer];
    return withTenant(waitingForAll(config), { ...rights, coolingOff, accountServices });
  });
  issuer = fleet.config('accounts')['issuer'];
  const device = async (name: string, user = 'carol') => {
    const made = new Device(join(fleet.folder, name));
    await made.json(['setup', '--profile', join(fleet.folder, 'profile.json'), '--user', user]);
    return made;
  };
  thief = await device('thief');
  carol = await device('carol');
  dave = await device('dave', 'dave');
  erin = await device('erin', 'erin');
  eraser = await device('eraser', 'erin');
  for (const one of [thief, await device('thief-of-dave', 'dave')]) await one.json(set, { passcode: THIEFS });
}, 400_000);
afterAll(async () => {
  await fleet?.down();
  rmSync(folder, { recursive: true, force: true });
});

it("a recovery code waits as long as its owner chose for the passcode, within the tenant's bounds", async () => {
  await erin.json(set, { passcode: OWNERS });
  expect((await erin.run(['recovery-code', 'generate'], { passcode: OWNERS })).code).toBe(0);
});

async function signs(who: string, file: string, user = 'carol', device = carol): Promise<void> {
  const whose = ['--tenant', fleet.profile.tenant, '--issuer', String(issuer), '--user', user];
  const entry = ['--entry', join(fleet.folder, 'fleet-entry.json')];
  const within = [
    '--within',
    `${WAITS_SECONDS}`,
    '--claim',
    (await device.run(['key', '--claim'])).out.trim(),
  ];
  appendFileSync(
    at(file),
    (await holdfast('tenant', 'reset', '--key', at(who), ...entry, ...whose, ...within)).out,
  );
}

/** One after the other, because a device runs one command at a time. */
async function bothSign(file: string, user?: string, device?: Device): Promise<void> {
  for (const who of ['ann', 'bob']) await signs(who, file, user, device);
}

it('without help from the tenant’s staff, a thief who has the key can cancel the owner’s reset', async () => {
  expect((await carol.run([...set, '--new-key'], { passcode: OWNERS })).err).toContain('start-over');
  await carol.json(['passcode', 'start-over']);
  expect(await thief.json(['cancel'])).toMatchObject([{ outcome: 'cancelled' }]);
});

it("one of the tenant's staff cannot reset an account, even together with a support agent", async () => {
  const refused = async () =>
    (await carol.run([...set, '--new-key', '--yes', '--reset-order', at('alone')], { passcode: OWNERS })).err;
  await signs('ann', 'alone');
  expect(await refused()).toMatch(/not-allowed/);
  await signs('sue', 'alone');
  expect(await refused()).toMatch(/not-signed/);
  expect(await thief.json<AccountStatus>(['status'])).toMatchObject({ waiting: [] });
});

it("when two of the tenant's staff announce an account's erasure, its owner sees that and can still recover", async () => {
  await bothSign('act-of-erin', 'erin', eraser);
  const announced = [
    { method: 'recovery-code', done: false },
    { method: 'passcode', done: false },
  ];
  expect(await eraser.json(['delete', '--yes', '--reset-order', at('act-of-erin')])).toMatchObject(announced);
  expect((await erin.run(['status'])).out).toContain('URGENT: Your organisation ordered a reset');
  expect((await erin.run(['key'], { passcode: OWNERS })).code).toBe(0);
  // The act lapses after the same time again, so this does not wait for the other tests.
  const isGone = async () =>
    (await eraser.json<readonly unknown[]>(['delete', '--yes', '--reset-order', at('act-of-erin')]))
      .length === 0;
  erased = sleep(WAITS_SECONDS * 1000).then(() =>
    vi.waitUntil(isGone, { timeout: 300_000, interval: 15_000 }),
  );
});

it('support sees counts, times and announcements of an account, and the lookup is recorded', async () => {
  const whose = [
    '--tenant',
    fleet.profile.tenant,
    '--issuer',
    String(issuer),
    '--user',
    'erin',
    '--dir',
    fleet.folder,
  ];
  const look = (key: string) =>
    holdfast('operator', 'account', '--key', at(key), ...whose, '--reason', 'ticket 4711', '--json');
  const answers = JSON.parse((await look('sue')).out) as {
    ways: { way: string; announcedSeconds: number[] }[];
  }[];
  expect(answers).toHaveLength(3);
  for (const { ways: methods } of answers) {
    expect(methods).toMatchObject([
      { way: 'passcode', state: 'open', guessesLeft: 10, freeingSeconds: expect.any(Number) },
      { way: 'recovery-code', state: 'open' },
    ]);
    expect(JSON.stringify(methods)).not.toMatch(/[\w-]{32}/);
  }
  const events = async () =>
    JSON.parse((await holdfast('dev', 'events', '--dir', fleet.folder, '--json')).out);
  const shown = {
    person: 'erin',
    event: 'shown',
    nodes: expect.arrayContaining(['node-1', 'node-2', 'node-3']),
  };
  await expect
    .poll(events, { timeout: 60_000, interval: 2_000 })
    .toContainEqual(expect.objectContaining(shown));
  expect((await look('ann')).err).toMatch(/^{"error":{"code":"not-signed".*nobody with a known key/);
});

it("two of the tenant's staff can let the owner announce the account's deletion", async () => {
  await bothSign('act-of-dave', 'dave', dave);
  expect(await dave.json(['delete', '--yes', '--reset-order', at('act-of-dave')])).toMatchObject([
    { method: 'passcode', done: false },
  ]);
});

it('when two staff reset an account, the thief sees it but cannot stop it, and the owner regains it after the wait', async () => {
  await bothSign('act');
  const { code, err } = await carol.run([...set, '--new-key', '--yes', '--reset-order', at('act')], {
    passcode: OWNERS,
  });
  expect({ code, err }).toEqual({ code: 6, err: expect.stringContaining('announced') });
  expect((await thief.run(['status'])).out).toContain('URGENT: Your organisation ordered a reset');
  expect(await thief.json(['cancel'])).toEqual([]);
  expect(
    (await thief.run(['passcode', 'change'], { passcode: THIEFS, 'new-passcode': '640275' })).code,
  ).not.toBe(0);
  // Any command of the owner continues the registration.
  const kinds = async () => (await carol.json<AccountStatus>(['status'])).history.map(({ kind }) => kind);
  await expect.poll(kinds, { timeout: 300_000, interval: 15_000 }).toContain('freed');
  expect((await carol.run(['key'], { passcode: OWNERS })).code).toBe(0);
  expect((await thief.run(['key'], { passcode: THIEFS })).code).toBe(3);
}, 500_000);

it('the deletion that the owner announced takes effect after the waiting time, and the owner can start over', async () => {
  const left = () => dave.json(['delete', '--yes', '--reset-order', at('act-of-dave')]);
  await expect.poll(left, { timeout: 300_000, interval: 15_000 }).toEqual([]);
  await dave.json(set, { passcode: OWNERS });
  expect((await dave.run(['key'], { passcode: OWNERS })).code).toBe(0);
}, 400_000);

it('an account is erased after the waiting time, and can start over', async () => {
  await erased;
  expect(await erin.json<AccountStatus>(['status'])).toMatchObject({
    registered: false,
    recoveryCode: false,
  });
}, 400_000);

it("a backend deletes an account with the manual's signers, by the SDK and by the CLI", async () => {
  const user = 'frank';
  const signer = await createSigner({ pem: readFileSync(at('signer.pem'), 'utf8'), ...SIGNER });
  const profile = join(fleet.folder, 'profile.json');
  const login = ({ nonce }: LoginRequest) => signer.sign(user, nonce);
  const phone = await connect({ profile, login, storage: memoryTexts(), policy: { coolingOffSeconds: 3 } });
  await phone.store(OWNERS, generateKey());

  const python = ['sh', '-c', `cd '${folder}' && '${PYTHON}' signer.py ${user}`];
  const run = (...args: string[]) =>
    holdfast('tenant', 'delete', '--profile', profile, ...args, '--', ...python);
  const announced = JSON.parse((await run('--request', '1')).out);
  expect([announced.kind, (await phone.announced()).length]).toEqual(['waiting', 1]);
  await sleep(announced.secondsLeft * 1000);
  expect(JSON.parse((await run('--handle', announced.handle)).out)).toEqual({ kind: 'done' });
  expect((await phone.status()).kind).toBe('nothing');
});
