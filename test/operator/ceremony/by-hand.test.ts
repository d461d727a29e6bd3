/**
 * Every ceremony as people hold it: with the commands of its script, parameters from the printed template,
 * SoftHSM, and the transcript of the ceremony before. Each result is checked with the program that uses it.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { copyFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openNote, parseReleaseKey } from '../../../src/node/release/note.ts';
import { parseTranscript } from '../../../src/operator/ceremony/transcript/transcript.ts';
import { parseEntry } from '../../../src/protocol/fleet/entry.ts';
import { parseVkey } from '../../../src/protocol/tlog/vkey.ts';
import { newestOf, readRoots } from '../../../src/transparency/witness/root-files.ts';
import { holdfast, MAIN } from '../../cli/holdfast.ts';
import { makeSoftHsm, PIN, SOFTHSM } from '../../hsm/pkcs11/softhsm.ts';
import { type Answer, CeremonyProcess } from './ceremony-process.ts';
import { exampleParameters } from './prompter.ts';

const WAIT_MS = 600_000;
const FIRST = 'the first fleet';
const SIGNING = 'signing keys';
type Json = Record<string, unknown>;

const folder = mkdtempSync(join(tmpdir(), 'holdfast-by-hand-'));
let ceremony: CeremonyProcess;
beforeAll(async () => {
  ceremony = await CeremonyProcess.prepare(folder, ['Ada', 'Bea', 'Cyd']);
}, WAIT_MS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const signer = (name: string) => ({ name, key: ceremony.keys.get(name) });
const custodians = ['Eve', 'Fay', 'Gil'].map((name) => ({ name }));
const prompter = (ceremony: string, prerequisite?: string) => ({
  ceremony,
  people: { operator: signer('Ada'), observers: [signer('Bea'), signer('Cyd')] },
  custody: { ...(prerequisite !== undefined && { ceremony: prerequisite }), threshold: 2, custodians },
});

/** Fills in the template as it is printed. */
async function filled(plan: string, fill: (template: Json) => Json): Promise<string> {
  const { code, out, err } = await holdfast('ceremony', 'plan', plan, '--nodes', '3', '--softhsm');
  expect(code, err).toBe(0);
  const file = `${plan}.json`;
  writeFileSync(join(folder, file), JSON.stringify(fill(JSON.parse(out) as Json)));
  return file;
}

/** Performs the ceremony and verifies it with everybody's keys, as its last page says. */
async function held(
  plan: string,
  parameters: string,
  dir = plan,
  answers: readonly Answer[] = [],
): Promise<string> {
  const { code, err } = await ceremony.run(plan, parameters, dir, answers);
  expect(code, err.slice(-2000)).toBe(0);
  const recorded = [...ceremony.keys].flatMap(([name, key]) => ['--signer', `${name}=${key}`]);
  const verified = await holdfast('ceremony', 'verify', '--dir', join(folder, dir), ...recorded);
  expect(verified.code, verified.err).toBe(0);
  expect(verified.out.match(/as you know it/g)).toHaveLength(3);
  const [written] =
    /(?:\n +\d+ (?: [a-z]+){6}){4}(?=\n\nNext:)/.exec(err) ?? expect.fail('no words to write down');
  expect(verified.out).toContain(written);
  return err;
}

/** Rehearses with the parameters of the day, which name real tokens. Nothing that exists changes. */
async function rehearses(plan: string, parameters: string): Promise<void> {
  const digests = () =>
    readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter((one) => one.isFile())
      .map(
        ({ parentPath, name }) =>
          `${createHash('sha256')
            .update(readFileSync(join(parentPath, name)))
            .digest('hex')} ${parentPath}/${name}`,
      )
      .sort();
  const before = digests();
  const { code, err } = await holdfast(
    'ceremony',
    'rehearse',
    plan,
    '--parameters',
    join(folder, parameters),
  );
  expect(code, err).toBe(0);
  expect(err).toMatch(/Rehearsed and verified: 3 people would have signed/);
  expect(digests()).toEqual(before);
}

const steps = (dir: string): string[] =>
  parseTranscript(ceremony.read(dir, 'transcript.jsonl')).lines.map(({ step }) => step);

