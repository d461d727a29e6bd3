/**
 * Tests corrections: a ceremony fails although its check passed, and is finished with other settings for its
 * tokens.
 */
import { appendFileSync, existsSync, writeFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { kindOf } from '../../../../src/operator/ceremony/plans/kinds.ts';
import { parseTranscript, Transcript } from '../../../../src/operator/ceremony/transcript/transcript.ts';
import { verifyTranscript } from '../../../../src/operator/ceremony/transcript/verify.ts';
import { load, perform, writeFiles } from '../../../../src/operator/cli/deploy/steps.ts';
import { spareParameters } from '../../../../src/operator/deployment/ceremonies/later-ceremonies.ts';
import { holdfast } from '../../../cli/holdfast.ts';
import { save } from '../example.ts';
import { OnDoubles, TRANSCRIPT } from '../on-doubles.ts';

const UNSTATED = { PIN_MAX: '16', STATES_PIN_LENGTHS: '0' };
const SHORT = { characters: 'abcdefghijklmnopqrstuvwxyz0123456789', length: 16 };
const SHARES = 'ceremonies/1-deployment/node-1.shares.json';

async function refusingItsPin() {
  const world = await OnDoubles.create();
  const module = world.addHsm('hsm', 'luna', UNSTATED);
  world.file.sites[0].token = world.addToken('hsm', 'node-1');
  await expect(world.hold()).rejects.toThrow(
    /node-1\/token: .*C_SetPIN answers CKR_PIN_LEN_RANGE for the new PIN/,
  );
  return { world, module };
}

/** Rewrites and re-signs the transcript, as somebody with all signing keys could. */
async function rewritten(world: OnDoubles, change: (lines: ReturnType<typeof JSON.parse>[]) => void) {
  const { lines } = parseTranscript(world.read(TRANSCRIPT));
  change(lines);
  writeFileSync(world.at('forged'), '');
  const forged = new Transcript(world.at('forged'), Date.now);
  for (const { step, role, who = [], facts } of lines) {
    if (step === 'signature')
      await forged.appendSignature({ role, name: who[0]! }, world.prompter.signerOf(who[0]!));
    else forged.append({ step, role, who, facts });
  }
  return world.read('forged');
}

test('a ceremony correction changes nothing if it is interrupted at any prompt, and needs no new cards once finished', async () => {
  const { world, module } = await refusingItsPin();
  const handOver = vi.spyOn(world.prompter, 'handOver');
  const before = [world.read(TRANSCRIPT), world.read(SHARES)];
  module.pins = SHORT;
  for (const [question, times] of [
    ['confirm', 1],
    ['collectCards', 3],
    ['signer', 2],
  ] as const)
    for (let answered = 0; answered < times; answered += 1) {
      const answer = world.prompter[question].bind(world.prompter);
      const spy = vi.spyOn(world.prompter, question);
      for (let i = 0; i < answered; i += 1) spy.mockImplementationOnce(answer);
      spy.mockRejectedValueOnce(new Error('power cut'));
      await expect(world.hold()).rejects.toThrow('power cut');
      spy.mockRestore();
      expect([world.read(TRANSCRIPT), world.read(SHARES)]).toEqual(before);
    }

  // Simulate an interruption between the signatures and the new share file, and then one in the middle of a line.
  vi.spyOn(world.prompter, 'requestException').mockResolvedValueOnce(undefined);
  await expect(world.hold()).rejects.toThrow('nobody gave a reason');
  writeFileSync(world.at(SHARES), before[1]!);
  appendFileSync(world.at(TRANSCRIPT), '{"sequence":');

  expect((await world.hold()).corrections).toHaveLength(1);
  expect(handOver).not.toHaveBeenCalled();
  expect(world.read('hosts/node-1/etc/node-1.shares.json')).not.toBe(before[1]);
  const { out } = await holdfast('ceremony', 'verify', '--dir', world.at('ceremonies/1-deployment'));
  expect(out).toMatch(
    /Corrected in line \d+:\n {2}node-1: pins was not set, and is now .*"length":16\}, so a PIN has 82 bits/,
  );
});

