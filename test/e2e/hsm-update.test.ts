/**
 * Keys identify a token, and its model only describes it. A network Luna states the version of its software as its
 * model. The tests build on each other.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { holdfast } from '../cli/holdfast.ts';
import { makeHsm, type Rules } from '../hsm/pkcs11/faults/hsm.ts';
import { QUICK, TestFleet } from './fleet.ts';

const PIN = normalisePasscode('493817');
const key = systemRandom(32);
const folder = mkdtempSync(join(tmpdir(), 'holdfast-hsm-update-'));
let fleet: TestFleet;

const tryDev = (...args: string[]) => holdfast('dev', ...args, '--dir', join(folder, 'fleet'));

async function dev(...args: string[]): Promise<void> {
  const { code, err } = await tryDev(...args);
  expect(code, err).toBe(0);
}

/** Running nodes keep the module that they have loaded. @returns its path */
function installModule(manufacturer: string, model: string, more: Rules = {}): string {
  rmSync(join(folder, 'luna.so'), { force: true });
  return makeHsm(folder, 'luna', { MANUFACTURER: `"${manufacturer}"`, MODEL: `"${model}"`, ...more });
}

beforeAll(async () => {
  await dev('up', '--nodes', '3', '--module', installModule('SafeNet', 'LunaSA 7.7.0'));
  await dev('spare', 'node-2');
  fleet = TestFleet.at(join(folder, 'fleet'));
  await (await fleet.device('ada')).deposit(PASSCODE, new Secret(key), PIN, QUICK);
});
afterAll(async () => {
  await tryDev('down');
  rmSync(folder, { recursive: true, force: true });
});

test('after an HSM update changes the model name, a node restarts, a spare takes over, and the key is recovered', async () => {
  expect(fleet.entry.fleets[0]!.nodes[0]!.token.model).toBe('LunaSA 7.7.0');
  await fleet.stop(1);
  installModule('SafeNet', 'LunaSA 7.8.4');
  await dev('start', 'node-1');
  await dev('replace', 'node-2');
  await fleet.stop(3);
  expect(await (await fleet.device('ada')).recover(PASSCODE, PIN)).toMatchObject({ opened: { secret: key } });
});

test('a replacement HSM token does not start if an HSM update keeps it from decrypting share copies', async () => {
  await fleet.stop(2);
  installModule('SafeNet', 'LunaSA 7.8.5', { UNWRAP_SECRET: 'CKR_TEMPLATE_INCONSISTENT' });
  await expect(fleet.start(2)).rejects.toThrow(/does not open shares through copies.*C_UnwrapKey answers/);
});

test('a node does not start on a software HSM if the fleet entry says that its token is hardware', async () => {
  // A development fleet calls all its tokens simulated.
  const entry = join(fleet.folder, 'fleet-entry.json');
  writeFileSync(entry, readFileSync(entry, 'utf8').replaceAll('"simulated":true', '"simulated":false'));
  installModule('SoftHSM project', 'LunaSA 7.7.0');
  await expect(fleet.start(3)).rejects.toThrow('whether the token of this node is simulated');
});

test('a node with a token of class `device` does not start on a Luna HA group, but starts under another model name', async () => {
  const entry = join(fleet.folder, 'fleet-entry.json');
  writeFileSync(entry, readFileSync(entry, 'utf8').replaceAll('"class":"host"', '"class":"device"'));
  installModule('SafeNet', 'LunaVirtual');
  await expect(fleet.start(3)).rejects.toThrow('another class');
  installModule('Renamed', 'Network HSM 8');
  await fleet.start(3);
});
