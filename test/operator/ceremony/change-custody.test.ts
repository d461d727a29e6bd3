/** Tokens get new PINs and cards. Wherever that ceremony stops, cards that people hold open every PIN. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { combineShares, type PinId } from '../../../src/hsm/pin/shares.ts';
import { openCards } from '../../../src/operator/ceremony/cards/encryption.ts';
import { readCards } from '../../../src/operator/ceremony/cards/print.ts';
import { openShares } from '../../../src/operator/ceremony/cards/share-files.ts';
import { kindOf } from '../../../src/operator/ceremony/plans/kinds.ts';
import { rehearsalParameters } from '../../../src/operator/ceremony/run/rehearsal.ts';
import { runCeremony } from '../../../src/operator/ceremony/run/run.ts';
import { CeremonyWorkspace } from '../../../src/operator/ceremony/run/workspace.ts';
import { verifyTranscript } from '../../../src/operator/ceremony/transcript/verify.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { CeremonyProcess } from './ceremony-process.ts';
import { exampleParameters, ScriptedPrompter } from './prompter.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-custody-'));
const prompter = new ScriptedPrompter();
const { people } = rehearsalParameters(exampleParameters('release-signing'), prompter) as { people: object };
const custodyOf = (...names: string[]) => ({ threshold: 2, custodians: names.map((name) => ({ name })) });
const locationOf = (name: string) => ({ softhsm: join(folder, 'tokens', name) });
const tokenOf = (name: string, ceremony: string, more = {}) => ({
  ...{ name, ceremony, token: locationOf(name), securityOfficer: 'cards' },
  ...more,
});
const hold = (kind: string, parameters: { ceremony: string; [name: string]: unknown }, hooks = {}) =>
  runCeremony({
    ...{ kind, folder: join(folder, parameters.ceremony), prompter },
    parameters: { people, ...parameters },
    ...hooks,
  });
const verified = (ceremony: string) =>
  verifyTranscript(readFileSync(join(folder, ceremony, 'transcript.jsonl'), 'utf8'));

const pinOn = (cards: readonly string[], token: string, pin: PinId['pin']) =>
  combineShares(cards.flatMap(readCards).filter((card) => card.token === token && card.pin === pin));

/** Whether these cards give the user's PIN of the token, and the security officer's. */
async function opens(cards: readonly string[], token: string): Promise<boolean[]> {
  const workspace = new CeremonyWorkspace(folder, { [token]: locationOf(token) });
  const results: boolean[] = [];
  for (const whose of ['user', 'security officer'] as const) {
    const tried = workspace.token(token).changePin(whose, await pinOn(cards, token, whose));
    results.push((await tried.catch(({ code }) => code)) !== 'pin-refused');
  }
  workspace.close();
  return results;
}
const latestOf = (...names: string[]) => names.map((name) => prompter.cardsOf.get(name)!);