test("a blank token that accepted only the security officer's PIN keeps that PIN through two ceremony corrections", async () => {
  const world = await OnDoubles.create();
  const module = world.addHsm('hsm', 'luna', { ...UNSTATED, INIT_TOKEN: 'CKR_OK' });
  world.file.signing = { module: 'hsm', slot: 0 };
  for (const length of [20, 16]) {
    await expect(world.hold()).rejects.toThrow('C_InitPIN answers CKR_PIN_LEN_RANGE');
    module.pins = { ...SHORT, length };
  }
  expect((await world.hold()).corrections).toHaveLength(2);
  expect(world.audit()).not.toContain('C_Login refused');
});

test('a ceremony correction can replace a token that has no keys, and the verifier refuses forged corrections', async () => {
  const world = await OnDoubles.create();
  world.addHsm('first', 'luna', { INIT_TOKEN: 'CKR_OK', LACKS: 'EDDSA_KEY_GEN,' });
  world.file.signing = { module: 'first', slot: 0 };
  await expect(world.hold()).rejects.toThrow(/code-1\/key: .*for the release key/);

  world.addHsm('unfit', 'lunaFips');
  world.file.signing = world.addToken('unfit', 'code-1');
  await expect(world.hold()).rejects.toThrow('it has no Ed25519');
  world.addHsm('second', 'nShield', { SET_PIN: 'CKR_FUNCTION_NOT_SUPPORTED' });
  world.file.signing = world.addToken('second', 'code-1');
  const { exceptions, corrections } = await world.hold();
  expect(exceptions.map(({ must }) => must)).toContainEqual(expect.stringContaining('the PIN was replaced'));

  const at = corrections[0]!.line - 1;
  const forgeries: [Parameters<typeof rewritten>[1], string][] = [
    [(lines) => lines[at].who.pop(), 'not every observer'],
    [(lines) => lines.splice(at + 2, 1), 'Bea did not sign'],
    [(lines) => lines[at].facts.replaced.pop(), 'code-1/fresh, which has run'],
    [(lines) => lines[at].facts.replaced.push('node-1'), 'no setting of node-1 changes'],
    [(lines) => Object.assign(lines[at].facts.parameters, { quorum: 3 }), 'only the settings'],
    [
      (lines) =>
        lines.splice(
          lines.findLastIndex(({ step }) => step === 'custody/proof'),
          1,
        ),
      'depends on',
    ],
    [
      (lines) =>
        lines.splice(
          at,
          0,
          ...lines.splice(
            lines.findIndex(({ facts }) => facts.about === 'code-1/fresh'),
            1,
          ),
        ),
      'nobody had a PIN',
    ],
  ];
  expect(verifyTranscript(await rewritten(world, () => undefined)).corrections).toEqual(corrections);
  for (const [change, message] of forgeries) {
    const text = await rewritten(world, change);
    expect(() => verifyTranscript(text)).toThrow(message);
  }
});

test('once a token has keys, a ceremony correction can change only the settings for reaching it', async () => {
  const world = await OnDoubles.create();
  world.addHsm('hsm', 'nShield');
  world.addHsm('other', 'luna');
  world.addToken('other', 'node-1');
  world.file.sites[0].token = world.addToken('hsm', 'node-1');
  world.prompter.refuse = /I have my cards/;
  await expect(world.hold()).rejects.toThrow('room/closing');

  const { file } = world;
  const before = { file: structuredClone(file), transcript: world.read(TRANSCRIPT) };
  const refused: [() => object, object, string][] = [
    [() => file.sites[0], { token: { module: 'softhsm' } }, 'node-1 has keys already'],
    [() => file.sites[0].token, { module: 'other' }, 'node-1 has keys already'],
    [() => file.modules.hsm, { hardware: { class: 'device', reason: 'we think so' } }, 'has keys already'],
    [() => file.modules.hsm.environment, { LD_PRELOAD: '/spy.so' }, 'could load other code'],
    [
      () => file.modules.hsm,
      { tokenFiles: { variable: 'LD_AUDIT', folder: 'spy' } },
      'could load other code',
    ],
    [() => file.modules.hsm.environment, { NFAST_NFKM_TOKENSFILE: '/preloaded' }, 'takes any PIN'],
    [() => file.modules.hsm, { pins: { characters: 'aaaaaaaaaa', length: 16 } }, 'easy to guess'],
    [() => file, { pages: 2 }, 'node-1/pages, which has run'],
    [() => file.sites[0], { region: 'south' }, 'another command or file'],
    [() => file.sites[1], { spare: { module: 'softhsm' } }, 'another command or file'],
    [() => file.people, { threshold: 3 }, 'another command or file'],
  ];
  for (const [part, change, message] of refused) {
    Object.assign(part(), change);
    await expect(world.hold()).rejects.toThrow(message);
    Object.assign(file, structuredClone(before.file));
  }
  expect(world.read(TRANSCRIPT)).toBe(before.transcript);

  const shares = world.read(SHARES);
  Object.assign(file.modules.hsm, { timeoutSeconds: 90, pins: SHORT });
  expect((await world.hold()).corrections[0]?.changes).toHaveLength(2);
  expect(world.read(SHARES)).toBe(shares);

  const newPins = { splittings: {}, shareFiles: { 'node-1': '' }, keptPins: [] };
  for (const [facts, message] of [
    [{ inspected: {} }, 'must be prepared again'],
    [{ newPins }, 'has its PINs already'],
  ] as const) {
    const text = await rewritten(world, (lines) =>
      Object.assign(lines.find(({ step }) => step === 'correction').facts, facts),
    );
    expect(() => verifyTranscript(text)).toThrow(message);
  }
});

