/** All other ceremonies, on SoftHSM without people. Each result is checked with the program that reads it. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openNote, parseReleaseKey } from '../../../src/node/release/note.ts';
import { cardOf, readCards } from '../../../src/operator/ceremony/cards/print.ts';
import { splitPin } from '../../../src/operator/ceremony/cards/split.ts';
import { kindOf } from '../../../src/operator/ceremony/plans/kinds.ts';
import { rehearsalParameters } from '../../../src/operator/ceremony/run/rehearsal.ts';
import { rehearse, runCeremony } from '../../../src/operator/ceremony/run/run.ts';
import { type Line, parseTranscript } from '../../../src/operator/ceremony/transcript/transcript.ts';
import {
  type VerifiedTranscript,
  verifyTranscript,
} from '../../../src/operator/ceremony/transcript/verify.ts';
import { spkiOf } from '../../../src/platform/x509.ts';
import { fromBase64url, toBase64url } from '../../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { parseEntry } from '../../../src/protocol/fleet/entry.ts';
import { openRoot, openRoots } from '../../../src/protocol/trust/root-chain.ts';
import { exampleParameters, ScriptedPrompter } from './prompter.ts';

const WAIT_MS = 600_000;
let folder = '';
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-ceremonies-'));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const linesIn = (...parts: string[]): Line[] =>
  parseTranscript(readFileSync(join(folder, ...parts, 'transcript.jsonl'), 'utf8')).lines;
const plan = (name: string, parameters: unknown) => kindOf(name).plan(parameters);

describe('release-signing', () => {
  const prompter = new ScriptedPrompter();
  const where = () => join(folder, 'release');
  let made: VerifiedTranscript;

  beforeAll(async () => {
    await runCeremony({
      kind: 'release-signing',
      folder: where(),
      parameters: rehearsalParameters(exampleParameters('release-signing'), prompter),
      prompter,
    });
    made = verifyTranscript(readFileSync(join(where(), 'transcript.jsonl'), 'utf8'));
  }, WAIT_MS);

  it('makes keys, and signs with each of them a note that the launcher accepts', () => {
    const vkeys = made.files['keys.vkey']!.trim().split('\n');
    expect(vkeys).toHaveLength(2);
    expect(openNote(made.files['manifest.note']!, vkeys.map(parseReleaseKey))).toBe(
      `holdfast/release/v1\n1.2.3 linux-x64\n${'ab'.repeat(32)}\n`,
    );
  });

  it(
    'signs a later release with existing keys, which the cards of the first ceremony open',
    async () => {
      const vkeys = made.files['keys.vkey']!.trim().split('\n');
      const first = exampleParameters('release-signing') as {
        ceremony: string;
        custody: object;
        tokens: object[];
        release: object;
      };
      const later = {
        ...first,
        ceremony: 'a later release',
        custody: { ceremony: first.ceremony, ...first.custody },
        keys: 'there',
        tokens: first.tokens.map((token, i) => ({ ...token, vkey: vkeys[i] })),
        release: { ...first.release, version: '1.2.4' },
      };
      const inPlace = (parameters: unknown) =>
        JSON.parse(JSON.stringify(parameters).replaceAll('{"softhsm":"', '{"softhsm":"../release/'));
      const parameters = inPlace(rehearsalParameters(later, prompter));
      const existing = join(folder, 'later-release');
      await runCeremony({ kind: 'release-signing', folder: existing, parameters, prompter });
      const { files } = verifyTranscript(readFileSync(join(existing, 'transcript.jsonl'), 'utf8'));
      expect(openNote(files['manifest.note']!, vkeys.map(parseReleaseKey))).toContain('1.2.4 linux-x64');

      const swapped = {
        ...parameters,
        tokens: parameters.tokens.map((token: object, i: number) => ({ ...token, vkey: vkeys[1 - i] })),
      };
      const refused = runCeremony({
        kind: 'release-signing',
        folder: join(folder, 'other-key'),
        parameters: JSON.parse(JSON.stringify(swapped)),
        prompter,
      });
      await expect(refused).rejects.toMatchObject({
        code: 'alarm',
        message: expect.stringContaining('its public key is'),
      });
    },
    WAIT_MS,
  );
});

describe('root-keys', () => {
  it(
    'produces a root that clients accept, signed by both the operator and the witness',
    async () => {
      const { files } = await rehearse({
        kind: 'root-keys',
        folder: join(folder, 'root'),
        parameters: exampleParameters('root-keys'),
      });
      expect(openRoot(files['root.json']!)).toMatchObject({ version: 1, namespace: 'vault.example' });
      const keys = linesIn('root').filter(({ step }) => /-root-\d\/key$/.test(step));
      expect(keys.map(({ facts }) => fromBase64url(String(facts['publicKey'])).length)).toEqual([
        32, 32, 32, 32,
      ]);
    },
    WAIT_MS,
  );

  it("is refused if one side could sign alone, or one custodian has shares of both sides' tokens", () => {
    const parameters = exampleParameters('root-keys') as { custody: { custodians: object[] } };
    expect(() => plan('root-keys', { ...parameters, threshold: 2 })).toThrow(/above what either side has/);
    const [first, ...others] = parameters.custody.custodians;
    const both = { ...first, tokens: ['operator-root-1', 'operator-root-2', 'witness-root-1'] };
    expect(() =>
      plan('root-keys', { ...parameters, custody: { ...parameters.custody, custodians: [both, ...others] } }),
    ).toThrow(/one side only/);
  });
});

describe('next-root', () => {
  const prompter = new ScriptedPrompter();
  const first = exampleParameters('root-keys') as {
    ceremony: string;
    people: object;
    custody: { threshold: number; custodians: { name: string }[] };
    sides: Record<'operator' | 'witness', { name: string }[]>;
  };
  const tokens = [...first.sides.operator, ...first.sides.witness].map(({ name }) => name);

  /** Makes root keys, and the first root for them. */
  async function make(ceremony: string) {
    const existing = join(folder, ceremony);
    await runCeremony({
      kind: 'root-keys',
      folder: existing,
      parameters: rehearsalParameters({ ...first, ceremony }, prompter),
      prompter,
    });
    const { files } = verifyTranscript(readFileSync(join(existing, 'transcript.jsonl'), 'utf8'));
    const cards = new Map(prompter.cardsOf);
    return { ceremony, text: files['root.json']!, root: openRoot(files['root.json']!), cards };
  }

  /** Signs the next root with the tokens of an earlier ceremony. */
  async function sign({ ceremony, cards }: Awaited<ReturnType<typeof make>>, name: string, params: object) {
    for (const [custodian, card] of cards) prompter.cardsOf.set(custodian, card);
    const { people: participants, custody } = first;
    const parameters = rehearsalParameters(
      { ceremony: name, people: participants, custody: { ceremony, ...custody }, ...params },
      prompter,
    ) as object;
    const places = tokens.map((token) => ({ name: token, token: { softhsm: `../${ceremony}/${token}` } }));
    const existing = join(folder, name);
    await runCeremony({
      kind: 'next-root',
      folder: existing,
      parameters: { ...parameters, tokens: places },
      prompter,
    });
    return verifyTranscript(readFileSync(join(existing, 'transcript.jsonl'), 'utf8')).files;
  }

  it(
    'renews a root, and replaces all root keys at once: the old tokens sign first, and then the new ones',
    async () => {
      const old = await make('old-roots');
      const renewed = await sign(old, 'renewal', {
        before: old.text,
        changes: { expires: '2035-01-01T00:00:00Z' },
      });
      expect(renewed['missing.txt']).toBeUndefined();
      const second = openRoots({ pinned: old.text, chain: [renewed['root.json']!] });
      expect(second).toMatchObject({ version: 2, expires: Date.parse('2035-01-01T00:00:00Z') });

      const fresh = await make('new-roots');
      const keysOf = (side: 'operator' | 'witness') =>
        fresh.root.sides[side].map((id) => toBase64url(fresh.root.keys.get(id)!));
      const sides = { operator: keysOf('operator'), witness: keysOf('witness') };
      const before = renewed['root.json'];
      const half = await sign(old, 'old-tokens-sign', {
        before,
        changes: { expires: '2036-01-01T00:00:00Z', sides },
      });
      expect(half['missing.txt']).toMatch(/too few keys of root version 3/);
      const whole = await sign(fresh, 'new-tokens-sign', { before, signed: half['root.json'] });
      expect(whole['missing.txt']).toBeUndefined();
      const third = openRoots({ pinned: old.text, chain: [renewed['root.json']!, whole['root.json']!] });
      expect([third.version, [...third.keys.keys()].sort()]).toEqual([3, [...fresh.root.keys.keys()].sort()]);
    },
    WAIT_MS,
  );
});

