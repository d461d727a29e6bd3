/**
 * Tests one node's ceremonies with people, in turn: a spare, a planned replacement, a new TLS key, and the
 * retirement.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { kindOf } from '../../../src/operator/ceremony/plans/kinds.ts';
import { rehearsalParameters } from '../../../src/operator/ceremony/run/rehearsal.ts';
import { runCeremony } from '../../../src/operator/ceremony/run/run.ts';
import { parseTranscript } from '../../../src/operator/ceremony/transcript/transcript.ts';
import { verifyTranscript } from '../../../src/operator/ceremony/transcript/verify.ts';
import { DRILL_FORMAT, drillShare } from '../../../src/protocol/codec/drill.ts';
import { encodeText } from '../../../src/protocol/codec/json.ts';
import type { FleetEntry } from '../../../src/protocol/fleet/entry.ts';
import { WRAPPED_BYTES } from '../../../src/protocol/registration/sealed-share.ts';
import { exampleParameters, ScriptedPrompter } from './prompter.ts';

const WAIT_MS = 600_000;
const FILE = 'node-1.succession.json';
const prompter = new ScriptedPrompter();
const first = rehearsalParameters(exampleParameters('first-fleet'), prompter) as {
  ceremony: string;
  people: object;
  custody: object;
};
const { people, custody } = first;
let folder = '';
let entry: FleetEntry;
let succession = '';

const transcriptOf = (name: string): string => readFileSync(join(folder, name, 'transcript.jsonl'), 'utf8');
const stepsOf = (name: string): string[] => parseTranscript(transcriptOf(name)).lines.map(({ step }) => step);
/** The ceremony on the newest cards, by token, if that is not the one that made it. */
const reissued = new Map<string, string>();
/** A token that an earlier ceremony made. */
const token = (name: string, ceremony: string) => ({
  name,
  ceremony: reissued.get(name) ?? ceremony,
  token: { softhsm: `../${ceremony}/${name}` },
});
const newSpare = (name: string) => ({ spare: { name, token: { softhsm: name } }, pages: 1 });

async function hold(kind: string, ceremony: string, own: object) {
  const parameters = { ceremony, people, custody, ...own };
  await runCeremony({ kind, folder: join(folder, ceremony), parameters, prompter });
  return verifyTranscript(transcriptOf(ceremony));
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-spare-'));
  entry = (await hold('first-fleet', 'first', { ...first, ceremony: 'first', pages: 1 })).entry!;
}, WAIT_MS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it(
  'a token certifies one spare, and never a second',
  async () => {
    const own = { entry: entry.line, node: token('node-1', 'first'), ...newSpare('spare-a') };
    const made = await hold('prepare-spare', 'spare', own);
    expect(made.succession?.tokens).toHaveLength(1);
    succession = made.files[FILE]!;
    expect(readFileSync(join(folder, 'spare', FILE), 'utf8')).toBe(succession);

    await expect(hold('prepare-spare', 'again', own)).rejects.toThrow(/a token does that once/);
    expect(stepsOf('again')).not.toContain('custody/handover');
  },
  WAIT_MS,
);

it(
  'a simulated token is not certified as the spare of a real one',
  async () => {
    const line = entry.line.replaceAll('"simulated":true', '"simulated":false');
    const own = { entry: line, node: token('node-2', 'first'), ...newSpare('spare-x') };
    await expect(hold('prepare-spare', 'weak', own)).rejects.toThrow(/the spare is in a real HSM/);
  },
  WAIT_MS,
);

it(
  'a token and its spare get new PINs, and all later ceremonies take the new cards',
  async () => {
    const tokens = [token('node-1', 'first'), token('spare-a', 'spare')];
    await hold('change-custody', 'new-cards', {
      former: custody,
      tokens: tokens.map((one) => ({ ...one, securityOfficer: 'cards' })),
    });
    const old = { entry: entry.line, node: tokens[0], ...newSpare('spare-x') };
    await expect(hold('prepare-spare', 'old-cards', old)).rejects.toMatchObject({ code: 'pin-refused' });
    for (const { name } of tokens) reissued.set(name, 'new-cards');
  },
  WAIT_MS,
);

