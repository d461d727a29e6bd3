/** A call that never returns, or a module that crashes, costs only the module's process. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { unlessRefused } from '../../../../src/hsm/pin/refused-pins.ts';
import { findToken } from '../../../../src/hsm/pkcs11/binding/find.ts';
import { Module, P11, requireTries } from '../../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { lookAtToken } from '../../../../src/hsm/pkcs11/thread.ts';
import { openToken, type Token, type TokenConfig } from '../../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../../src/hsm/provisioning/creation.ts';
import { RemoteToken } from '../../../../src/hsm/provisioning/remote-token.ts';
import { checkHsm } from '../../../../src/hsm/provisioning/tools/tools.ts';
import { Secret } from '../../../../src/protocol/base/secret.ts';
import { modulePidOf } from '../../../children.ts';
import { refused } from '../../../refusal.ts';
import { slot, voted } from '../../counters/small.ts';
import { makeSoftHsm, PIN } from '../softhsm.ts';
import { Shim, SILENCE } from './shim.ts';

const CKR_FUNCTION_FAILED = 0x6;
const CKR_PIN_INCORRECT = 0xa0;
const CKR_OF_A_VENDOR = 0x8000_0384;
const hsm = makeSoftHsm(['node']);
const shim = new Shim(hsm.folder);
const config = { ...hsm.config('node'), module: shim.module, workers: 1, deadlineMs: 3_000 };
const soon = { timeout: 60_000, interval: 10 };

beforeAll(() => void createNodeKeys({ ...config, pages: 1 }));
afterEach(() => {
  shim.heal();
  vi.unstubAllEnvs();
});
afterAll(() => hsm.remove());

async function open(more: Partial<TokenConfig> = {}): Promise<{ token: Token; away: Promise<Error> }> {
  const { promise: away, resolve: onAway } = Promise.withResolvers<Error>();
  const token = await openToken({ ...config, ...more, onAway });
  onTestFinished(() => token.close());
  return { token, away };
}

const signalModule = (signal: NodeJS.Signals) =>
  process.kill(modulePidOf() ?? expect.fail('no process'), signal);

it("the module's process shows no PIN, and leaves the signals of a shutdown to its parent", async () => {
  const { token } = await open();
  for (const name of ['cmdline', 'environ'])
    expect(readFileSync(`/proc/${modulePidOf()}/${name}`, 'latin1')).not.toContain(PIN);
  signalModule('SIGTERM');
  signalModule('SIGINT');
  expect(await token.sign(new Uint8Array(1))).toHaveLength(64);
  await token.close();
  expect(modulePidOf()).toBeUndefined();
});

it.each([
  [
    'its HSM is silent',
    () => shim.set({ ...SILENCE, function: 'C_Sign', times: 1 }),
    /did not answer C_Sign/,
  ],
  ["its module's process is frozen", () => signalModule('SIGSTOP'), /frozen/],
])("an idle token's heartbeat detects that %s", async (_, strike, why) => {
  const { token, away } = await open({ heartbeatMs: 100 });
  strike();
  expect((await away).message).toMatch(why);
  await expect.poll(() => token.state, soon).toBe('up');
  expect(token.calls).toBe(0);
});

it('a restarted module process does not take the token back from another process that now owns it', async () => {
  const { token } = await open();
  await open();
  signalModule('SIGKILL');
  await token.died;
  await expect(token.counters.read(slot(0))).rejects.toThrow(/another process took this token/);
});

it('a new module process whose PIN is refused does not try it again', async () => {
  const { token } = await open();
  // A second login would succeed.
  shim.set({ function: 'C_Login', action: 'answer', value: CKR_PIN_INCORRECT, times: 1 });
  signalModule('SIGKILL');
  await token.died;
  await expect(token.counters.read(slot(0))).rejects.toThrow(/refused its PIN/);
});

it('a start does not repeat a login that failed with a vendor-specific code', async () => {
  // A second login would succeed.
  shim.set({ function: 'C_Login', action: 'answer', value: CKR_OF_A_VENDOR, times: 1 });
  await expect(open()).rejects.toMatchObject({ evidence: { call: 'C_Login' } });
});

it('a vendor-specific error code counts as a refused PIN only if the token has counted a wrong PIN', async () => {
  // A login with the right PIN clears the token's count.
  const { token, away } = await open();
  const refusal = { function: 'C_Login', action: 'answer-after', value: 0x8000_0384, times: 1 } as const;
  shim.set(refusal);
  signalModule('SIGKILL');
  await away;
  await expect.poll(() => token.state, soon).toBe('up');
  await token.close();
  shim.set(refusal);
  await expect(open({ pin: new Secret('000000') })).rejects.toMatchObject({
    code: 'pin-refused',
    evidence: { call: 'C_Login' },
  });
});

it('no later start tries a PIN that was refused with a vendor-specific code', async () => {
  await (await open()).token.close();
  const wrong = { label: 'node', pin: new Secret('000000') };
  const start = () =>
    unlessRefused(join(hsm.folder, 'refused-pins'), wrong, async () => (await open(wrong)).token);
  shim.set({ function: 'C_Login', action: 'answer-after', value: CKR_OF_A_VENDOR });
  await expect(start()).rejects.toMatchObject({ code: 'pin-refused' });
  await expect(start()).rejects.toEqual(refused('pin-refused', /refused this PIN before/));
});

it('a login that the token counted as wrong is not repeated after a general error code', async () => {
  await (await open()).token.close();
  // A second login would get CKR_PIN_INCORRECT.
  shim.set({ function: 'C_Login', action: 'answer-after', value: CKR_FUNCTION_FAILED, times: 1 });
  await expect(open({ pin: new Secret('000000') })).rejects.toMatchObject({
    code: 'pin-refused',
    evidence: { returned: '0x6' },
  });
});

it('a vendor-specific error code does not count as a refused PIN just because an earlier PIN was wrong', async () => {
  await expect(open({ pin: new Secret('000000') })).rejects.toMatchObject({ code: 'pin-refused' });
  shim.set({ function: 'C_Login', action: 'answer', value: CKR_OF_A_VENDOR });
  await expect(open()).rejects.toMatchObject({ code: 'token-unavailable' });
});

it.each([
  ['expired', 0xa3],
  ['locked', 0xa4],
  ['not set', 0x102],
])('a PIN that was %s is tried again after the repair', async (_, value) => {
  const start = () =>
    unlessRefused(
      join(hsm.folder, `refused-${value}`),
      { label: 'node', pin: new Secret(PIN) },
      async () => (await open()).token,
    );
  shim.set({ function: 'C_Login', action: 'answer', value, times: 1 });
  await expect(start()).rejects.toMatchObject({ code: 'pin-refused' });
  await expect(start()).resolves.toHaveProperty('counters');
});

it('a crash right after a refused PIN does not hide the refusal', async () => {
  shim.set({ function: 'C_CloseSession', action: 'abort' });
  await expect(open({ pin: new Secret('000000') })).rejects.toMatchObject({ code: 'pin-refused' });
});

describe.each([
  ['is silent', SILENCE, /did not answer C_GetSlotList within 5 s.*HOLDFAST_HSM_TIMEOUT_SECONDS/],
  ['crashes', { action: 'abort' }, /module crashed \(SIGABRT\)/],
] as const)('with a module that %s', (_, fault, why) => {
  it('a start, a ceremony and a check end with an error that says so', async () => {
    if (fault === SILENCE) vi.stubEnv('HOLDFAST_HSM_TIMEOUT_SECONDS', '5');
    shim.set({ ...fault, function: 'C_GetSlotList' });
    const location = { module: shim.module, label: 'node' };
    const ceremony = new RemoteToken(location, { pin: async () => ({ pin: PIN }) });
    const calls = [lookAtToken(location), openToken(config), ceremony.describe(), checkHsm(config)];
    await Promise.all(calls.map((call) => expect(call).rejects.toEqual(refused('token-unavailable', why))));
  });
});

it('a PIN that was never tried, because only one try was left, is not recorded as refused', async () => {
  const file = join(hsm.folder, 'refused-untried');
  const { info } = findToken(new Module(shim.module), { label: 'node' });
  const start = unlessRefused(file, { label: 'node', pin: new Secret(PIN) }, async () => {
    requireTries({ ...info, flags: P11.CKF_USER_PIN_FINAL_TRY });
    return (await open()).token;
  });
  await expect(start).rejects.toEqual(refused('pin-refused', /nothing was tried/));
  expect(existsSync(file)).toBe(false);
});

it("a correct PIN is not recorded as refused if an outage ends its login after somebody else's wrong PIN", async () => {
  const [file, pin] = [join(hsm.folder, 'refused-in-outage'), new Secret(PIN)];
  const module = new Module(shim.module);
  // A login with the right PIN clears the token's count.
  module.openSession(findToken(module, { label: 'node' }), pin).close();
  const found = findToken(module, { label: 'node' });
  expect(() => module.openSession(found, new Secret('000000'))).toThrow(/CKR_PIN_INCORRECT/);
  shim.set({ function: 'C_Login', action: 'answer', value: P11.CKR_DEVICE_REMOVED, times: 1 });
  const start = () =>
    unlessRefused(file, { label: 'node', pin }, async () => {
      module.openSession(found, pin).close();
      return { died: new Promise(() => undefined) };
    });
  await expect(start()).rejects.toThrow();
  await expect(start()).resolves.toHaveProperty('died');
});

// The last test, because it moves the counters to the disk. Their folder stays locked until the process is gone.
it.each([
  ['crashes', { action: 'abort' }, {}],
  ['never answers', SILENCE, { outside: { folder: join(hsm.folder, 'counters'), heal: false } }],
] as const)('a write counts once if the module performs it, and then %s', async (_, fault, where) => {
  const { token, away } = await open(where);
  const [pid, { voted: before }] = [modulePidOf(), await token.counters.read(slot(1))];
  shim.set({ ...fault, function: 'C_GetAttributeValue', times: 1 });
  await expect(token.counters.commit(slot(1), voted(before + 1))).rejects.toThrow();
  await away;
  await expect.poll(() => token.state, soon).toBe('up');
  expect(existsSync(`/proc/${pid}`)).toBe(false);
  expect(await token.counters.read(slot(1))).toEqual(voted(before + 1));
  await token.counters.commit(slot(1), voted(before + 2));
});
