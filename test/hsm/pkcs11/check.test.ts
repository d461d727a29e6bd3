/** `holdfast token check` tells which HSMs a node can run with, and leaves nothing in them. */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { P11 } from '../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { checkHsm, type HsmReport } from '../../../src/hsm/provisioning/check/index.ts';
import { adviseSessions } from '../../../src/hsm/provisioning/check/speed.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { inspectToken } from '../../../src/hsm/provisioning/inspect.ts';
import { type Id, toHex } from '../../../src/protocol/base/bytes.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { holdfast } from '../../cli/holdfast.ts';
import { CLOUD_PROFILE, makeHsm } from './faults/hsm.ts';
import { Shim } from './faults/shim.ts';
import { makeSoftHsm, PIN, setPin } from './softhsm.ts';

const hsm = makeSoftHsm(['empty', 'twin', 'twin', 'node', 'small', 'cloud']);
const config = hsm.config('empty');
// SoftHSM reads PINs when it is loaded.
const withUserInPin = setPin(hsm.config('cloud'), 'holdfast:password');
afterAll(() => hsm.remove());

/** SoftHSM lacks it, and so do the HSMs that it plays. */
const X963 = 'sealing suite x963';
const trial = ({ trials }: HsmReport, name: string) => trials.find(({ what }) => what === name);
const failed = ({ trials }: HsmReport) =>
  trials.filter(({ works }) => works === false).map(({ what }) => what);

describe('a check of an HSM', () => {
  it('says how many accounts a node can hold on it, and leaves nothing behind', async () => {
    const report = await checkHsm(config);
    expect(failed(report)).toEqual([X963]);
    expect(report.verdict).toMatchObject({ suitable: true, accounts: expect.any(Number) });
    expect(report.verdict.accounts).toBeGreaterThan(100_000);
    expect(report.verdict.words).toContain('countersDir');
    expect(trial(report, 'counters outside')).toMatchObject({
      works: true,
      numbers: { batches: expect.any(Number) },
    });
    for (const step of ['start', 'deposit', 'guess', 'restart', 'copies for a spare'])
      expect(trial(report, step)).toMatchObject({ works: true });
    expect(trial(report, 'evaluations')?.found).toMatch(/set tokenSessions to \d+$/);
    expect(trial(report, 'calls a second')?.numbers?.['calls']).toBeGreaterThan(0);
    expect(inspectToken(config).objects).toEqual([]);
  });

  it('does not fill or slow a token that a node may be using', async () => {
    createNodeKeys({ ...hsm.config('node'), pages: 1 });
    const report = await checkHsm(hsm.config('node'));
    expect(trial(report, 'number of objects')).toBeUndefined();
    expect(trial(report, 'start')).toBeUndefined();
    expect(trial(report, "the node's keys")).toMatchObject({ works: true });
    expect(report.verdict).toEqual({ suitable: true, words: expect.stringContaining('softhsm2') });
    expect(inspectToken(hsm.config('node')).counters).toMatchObject({ found: { sequence: 0n } });
  });

  it('removes what an interrupted check left, and names the step in which the HSM fails', async () => {
    createNodeKeys({ ...config, pages: 1, idPrefix: 'check of ' });
    const shim = new Shim(hsm.folder);
    shim.set({ function: 'C_Finalize', action: 'answer', value: P11.CKR_DEVICE_ERROR });
    const report = await checkHsm({ ...config, module: shim.module });
    expect(report.verdict).toMatchObject({
      suitable: false,
      words: expect.stringContaining('because of: start.'),
    });
    expect(trial(report, 'start')?.found).toBe('C_Finalize answers CKR_DEVICE_ERROR for the module');
    expect(inspectToken(config).objects).toEqual([]);
  });

  it('tells tokens of the same label apart by their serial number', async () => {
    const refusal = await checkHsm(hsm.config('twin')).catch((error) => error);
    expect(refusal).toMatchObject({
      code: 'configuration',
      message: expect.stringContaining('several tokens match'),
    });
    const [, serial = ''] = /serial (\w+)/.exec(refusal.evidence.tokens) ?? [];
    expect(await checkHsm({ ...hsm.config('twin'), serial })).toMatchObject({ label: 'twin', serial });
  });

  it("says that a PIN has expired, as a new Luna partition's first one has", async () => {
    const shim = new Shim(hsm.folder);
    shim.set({ function: 'C_Login', action: 'answer', value: P11.CKR_PIN_EXPIRED });
    await expect(checkHsm({ ...config, module: shim.module })).rejects.toThrow('as expired: change it');
  });

  it('says that a wrong PIN is wrong', async () => {
    await expect(checkHsm({ ...config, pin: new Secret('654321') })).rejects.toMatchObject({
      code: 'pin-refused',
    });
  });
});

it.each([
  ['a fast HSM', 800, 1500, 2],
  ['an HSM on the network', 12, 48, 9],
  ['a slow HSM that does one call at a time', 12, 13, 2],
  ['a very distant HSM', 1, 4, 32],
])('adviseSessions returns the expected number of sessions for %s', (_, withOne, withFour, sessions) => {
  expect(adviseSessions(withOne, withFour)).toBe(sessions);
});

it('the check accepts AWS CloudHSM for a node once its X9.63 constant is configured', async () => {
  const untold = { ...withUserInPin, module: makeHsm(hsm.folder, 'cloudHsm') };
  expect((await checkHsm(untold)).verdict.suitable).toBe(false);
  const cloud = { ...untold, profile: CLOUD_PROFILE };
  const report = await checkHsm(cloud);
  expect(failed(report)).toEqual(['readable derived value', 'sealing suite aes-cbc', 'confined keys']);
  expect(report).toMatchObject({ verdict: { suitable: true }, class: 'host', simulated: true });
  expect(trial(report, 'restart')).toMatchObject({ works: true });
  expect(inspectToken(cloud).objects).toEqual([]);
});

// The CLI, because a module that hangs would stop this process for good.
it.each([
  ['yubiHsm', 'signature, keyed tag, sealed share'],
  ['yubiHsmWithSessionKeys', 'sealed share'],
] as const)('no node can run on a %s, and the check does not make its module hang', async (name, lacking) => {
  const pinFile = join(hsm.folder, 'pin');
  writeFileSync(pinFile, PIN, { mode: 0o600 });
  const token = ['--module', makeHsm(hsm.folder, name), '--label', 'empty', '--pin-file', pinFile];
  const { code, out, err } = await holdfast('token', 'check', ...token, '--json');
  expect([code, err]).toEqual([1, '']);
  expect(JSON.parse(out).verdict).toEqual({
    suitable: false,
    words: `A node cannot run with this HSM, because of: ${lacking}.`,
  });
});

it('a node can keep counters on an HSM whose objects are smaller than one batch of commits', async () => {
  const small = { ...hsm.config('small'), module: makeHsm(hsm.folder, 'nShield') };
  createNodeKeys({ ...small, pages: 4 });
  const slots = Array.from(
    { length: 300 },
    (_, i) => toHex(createHash('sha256').update(`${i}`).digest()) as Id,
  );
  const counting = await openToken(small);
  await Promise.all(slots.map((slot) => counting.counters.commit(slot, { ...NEW_COUNTERS, voted: 1 })));
  await counting.close();
  const again = await openToken(small);
  const found = await Promise.all(slots.map((slot) => again.counters.read(slot)));
  await again.close();
  expect(found.every(({ voted }) => voted === 1)).toBe(true);
});
