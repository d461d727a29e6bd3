/**
 * A first fleet on HSMs whose vendors' tools set the PINs and made some keys, as their sources describe them.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { combineShares } from '../../../src/hsm/pin/shares.ts';
import { readCards } from '../../../src/operator/ceremony/cards/print.ts';
import { rehearsalParameters } from '../../../src/operator/ceremony/run/rehearsal.ts';
import { runCeremony } from '../../../src/operator/ceremony/run/run.ts';
import { CeremonyWorkspace } from '../../../src/operator/ceremony/run/workspace.ts';
import {
  type VerifiedTranscript,
  verifyTranscript,
} from '../../../src/operator/ceremony/transcript/verify.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { CLOUD_PROFILE, type HSMS, makeHsm } from '../../hsm/pkcs11/faults/hsm.ts';
import { makeSoftHsm, PIN, SOFTHSM, setPin } from '../../hsm/pkcs11/softhsm.ts';
import { exampleParameters, ScriptedPrompter } from './prompter.ts';

const hsm = makeSoftHsm(['hsm1', 'node-2', 'node-3']);
const folder = join(hsm.folder, 'ceremony');
const prompter = new ScriptedPrompter();
const CLOUD_PIN = `${'u'.repeat(31)}:${'p'.repeat(32)}`;
const NEXT_PIN = 'user:set-by-the-tool';
const REASON = 'we saw the partition in the console of the HSM';
let verified: VerifiedTranscript;

function adopted(name: keyof typeof HSMS, pin: string, more: object = {}) {
  const pinFile = join(hsm.folder, `${name}.pin`);
  writeFileSync(pinFile, `${pin}\n`);
  return {
    module: makeHsm(hsm.folder, name),
    ...(name === 'cloudHsm' && { profile: CLOUD_PROFILE }),
    adopt: { pinFile },
    environment: { SOFTHSM2_CONF: hsm.conf },
    ...more,
  };
}

beforeAll(async () => {
  setPin(hsm.config('hsm1'), CLOUD_PIN);
  const make = [
    '--keypairgen',
    '--key-type',
    'EC:prime256v1',
    '--usage-sign',
    '--label',
    'holdfast-identity',
  ];
  execFileSync(
    'pkcs11-tool',
    ['--module', SOFTHSM, '--token-label', 'node-2', '--login', '--pin', PIN, ...make],
    { stdio: 'pipe' },
  );
  const tokens = [
    adopted('cloudHsm', CLOUD_PIN, { label: 'hsm1', hardware: { class: 'host', reason: REASON } }),
    adopted('lunaFips', PIN, { hardware: { class: 'device', reason: REASON } }),
    adopted('onlyX963', PIN),
  ];
  const example = rehearsalParameters(exampleParameters('first-fleet'), prompter) as { nodes: object[] };
  prompter.excused = { by: { role: 'observer', name: 'Observer 1' }, text: 'as the maker documents' };
  const parameters = { ...example, nodes: example.nodes.map((node, i) => ({ ...node, token: tokens[i] })) };
  await runCeremony({ kind: 'first-fleet', folder, parameters, prompter });
  verified = verifyTranscript(readFileSync(join(folder, 'transcript.jsonl'), 'utf8'));
}, 600_000);
afterAll(() => hsm.remove());

const excused = (step: string) =>
  verified.exceptions.filter(({ about }) => about === step).map(({ must }) => must);

it('the fleet entry lists the HSM properties that observers confirmed, and the weakest ones for an unknown HSM', () => {
  expect(verified.entry?.fleets[0]?.nodes.map(({ token }) => token)).toMatchObject([
    { class: 'host', simulated: false },
    { class: 'device', simulated: false },
    { class: 'host', simulated: true },
  ]);
  expect(prompter.asked.filter(({ statement }) => statement.includes(REASON))).toHaveLength(4);
  expect(prompter.shown.filter((text) => text.includes('counts as simulated'))).toHaveLength(1);
});

it('custodians get shares of a PIN that cannot be replaced, and the transcript records an exception', async () => {
  const shares = [...prompter.cardsOf.values()]
    .flatMap((text) => readCards(text))
    .filter(({ token, pin }) => token === 'node-1' && pin === 'user');
  expect((await combineShares(shares)).reveal()).toBe(CLOUD_PIN);
  expect(excused('node-1/token')).toEqual([expect.stringContaining('the PIN was replaced')]);
  expect(excused('node-3/token')).toEqual([]);
  expect(existsSync(join(hsm.folder, 'cloudHsm.pin'))).toBe(false);
  expect(readFileSync(join(folder, 'transcript.jsonl'), 'utf8')).not.toContain(CLOUD_PIN);
});

it("an HSM whose PIN cannot be changed gets new cards only with an exception, or for a PIN set by the vendor's tool", async () => {
  const { people, custody, ceremony } = rehearsalParameters(exampleParameters('first-fleet'), prompter) as {
    [name: string]: unknown;
  };
  const { adopt, ...location } = adopted('cloudHsm', NEXT_PIN, { label: 'hsm1' });
  const change = async (name: string, token: object) => {
    const tokens = [{ name: 'node-1', ceremony, token, securityOfficer: 'elsewhere' }];
    const parameters = { ceremony: name, people, custody, former: custody, tokens };
    await runCeremony({ kind: 'change-custody', folder: join(folder, name), parameters, prompter });
    const { exceptions } = verifyTranscript(readFileSync(join(folder, name, 'transcript.jsonl'), 'utf8'));
    expect(exceptions).toMatchObject([{ must: expect.stringContaining('keeps its PINs') }]);
    const cards = [...prompter.cardsOf.values()].flatMap((text) => readCards(text));
    return (
      await combineShares(cards.filter((card) => card.ceremony === name && card.pin === 'user'))
    ).reveal();
  };
  expect(await change('same', location)).toBe(CLOUD_PIN);
  setPin({ ...hsm.config('hsm1'), pin: new Secret(CLOUD_PIN) }, NEXT_PIN);
  expect(await change('next', { ...location, adopt })).toBe(NEXT_PIN);
  expect(existsSync(adopt.pinFile)).toBe(false);
});

it("a key made by the vendor's tool is recorded as pre-existing, with an exception for the attributes that it lacks", () => {
  expect(verified.found).toEqual(['node-2/identity']);
  expect(excused('node-2/token')).toEqual(['there is nothing in it']);
  expect(excused('node-2/identity')).toContainEqual(expect.stringContaining('CKA_MODIFIABLE'));
});

it.each([
  ['SoftHSM', () => SOFTHSM, /software token/],
  ['an HA group', () => makeHsm(hsm.folder, 'lunaHaGroup'), /can be rolled back/],
  ['an nShield', () => makeHsm(hsm.folder, 'nShield'), /can be rolled back/],
])('%s cannot be declared as class device, whatever reason is given', async (_, module, message) => {
  const at = {
    module: module(),
    environment: { SOFTHSM2_CONF: hsm.conf },
    hardware: { class: 'device', reason: REASON },
  } as const;
  const workspace = new CeremonyWorkspace(folder, { 'node-3': at });
  await expect(workspace.token('node-3').readSlot()).rejects.toThrow(message);
  workspace.close();
});
