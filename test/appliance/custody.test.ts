/**
 * Tests TPM custody on a real swtpm: the handover of a token's PIN under power cuts, and what the operator may do
 * afterwards.
 */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { tokenIn } from '../../src/appliance/agent/custody-driver.ts';
import { imagePcrsOf } from '../../src/appliance/image/measure.ts';
import { SealedPin } from '../../src/appliance/seal/sealed-pin.ts';
import { NODE_KEYS } from '../../src/hsm/exports/config.ts';
import { toBase64url, utf8 } from '../../src/protocol/base/bytes.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { refused } from '../refusal.ts';
import { SoftwareHost, smallImage } from './software-host.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-custody-'));
const host = new SoftwareHost(join(folder, 'host'), 0);
const [image, operators] = [smallImage(join(folder, 'ours'), 1), smallImage(join(folder, 'theirs'), 1, 'x')];
const slot = { storage: 'hsm', label: 'site' } as const;
const old = { user: 'the PIN on the cards', officer: 'that of the security officer' };
const binding = { entry: 'e', witnessRootKey: 'w', releaseKey: 'r', makers: [], waitSeconds: 1 };

const call = (name: string, argument?: unknown, approval = old.user) =>
  host.agent.call(name, argument, approval);
const handOver = () => call('take', { slot, old, terms: binding });

async function opens(whose: 'user' | 'security officer', pin: string): Promise<boolean> {
  const token = tokenIn(host.moduleOf('hsm'), slot, pin);
  return token
    .changePin(whose, new Secret(pin))
    .then(
      () => true,
      (error) => (error.code === 'pin-refused' ? false : Promise.reject(error)),
    )
    .finally(() => token.close());
}

/** Restores the token as the first ceremony left it, beside an appliance with an empty disk. */
async function reset(): Promise<void> {
  await host.powerOff();
  for (const one of [host.hsm, host.disk]) rmSync(one, { recursive: true, force: true });
  cpSync(join(folder, 'first'), host.hsm, { recursive: true });
  await host.boot(image);
}

beforeAll(async () => {
  await host.manufacture(join(folder, 'vendor'));
  const token = tokenIn(host.moduleOf('hsm'), slot, old.user);
  await token.initialise({ pin: old.officer }, { pin: old.user });
  for (const spec of Object.values(NODE_KEYS)) await token.createKey(spec);
  token.close();
  cpSync(host.hsm, join(folder, 'first'), { recursive: true });
});
afterAll(async () => {
  await host.powerOff();
  rmSync(folder, { recursive: true });
});

test('after a power cut at any step of moving the PIN from custodians to the TPM, one of them opens the token, and the move can be finished', async () => {
  const sides = new Set<string>();
  for (let failAt = 0; ; failAt += 1) {
    await reset();
    let left = failAt;
    // Each write of the disk comes before one of these. seal-invariants.test.ts interrupts between the writes too.
    host.beforeCommand = (name) => {
      if (/^(nvincrement|sync)$/.test(name)) left -= 1;
      if (left < 0) throw new Error('power cut');
    };
    await handOver().catch(() => undefined);
    if (left >= 0) break;
    await host.boot(image);
    const isHeld = host.agent.statement.custody !== undefined;
    sides.add(isHeld ? 'the TPM' : 'the cards');
    expect(await opens('user', old.user), `interrupted at ${failAt}`).toBe(!isHeld);
    await handOver();
    expect(await call('readKey', NODE_KEYS.sealing.label)).toHaveProperty('publicKey');
    expect(await opens('security officer', old.officer)).toBe(false);
  }
  expect(sides).toEqual(new Set(['the cards', 'the TPM']));
}, 900_000);

test('moving the PIN to the TPM with a wrong user or security officer PIN changes nothing', async () => {
  await reset();
  for (const wrong of [{ user: 'wrong PIN' }, { officer: 'wrong PIN' }])
    await expect(call('take', { slot, old: { ...old, ...wrong }, terms: binding })).rejects.toEqual(
      refused('pin-refused'),
    );
  expect(host.agent.statement.custody).toBeUndefined();
  expect(await opens('user', old.user)).toBe(true);
});

test("if the security officer's PIN stays with people when the TPM takes custody, the host's statement lists it in `waysBack`", async () => {
  await reset();
  await call('take', { slot, old: { user: old.user }, terms: binding });
  expect(host.agent.statement.custody).toMatchObject({
    ...{ isOwn: true, isHandedOver: true },
    waysBack: ['officer', 'copies'],
  });
});

test('even with all custodians’ cards, the operator cannot sign as the node, or create new counters, keys or policies', async () => {
  await reset();
  await handOver();
  for (const [name, argument] of [
    ['sign', 'anything'],
    ['constructor', 'anything'],
    ['signRequest', toBase64url(utf8(' '.repeat(64)))],
    ['createPages', 4],
    ['createKey', NODE_KEYS.identity.label],
    ['bind', { ...binding, waitSeconds: 0 }],
    ['certifySpare', { sealing: 'x963', token: { model: 'any', class: 'host', simulated: true } }],
  ] as const)
    await expect(call(name, argument), name).rejects.toEqual(refused('not-allowed'));
  await expect(call('describe', undefined, 'other cards')).rejects.toEqual(refused('not-allowed', 'cards'));
});

test('an older copy of the disk does not open the token', async () => {
  await reset();
  await handOver();
  cpSync(host.disk, join(folder, 'older'), { recursive: true });
  await call('approve', 'new cards');
  await host.powerOff();
  cpSync(join(folder, 'older'), host.disk, { recursive: true });
  await host.boot(image);
  expect(host.agent.statement.custody).toBeUndefined();
});

test('a PIN that another system has sealed for the image is not reported as sealed by the image itself', async () => {
  await reset();
  await host.boot(operators);
  await handOver();
  await host.powerOn(operators);
  const sealed = new SealedPin(host.tpm, host.disk);
  await sealed.keep(await sealed.open(), imagePcrsOf(image.kernel));
  await host.boot(image);
  expect(host.agent.statement.custody).toMatchObject({ isOwn: false });
});