it(
  'the first-fleet ceremony follows its script, shows each HSM before people compare it, and writes the entry and certificate requests',
  async () => {
    const parameters = await filled('first-fleet', (template) => ({
      ...template,
      ...prompter(FIRST),
      namespace: 'vault.example',
      pages: 1,
      measurements: [{ digest: 'ab'.repeat(32), rebuild: 'npm run release' }],
      nodes: (template['nodes'] as Json[]).map((node, i) => ({
        ...node,
        region: `r${i}`,
        operator: 'o',
        url: `https://n${i}.example`,
      })),
    }));
    const { out: script } = await holdfast(
      'ceremony',
      'script',
      'first-fleet',
      '--parameters',
      join(folder, parameters),
    );
    const shown = await held('first-fleet', parameters);
    const asked = [...script.replace(/(?<=\S)\n> /g, ' ').matchAll(/^> (.*)$/gm)].map(
      ([, statement]) => statement!,
    );
    expect(asked.length).toBeGreaterThan(8);
    const questions = [...shown.matchAll(/\): (?!my cards are in)(.*)\n {2}yes, no/g)].map(
      ([, statement]) => statement,
    );
    expect([...new Set(questions)]).toEqual(asked);
    expect(shown.match(/Compare: SoftHSM project/g)).toHaveLength(3);
    const [fleet] = parseEntry(ceremony.read('first-fleet', 'fleet-entry.json')).fleets;
    expect(fleet?.nodes.map(({ name }) => name)).toEqual(['node-1', 'node-2', 'node-3']);
    expect(fleet?.measurements).toEqual([{ digest: 'ab'.repeat(32), rebuild: 'npm run release' }]);
  },
  WAIT_MS,
);

it("verify names a file that is missing from the ceremony's folder", { timeout: WAIT_MS }, async () => {
  rmSync(join(folder, 'first-fleet/node-3/tls.csr'));
  const { out } = await holdfast('ceremony', 'verify', '--dir', join(folder, 'first-fleet'));
  expect(out).toContain('node-3/tls.csr, WHICH IS MISSING');
});

const nodesThere = (template: Json): Json[] =>
  (template['nodes'] as Json[]).map(({ name }) => ({ name, token: { softhsm: `../first-fleet/${name}` } }));

it(
  "TLS renewal makes a new key in one node's token, using the first ceremony's cards, including a smart card",
  async () => {
    const parameters = await filled('tls-renewal', (template) => ({
      ...prompter('TLS keys', FIRST),
      entry: { file: 'first-fleet/fleet-entry.json' },
      nodes: nodesThere(template),
    }));
    await rehearses('tls-renewal', parameters);
    const printed = ceremony.cards.get('Eve') ?? '';
    const hsm = makeSoftHsm(['Eve']);
    const smartCard = join(folder, 'eve.json');
    writeFileSync(smartCard, JSON.stringify({ module: SOFTHSM, label: 'Eve' }));
    const keep = '"$0" "$1" custodian keep "$2" --card-fd 3 3<"$3" <<<"$4"';
    execFileSync('bash', ['-c', keep, process.execPath, MAIN, smartCard, printed, PIN], { stdio: 'pipe' });
    ceremony.cards.set('Eve', smartCard);
    const pins = ['000000', PIN].map((say) => ({ to: /PIN of your smart card/, say }));
    expect(await held('tls-renewal', parameters, 'tls-renewal', pins)).toContain('the token refused its PIN');
    ceremony.cards.set('Eve', printed);
    hsm.remove();
    const keyIn = (dir: string): string =>
      execFileSync('openssl', ['req', '-noout', '-pubkey', '-in', join(folder, dir, 'node-1/tls.csr')], {
        encoding: 'utf8',
      });
    expect(keyIn('tls-renewal')).not.toBe(keyIn('first-fleet'));
  },
  WAIT_MS,
);