let first: string[];
beforeAll(async () => {
  const tokens = ['code', 'operator'].map((name) => ({
    ...{ name, for: name, keyName: `example.org/${name}` },
    token: locationOf(name),
  }));
  await hold('release-signing', {
    ceremony: 'first',
    custody: custodyOf('Eve', 'Fay', 'Gus'),
    keys: 'make',
    tokens,
  });
  first = latestOf('Eve', 'Fay');
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const second = {
  ceremony: 'second',
  custody: custodyOf('Hal', 'Fay', 'Gus'),
  former: custodyOf('Eve', 'Fay'),
  tokens: [tokenOf('code', 'first')],
};

it.each([
  [{ ceremony: 'first' }, /expected a new name/],
  [{ tokens: [tokenOf('code', 'first', { securityOfficer: undefined })] }, /securityOfficer/],
  [{ tokens: [tokenOf('code', 'first'), tokenOf('code', 'first')] }, /a name of its own/],
])('the change-custody ceremony refuses parameters with %j', (changed, why) => {
  expect(() => kindOf('change-custody').plan({ people, ...second, ...changed })).toThrow(why);
});

it('no PIN changes before the new cards are read back, and a crash between two PINs loses neither', async () => {
  prompter.excused = { by: { role: 'observer', name: 'Observer 1' }, text: 'the light went out' };
  let step = '';
  const crashIn = (at: string, call?: string) => ({
    report: (progress: { step: string }) => {
      step = progress.step;
      if (step === at && call === undefined) throw new Error('crash');
    },
    onAction: (action: string) => {
      if (step === at && action === call) throw new Error('crash');
    },
  });
  await expect(hold('change-custody', second, crashIn('code/pins'))).rejects.toThrow('crash');
  const cards = latestOf('Hal', 'Gus');
  expect(await opens(first, 'code')).toEqual([true, true]);

  await expect(hold('change-custody', second, crashIn('code/pins', 'C_SetPIN'))).rejects.toThrow('crash');
  expect(await opens(first, 'code')).toEqual([true, false]);
  expect(await opens(cards, 'code')).toEqual([false, true]);

  await hold('change-custody', second);
  expect(latestOf('Hal', 'Gus')).toEqual(cards);
  expect(await opens(first, 'code')).toEqual([false, false]);
  expect(await opens(cards, 'code')).toEqual([true, true]);
  expect(verified('second').exceptions).toHaveLength(2);
});

it("the new custodians sign a release with the token's existing key", async () => {
  const [vkey] = verified('first').files['keys.vkey']!.split('\n');
  await hold('release-signing', {
    ceremony: 'signing',
    custody: { ...second.custody, ceremony: 'second' },
    keys: 'there',
    tokens: [{ name: 'code', for: 'code', keyName: 'example.org/code', vkey, token: locationOf('code') }],
    release: exampleParameters('release-signing')['release'],
  });
  expect(verified('signing').files).toHaveProperty(['manifest.note']);
});

it("the CLI issues new cards for the operator's HSM token, and gives the operator's machine the new PIN", async () => {
  const day = await CeremonyProcess.prepare(folder, ['Ada', 'Ben']);
  const identity = await generateX25519Identity();
  const signer = (name: string) => ({ name, key: day.keys.get(name) });
  const parameters = {
    ...second,
    ceremony: 'third',
    people: { operator: signer('Ada'), observers: [signer('Ben')] },
    tokens: [tokenOf('operator', 'first', { machine: await identityToRecipient(identity) })],
  };
  writeFileSync(join(folder, 'parameters.json'), JSON.stringify(parameters));
  const answers = first.map((cards, i) => {
    writeFileSync(join(folder, `old-${i}`), cards);
    return { to: /path of their cards/, say: `old-${i}` };
  });
  const { code, err } = await day.run('change-custody', 'parameters.json', 'third', answers);
  expect(code, err).toBe(0);
  expect([...day.cards.keys()]).toEqual(['Hal', 'Fay', 'Gus']);
  const cards = [...day.cards.values()].map((file) => readFileSync(file, 'utf8'));
  expect(await opens(cards, 'operator')).toEqual([true, true]);
  expect(await opens(first, 'operator')).toEqual([false, false]);
  const pin = await openCards(readFileSync(join(folder, 'third/operator/pin.age')), new Secret(identity));
  expect(pin).toBe((await pinOn(cards, 'operator', 'user')).reveal());
});

it('custodians can switch to one card for each role, and later replace that card', async () => {
  const custody = { ...second.custody, roles: [{ name: 'release', tokens: ['code'] }] };
  const change = (ceremony: string, from: string, former: object) =>
    hold(
      'change-custody',
      { ceremony, custody, former, tokens: [tokenOf('code', from)] },
      { shares: [folder] },
    );
  const sharesOf = (ceremony: string, cards: readonly string[]) =>
    Promise.all(cards.map((card) => openShares(card, [{ ceremony, token: 'code' }], [folder])));
  await change('role', 'second', second.custody);
  const old = latestOf('Hal', 'Fay');
  await change('next-role', 'role', custody);
  expect(await opens(await sharesOf('role', old), 'code')).toEqual([false, false]);
  await expect(sharesOf('next-role', old)).rejects.toThrow(/needs the newest card/);
  expect(await opens(await sharesOf('next-role', latestOf('Hal', 'Fay')), 'code')).toEqual([true, true]);
});

it('no machine gets the PIN of a token that signs releases', async () => {
  const machine = await identityToRecipient(await generateX25519Identity());
  const parameters = { ...second, ceremony: 'fourth', former: second.custody };
  await expect(
    hold(
      'change-custody',
      { ...parameters, tokens: [tokenOf('code', 'next-role', { machine })] },
      { shares: [folder] },
    ),
  ).rejects.toThrow(/by which the operator countersigns/);
});