it('a card from another ceremony with the same name is refused with an error that explains this', async () => {
  const prompter = new ScriptedPrompter();
  const { handOver } = new ScriptedPrompter();
  prompter.handOver = async (to, files) => {
    const reply = await handOver.call(prompter, to, files);
    const others = readCards(prompter.cardsOf.get(to.name)!).map(async (share) => {
      const [other] = await splitPin(
        new Secret('x'.repeat(24)),
        share,
        [to.name, 'another'],
        2,
        systemRandom,
      );
      return cardOf(other!).reveal();
    });
    prompter.cardsOf.set(to.name, (await Promise.all(others)).join('\n'));
    return reply;
  };
  const held = runCeremony({
    kind: 'root-keys',
    folder: join(folder, 'twin'),
    parameters: rehearsalParameters(exampleParameters('root-keys'), prompter),
    prompter,
  });
  await expect(held).rejects.toThrow(/from another ceremony of the same name/);
});

describe("a ceremony for a witness's token", () => {
  const example = exampleParameters('release-signing') as { tokens: object[] };
  const { release: _, ...making } = example as { release?: object; tokens: object[] };
  const token = { name: 'witness-1', for: 'witness', token: { softhsm: 'witness-1' } };

  it('makes the token, splits its PINs, and leaves it without keys', async () => {
    const prompter = new ScriptedPrompter();
    const existing = join(folder, 'witness-token');
    await runCeremony({
      kind: 'release-signing',
      folder: existing,
      parameters: rehearsalParameters({ ...making, tokens: [token] }, prompter),
      prompter,
    });
    const { files } = verifyTranscript(readFileSync(join(existing, 'transcript.jsonl'), 'utf8'));
    expect(files).toEqual({});
    expect(linesIn('witness-token').map(({ step }) => step)).toEqual(
      expect.arrayContaining(['witness-1/fresh', 'witness-1/token', 'custody/proof']),
    );
    expect(linesIn('witness-token').filter(({ step }) => step.startsWith('witness-1/key'))).toEqual([]);
  }, 600_000);

  it("refuses a key name for the witness's token, and release signing refuses to use that token", () => {
    expect(() =>
      plan('release-signing', { ...making, tokens: [{ ...token, keyName: 'example.org/w' }] }),
    ).toThrow(/has none/);
    expect(() => plan('release-signing', { ...making, tokens: [{ ...token, for: 'entries' }] })).toThrow(
      /expected keyName/,
    );
    expect(() =>
      plan('release-signing', { ...example, keys: 'there', tokens: [...example.tokens, token] }),
    ).toThrow(/opened by the witness itself|expected the vkey/);
  });
});