test('the operator alone can neither correct a ceremony, nor get its new PINs', async () => {
  const { world, module } = await refusingItsPin();
  module.pins = SHORT;
  world.prompter.refuse = /these corrections are needed/;
  await expect(world.hold()).rejects.toThrow('Bea (observer) did not confirm');

  const shares = JSON.parse(world.read(SHARES));
  shares.shares[2].recipient = shares.shares[0].recipient;
  writeFileSync(world.at(SHARES), JSON.stringify(shares));
  await expect(world.hold()).rejects.toThrow('this is no card for the role');

  const transcript = new Transcript(world.at(TRANSCRIPT), Date.now);
  const changed = JSON.parse(JSON.stringify(transcript.lines[0]!.facts['parameters']));
  changed.nodes[0].token.pins = SHORT;
  const { parameters } = kindOf('deployment').plan(changed);
  const facts = { digest: '', parameters, replaced: ['node-1'], inspected: {} };
  transcript.append({ step: 'correction', role: 'observer', who: ['Bea'], facts });
  await transcript.appendSignature({ role: 'operator', name: 'Ada' }, world.prompter.signerOf('Ada'));
  await expect(world.hold()).rejects.toThrow('Bea did not sign the correction');
  expect(existsSync(world.at('hsm/node-1.pin'))).toBe(true);
});

test("a ceremony correction sends the security officer's PIN only to the HSM that was inspected", async () => {
  const world = await OnDoubles.create();
  const rules = { ...UNSTATED, INIT_TOKEN: 'CKR_OK' };
  world.addHsm('hsm', 'luna', rules);
  world.file.signing = { module: 'hsm', slot: 0 };
  await expect(world.hold()).rejects.toThrow('C_InitPIN');
  const before = world.audit();
  world.addHsm('hsm', 'luna', { ...rules, MODEL: '"Luna K7"' });
  await expect(world.hold()).rejects.toThrow('another token than the one that was looked at');
  expect(world.audit()).toEqual(before);
});

test('a later ceremony can correct only its new token, which gets the default counter pages if the fleet began with pages', async () => {
  const world = await OnDoubles.create();
  world.addHsm('hsm', 'luna');
  world.file.sites[0].token = world.addToken('hsm', 'node-1');
  await world.hold();
  const module = world.addHsm('next', 'luna', UNSTATED);
  world.file.sites[0].spare = world.addToken('next', 'node-1-spare-1');
  world.file.pages = undefined;
  const makeSpare = async (ofNode = {}) => {
    const loaded = await load({ file: save(world.folder, world.file) });
    const parameters = Object(spareParameters(loaded, 'node-1'));
    Object.assign(parameters.node.token, ofNode);
    await perform(loaded, 'prepare-spare', parameters, { prompter: world.prompter });
    return writeFiles(loaded);
  };
  await expect(makeSpare()).rejects.toThrow('CKR_PIN_LEN_RANGE');
  module.pins = SHORT;
  await expect(makeSpare({ module: module.path })).rejects.toThrow('another command or file');
  const { ceremonies } = await makeSpare();
  expect(ceremonies.locationOf('node-1-spare-1')).toMatchObject({ pins: SHORT });
  expect(ceremonies.all[1]?.parameters['pages']).toBe(16);
});