it(
  'a fleet is not retired while the parameters leave out a spare',
  async () => {
    const parameters = {
      ...exampleParameters('retire-fleet'),
      ...{ ceremony: 'too-early', people, custody, fleet: entry.fleets[0]!.fleet.id },
      entry: entry.line.replace('"state":"active"', '"state":"retiring"'),
      nodes: ['node-2', 'node-1', 'node-3'].map((name) => token(name, 'first')),
    };
    await expect(hold('retire-fleet', 'too-early', parameters)).rejects.toThrow(/node-1.*has a spare/);
    expect(stepsOf('too-early').filter((step) => step.endsWith('-gone'))).toEqual([]);
  },
  WAIT_MS,
);

it(
  'a planned token replacement destroys nothing until the successor has decrypted every share',
  async () => {
    const own = {
      entry: entry.line,
      succession,
      successor: token('spare-a', 'spare'),
      old: token('node-1', 'first'),
      ...newSpare('spare-b'),
    };
    const { id, sealingKey } = entry.fleets[0]!.nodes[0]!;
    const exported = (shares: readonly string[]) => {
      const header = JSON.stringify({ format: DRILL_FORMAT, node: id, site: 'node-1' });
      writeFileSync(
        join(folder, 'replace', 'copies.jsonl'),
        [header, ...shares, `{"shares":${shares.length}}\n`].join('\n'),
      );
    };
    await expect(hold('replace-node', 'replace', own)).rejects.toThrow(/export-copies/);

    // People explain each interruption, and nothing else.
    prompter.requestException = async (problem?: string) =>
      (problem?.includes('interrupted')
        ? { by: { role: 'observer', name: 'Observer 1' }, text: 'once more' }
        : undefined) as undefined;
    const bare = { digest: id, publicShare: sealingKey, wrapped: new Uint8Array(WRAPPED_BYTES), copies: [] };
    exported([encodeText(drillShare, bare)]);
    await expect(hold('replace-node', 'replace', own)).rejects.toThrow(/no share lacks its copy/);
    expect(stepsOf('replace').filter((step) => step.endsWith('-gone'))).toEqual([]);

    exported([]);
    const made = await hold('replace-node', 'replace', own);
    expect(made.succession).toMatchObject({ tokens: [{}, {}], destroyed: [{ incarnation: 0 }] });
    expect(made.files['spare-a/tls.csr']).toContain('CERTIFICATE REQUEST');
    expect(stepsOf('replace')).toContain('node-1/empty');
    succession = made.files[FILE]!;
  },
  WAIT_MS,
);

it(
  'a successor token can renew its TLS key',
  async () => {
    const nodes = [{ ...token('spare-a', 'spare'), succession }];
    const { files } = await hold('tls-renewal', 'renewal', { entry: entry.line, nodes });
    expect(files['spare-a/tls.csr']).not.toBe(
      verifyTranscript(transcriptOf('replace')).files['spare-a/tls.csr'],
    );
  },
  WAIT_MS,
);

it(
  'retiring the fleet destroys the spare too',
  async () => {
    const others = ['node-2', 'node-3'].map((name) => token(name, 'first'));
    const retiring = (node: object) => ({
      ...exampleParameters('retire-fleet'),
      ...{ ceremony: 'end', people, custody, fleet: entry.fleets[0]!.fleet.id },
      entry: entry.line.replace('"state":"active"', '"state":"retiring"'),
      nodes: [{ ...token('spare-a', 'spare'), succession, ...node }, ...others],
    });
    expect(() => kindOf('retire-fleet').plan(retiring({}))).toThrow(/it opens the shares too/);
    await hold('retire-fleet', 'end', retiring({ spare: token('spare-b', 'replace') }));
    expect(stepsOf('end')).toEqual(expect.arrayContaining(['spare-a/empty', 'spare-b/empty']));
  },
  WAIT_MS,
);