describe('tls-renewal', () => {
  it(
    'makes a new TLS key in the token, destroys the previous one, and requests its certificate',
    async () => {
      const { files } = await rehearse({
        kind: 'tls-renewal',
        folder: join(folder, 'tls'),
        parameters: exampleParameters('tls-renewal'),
      });
      const lines = linesIn('tls');
      const node = 'node-1';
      const before = lines.find(({ step }) => step === `${node}/identified`)!.facts['tls'];
      const after = String(lines.find(({ step }) => step === `${node}/tls`)!.facts['publicKey']);
      expect(after).not.toBe(before);
      const file = join(folder, `${node}.csr`);
      writeFileSync(file, files[`${node}/tls.csr`]!);
      const told = execFileSync('openssl', ['req', '-in', file, '-noout', '-verify', '-pubkey', '-text'], {
        encoding: 'utf8',
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      expect(told).toContain('DNS:vault.example');
      const pem = /-----BEGIN PUBLIC KEY-----([\s\S]*?)-----END/.exec(told)?.[1]?.replace(/\s/g, '') ?? '';
      expect(Buffer.from(pem, 'base64')).toEqual(Buffer.from(spkiOf(fromBase64url(after))));
    },
    WAIT_MS,
  );

  it(
    'destroys nothing in a token that the fleet entry does not name',
    async () => {
      const prompter = new ScriptedPrompter();
      const parameters = exampleParameters('tls-renewal') as { entry: string };
      const here = join(folder, 'foreign');
      const prepared = (await kindOf('tls-renewal').attended!.prepare!(
        here,
        parameters,
        prompter,
        async (kind, where, params) => {
          await runCeremony({ kind, folder: where, parameters: params, prompter });
          return verifyTranscript(readFileSync(join(where, 'transcript.jsonl'), 'utf8'));
        },
      )) as { entry: string };
      expect(prepared.entry).not.toBe(parameters.entry);
      const refused = runCeremony({
        kind: 'tls-renewal',
        folder: here,
        parameters: rehearsalParameters({ ...prepared, entry: parameters.entry }, prompter),
        prompter,
      });
      await expect(refused).rejects.toMatchObject({
        code: 'alarm',
        message: expect.stringMatching(/node-1\/identified: .*identity key/),
      });
      expect(linesIn('foreign').map(({ step }) => step)).not.toContain('node-1/tls-gone');
    },
    WAIT_MS,
  );

  it('does not take more nodes offline at once than the fleet can spare', () => {
    const parameters = exampleParameters('tls-renewal') as { nodes: object[] };
    const two = [...parameters.nodes, { name: 'node-2', token: { softhsm: 'node-2' } }];
    expect(() => plan('tls-renewal', { ...parameters, nodes: two })).toThrow(
      /the others of their fleet are a quorum/,
    );
  });
});

describe('retire-fleet', () => {
  const parameters = exampleParameters('retire-fleet') as { entry: string; nodes: object[] };

  it(
    'empties every token, and produces a fleet entry that marks the fleet as retired',
    async () => {
      const { entry } = await rehearse({ kind: 'retire-fleet', folder: join(folder, 'retired'), parameters });
      const lines = linesIn('retired');
      for (const node of ['node-1', 'node-2', 'node-3']) {
        for (const role of ['sealing', 'tags', 'tls', 'identity'])
          expect(lines.find(({ step }) => step === `${node}/${role}-gone`)?.facts).toEqual({
            gone: `holdfast-${role}`,
          });
        expect(lines.find(({ step }) => step === `${node}/empty`)?.facts).toMatchObject({ objects: 0 });
      }
      const [first] = lines;
      const before = parseEntry(String((first!.facts['parameters'] as { entry: string }).entry));
      expect(entry).toMatchObject({
        sequence: before.sequence + 1,
        previous: before.digest,
        fleets: [{ state: 'retired' }],
      });
      expect(entry?.fleets[0]?.fleet).toEqual(before.fleets[0]?.fleet);
    },
    WAIT_MS,
  );

  it('is refused for an active fleet, and if a node is missing', () => {
    const active = parameters.entry.replace('"state":"retiring"', '"state":"active"');
    expect(() => plan('retire-fleet', { ...parameters, entry: active })).toThrow(
      /retiring: clients need time/,
    );
    expect(() => plan('retire-fleet', { ...parameters, nodes: parameters.nodes.slice(1) })).toThrow(
      /every node of the fleet/,
    );
  });
});