it(
  'release signing makes three kinds of key, reuses existing ones, stops at a refusal, and roots list all keys',
  async () => {
    const first = new Map(ceremony.cards);
    execFileSync('age-keygen', ['-o', join(folder, 'machine.key')], { stdio: 'pipe' });
    const machine = execFileSync('age-keygen', ['-y', join(folder, 'machine.key')], {
      encoding: 'utf8',
    }).trim();
    const kinds = { code: 'holdfast-code', entries: 'release', operator: 'operator' };
    const tokens = Object.entries(kinds).map(([purpose, name]) => ({
      name: `${purpose}-1`,
      keyName: `vault.example/${name}`,
      for: purpose,
      token: { softhsm: `${purpose}-1` },
      ...(purpose === 'operator' && { machine }),
    }));
    const making = await filled('release-signing', ({ keys }) => ({ ...prompter(SIGNING), keys, tokens }));
    await held('release-signing', making);
    const vkeys = ceremony.read('release-signing', 'keys.vkey').trim().split('\n');
    expect(vkeys.map((text) => parseVkey(text).name)).toEqual(tokens.map(({ keyName }) => keyName));

    const pin = execFileSync('age', ['-d', '-i', 'machine.key', 'release-signing/operator-1/pin.age'], {
      cwd: folder,
      encoding: 'utf8',
    });
    const opens = [
      '--module',
      '/usr/lib/softhsm/libsofthsm2.so',
      '--token-label',
      'operator-1',
      '--login',
      '--pin',
      pin,
      '-O',
    ];
    const env = { ...process.env, SOFTHSM2_CONF: join(folder, 'release-signing/operator-1/softhsm2.conf') };
    expect(execFileSync('pkcs11-tool', opens, { env, encoding: 'utf8', stdio: 'pipe' })).toMatch(
      /holdfast-operator/,
    );

    const measurement = 'cd'.repeat(32);
    const signing = await filled('release-signing', () => ({
      ...prompter('release 1.2.3', SIGNING),
      keys: 'there',
      tokens: [{ ...tokens[0], vkey: vkeys[0], token: { softhsm: '../release-signing/code-1' } }],
      release: { version: '1.2.3', platform: 'linux-x64', measurement },
    }));
    await rehearses('release-signing', signing);
    const refused = await ceremony.run('release-signing', signing, 'release', [
      { to: /I built 1\.2\.3/, say: 'no' },
    ]);
    expect(refused).toMatchObject({
      code: 1,
      err: expect.stringMatching(/error: not-confirmed: release\/heard: Bea \(observer\)/),
    });
    await held('release-signing', signing, 'release', [
      { to: /stop or exception/, say: 'exception' },
      { to: /Who answers for it/, say: 'Bea' },
      { to: /What happened/, say: 'the paper was at home' },
    ]);
    expect(openNote(ceremony.read('release', 'manifest.note'), [parseReleaseKey(vkeys[0]!)])).toContain(
      measurement,
    );
    expect(steps('release').filter((step) => step === 'exception')).toHaveLength(1);

    const [, entries, operator] = vkeys;
    const { log, witness } = exampleParameters('root-keys');
    const rooted = await filled('root-keys', (template) => ({
      ...template,
      ...prompter('roots'),
      custody: {
        threshold: 2,
        custodians: [...(template['custody'] as { custodians: Json[] }).custodians].map((one, i) => ({
          ...one,
          name: `Custodian ${i}`,
        })),
      },
      namespace: 'vault.example',
      release: { threshold: 1, keys: [entries] },
      log,
      witness,
      operator,
      thirdParties: [],
    }));
    ceremony.cards.clear();
    await held('root-keys', rooted);
    // As the last page says, the operator's chain of roots begins with this root.
    copyFileSync(join(folder, 'root-keys/root.json'), join(folder, '1.root.json'));
    expect(newestOf(readRoots(folder, 'rootsDir'))).toMatchObject({ version: 1, namespace: 'vault.example' });
    ceremony.cards.clear();
    for (const [name, file] of first) ceremony.cards.set(name, file);
  },
  WAIT_MS,
);

it(
  'retiring a fleet destroys nothing while the fleet is active, and afterwards leaves no key',
  async () => {
    const line = ceremony.read('first-fleet', 'fleet-entry.json').trim();
    const parameters = (entry: string) =>
      filled('retire-fleet', (template) => ({
        ...template,
        ...prompter('the end', FIRST),
        entry,
        fleet: parseEntry(line).fleets[0]?.fleet.id,
        nodes: nodesThere(template),
      }));
    expect(await ceremony.run('retire-fleet', await parameters(line), 'too-early')).toMatchObject({
      code: 1,
      err: expect.stringMatching(/expected an entry in which this fleet is retiring/),
    });
    await rehearses('retire-fleet', await parameters(line.replace('"state":"active"', '"state":"retiring"')));
    await held('retire-fleet', await parameters(line.replace('"state":"active"', '"state":"retiring"')));
    expect(parseEntry(ceremony.read('retire-fleet', 'fleet-entry.json')).fleets[0]?.state).toBe('retired');
    expect(steps('retire-fleet')).toEqual(
      expect.arrayContaining(['node-1/empty', 'node-2/empty', 'node-3/empty']),
    );
  },
  WAIT_MS,
);
