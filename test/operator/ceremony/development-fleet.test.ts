/**
 * The ceremony of a development fleet, rehearsed on SoftHSM. It does what it says, continues after an
 * interruption, and proves its fleet.
 */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readPin } from '../../../src/hsm/pin/pin.ts';
import { readConfig } from '../../../src/node/core/config/config.ts';
import { describePlan, type Facts } from '../../../src/operator/ceremony/plan.ts';
import { developmentFleet } from '../../../src/operator/ceremony/plans/development-fleet.ts';
import { executePlan } from '../../../src/operator/ceremony/run/execute.ts';
import { Transcript } from '../../../src/operator/ceremony/transcript/transcript.ts';
import { verifyTranscript } from '../../../src/operator/ceremony/transcript/verify.ts';
import { readAccountsConfig } from '../../../src/operator/dev/accounts/config.ts';
import { DevelopmentWorkspace } from '../../../src/operator/local/workspace.ts';
import { spkiOf } from '../../../src/platform/x509.ts';
import { fromBase64url, NO_ID, utf8 } from '../../../src/protocol/base/bytes.ts';
import { activeFleet, type FleetEntry, parseEntry } from '../../../src/protocol/fleet/entry.ts';
import { auditTranscripts } from '../../../src/transparency/auditor/evidence.ts';
import { ABOUT_FILE, formatAbout } from '../../../src/transparency/evidence/publication.ts';
import { refused } from '../../refusal.ts';
import { expectGoldenText } from './golden.ts';

const plan = developmentFleet({
  namespace: 'holdfast-test',
  tenant: 'test',
  quorum: 2,
  validFrom: '2026-01-01T00:00:00Z',
  validUntil: '2036-01-01T00:00:00Z',
  pages: 2,
  nodes: [1, 2, 3].map((i) => ({
    name: `node-${i}`,
    region: `region-${i}`,
    operator: 'Development',
    url: `https://127.0.0.1:2000${i}`,
    publicPort: 20_000 + i,
    peerPort: 20_010 + i,
    metricsPort: 20_020 + i,
  })),
  accountsPort: 20_030,
});

const about = {
  published: '2026-01-01T00:00:00Z',
  namespace: 'holdfast-test',
  sequence: 1,
  entry: NO_ID,
  bundle: NO_ID,
  development: true,
  log: 'https://log.example.org',
  certificates: [],
};

let folder = '';
const entryOf = () => parseEntry(read('fleet-entry.json'));
let workspace: DevelopmentWorkspace;
const file = (...parts: string[]) => join(folder, ...parts);
const read = (...parts: string[]) => readFileSync(file(...parts), 'utf8');
const run = () => executePlan(plan, workspace, new Transcript(file('transcript.jsonl'), Date.now));

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-ceremony-'));
  workspace = new DevelopmentWorkspace(folder);
  await run();
});

afterAll(() => {
  workspace.close();
  rmSync(folder, { recursive: true, force: true });
});

it('the ceremony does what its dry run says', () => {
  expectGoldenText(import.meta.url, 'development-fleet.txt', describePlan(plan));
});

it('the ceremony makes keys that never left their tokens', () => {
  const { lines } = new Transcript(file('transcript.jsonl'), Date.now);
  const keys = lines.filter(({ step }) => /^node-\d\/(tags|identity|sealing|tls)$/.test(step));
  expect(keys).toHaveLength(12);
  for (const { facts } of keys) {
    expect(facts['attributes']).toMatchObject({
      LOCAL: true,
      SENSITIVE: true,
      EXTRACTABLE: false,
      NEVER_EXTRACTABLE: true,
    });
  }
});

it('the ceremony shows what each HSM lets the PIN holder do, and SoftHSM behaves as expected', () => {
  const { lines } = new Transcript(file('transcript.jsonl'), Date.now);
  const tried = lines.filter(({ step }) => step.endsWith('/misuse'));
  expect(tried.map(({ role }) => role)).toEqual(['observer', 'observer', 'observer']);
  for (const { facts } of tried) {
    expect(facts['open']).toEqual(['derive a readable value with the sealing key']);
    expect(facts['notTried']).toEqual(
      ['identity', 'tls'].map(
        (key) => `sign with the ${key} key by another mechanism: the token lists no other`,
      ),
    );
    expect(String(facts['refused'])).not.toContain('the token lists no other');
  }
});

it('the ceremony makes a fleet entry that clients accept only if they allow simulated tokens', () => {
  const entry = parseEntry(read('fleet-entry.json'));
  expect(activeFleet(entry, { allowSimulated: true }).nodes.map(({ name }) => name)).toEqual([
    'node-1',
    'node-2',
    'node-3',
  ]);
  expect(() => activeFleet(entry, { allowSimulated: false })).toThrow(refused('untrusted-answer'));
});

it('the ceremony certifies the TLS keys in the tokens', () => {
  const authority = new X509Certificate(read('ca.pem'));
  const { lines } = new Transcript(file('transcript.jsonl'), Date.now);
  for (const node of ['node-1', 'node-2', 'node-3']) {
    const certificate = new X509Certificate(read(node, 'tls.pem'));
    expect(certificate.verify(authority.publicKey)).toBe(true);
    expect(certificate.checkHost('localhost')).toBe('localhost');
    const facts = lines.find(({ step }) => step === `${node}/tls`)?.facts as Facts;
    const spki = certificate.publicKey.export({ type: 'spki', format: 'der' });
    expect(spki).toEqual(Buffer.from(spkiOf(fromBase64url(String(facts['publicKey'])))));
  }
});

it('the ceremony writes configurations that the programs accept', () => {
  for (const [i, node] of ['node-1', 'node-2', 'node-3'].entries()) {
    const config = readConfig(file(node, 'node.json'));
    expect(config).toMatchObject({
      self: node,
      entryFile: file('fleet-entry.json'),
      public: { port: 20_001 + i },
    });
    expect(Object.keys(config.peers)).toHaveLength(2);
    expect(readPin(config.token.pinFile!).reveal()).toBe(read(node, 'pin').trim());
  }
  expect(readAccountsConfig(file('accounts', 'accounts.json'))).toMatchObject({
    port: 20_030,
    dataDir: file('accounts', 'data'),
  });
});

it('the ceremony writes no PIN into the transcript, and nothing that others can read', () => {
  const transcript = read('transcript.jsonl');
  for (const node of ['node-1', 'node-2', 'node-3']) {
    for (const pin of ['pin', 'so-pin']) expect(transcript).not.toContain(read(node, pin).trim());
  }
  for (const path of readdirSync(folder, { recursive: true }) as string[])
    expect(statSync(file(path)).mode & 0o077, path).toBe(0);
});

it('the ceremony changes nothing when it is run again', async () => {
  const before = read('transcript.jsonl');
  await run();
  expect(read('transcript.jsonl')).toBe(before);
});

it('the ceremony resumes after an interruption, and reports steps that were done but not recorded', async () => {
  const interrupted = mkdtempSync(join(tmpdir(), 'holdfast-ceremony-'));
  const here = new DevelopmentWorkspace(interrupted);
  const transcript = join(interrupted, 'transcript.jsonl');
  const doneBefore = plan.steps.filter(({ id }) => id.endsWith('/token') || id === 'accounts/configuration');
  try {
    for (const { execute: action } of doneBefore) await action?.(here, new Map());
    await executePlan(plan, here, new Transcript(transcript, Date.now));
    const { found } = verifyTranscript(readFileSync(transcript, 'utf8'));
    expect(found.toSorted()).toEqual(doneBefore.map(({ id }) => id).toSorted());
  } finally {
    here.close();
    rmSync(interrupted, { recursive: true });
  }
});

describe('verifying a transcript', () => {
  it('returns the fleet entry that the ceremony published', () => {
    const published = { 'fleet-entry.json': read('fleet-entry.json') };
    expect(verifyTranscript(read('transcript.jsonl'), published).entry?.line).toBe(
      read('fleet-entry.json').trimEnd(),
    );
  });

  it('detects any changed byte except in the last line, which is unsigned in a development fleet', () => {
    const bytes = Buffer.from(read('transcript.jsonl'));
    const last = bytes.lastIndexOf('\n', bytes.length - 2);
    for (let at = 3; at < last; at += 97) {
      const changed = Buffer.from(bytes);
      changed[at] = (changed[at] ?? 0) ^ 1;
      expect(() => verifyTranscript(changed.toString('latin1')), `byte ${at}`).toThrow();
    }
  });

  it('refuses an entry with a key that was not read back from a token', () => {
    const entry = JSON.parse(read('fleet-entry.json'));
    entry.fleets[0].nodes[1].sealingKey = entry.fleets[0].nodes[0].identityKey;
    const published = { 'fleet-entry.json': JSON.stringify(entry) };
    expect(() => verifyTranscript(read('transcript.jsonl'), published)).toThrow(
      /fleets\.0\.nodes\.1\.sealingKey/,
    );
  });

  it.each<[what: string, step: string, change: (facts: Facts) => Facts, why: RegExp]>([
    [
      'a key that could have been planted',
      'node-2/sealing',
      (facts) => ({ ...facts, attributes: { ...(facts['attributes'] as Facts), LOCAL: false } }),
      /CKA_LOCAL/,
    ],
    [
      'counters that were used before',
      'node-1/pages',
      (facts) => ({ ...facts, sequence: '7' }),
      /nothing was ever counted/,
    ],
    [
      'an HSM that allows more misuse than expected',
      'node-3/misuse',
      (facts) => ({ ...facts, open: [...(facts['open'] as string[]), 'read the value of the sealing key'] }),
      /known to succeed/,
    ],
    [
      'one key in two nodes',
      'node-3/identity',
      (facts) => ({ ...facts, publicKey: keyOf('node-1/identity') }),
      /must be different/,
    ],
  ])('refuses a valid chain that contains %s', (_what, changed, change, why) => {
    const forged = join(folder, `forged-${changed.replace('/', '-')}.jsonl`);
    const transcript = new Transcript(forged, Date.now);
    for (const { step, role, facts } of new Transcript(file('transcript.jsonl'), Date.now).lines)
      transcript.append({ step, role, facts: step === changed ? change(facts) : facts });
    expect(() => verifyTranscript(readFileSync(forged, 'utf8'))).toThrow(why);
  });

  it('fails if the published fleet entry claims token properties that the ceremony did not read back', () => {
    const files = new Map([
      [
        ABOUT_FILE,
        utf8(
          formatAbout({
            ...about,
            transcripts: [{ fleet: entryOf().fleets[0]!.fleet.id, file: 'files/t.jsonl' }],
          }),
        ),
      ],
      ['files/t.jsonl', new Uint8Array(readFileSync(file('transcript.jsonl')))],
    ]);
    const audit = (entry: FleetEntry) => auditTranscripts(files, { entry }, verifyTranscript);
    expect(audit(entryOf())).toMatchObject([{ result: 'noted' }]);
    const boast = JSON.parse(entryOf().line);
    for (const node of boast.fleets[0].nodes) node.token = { model: 'K7', class: 'device', simulated: false };
    expect(audit(parseEntry(JSON.stringify(boast)))).toMatchObject([
      { result: 'bad', evidence: { node: 'node-1', entry: 'K7, device' } },
    ]);
  });

  it('refuses a transcript that ends early', () => {
    const short = read('transcript.jsonl').split('\n').slice(0, -2).join('\n');
    writeFileSync(file('short.jsonl'), `${short}\n`);
    expect(() => verifyTranscript(read('short.jsonl'))).toThrow(refused('malformed'));
  });
});

function keyOf(step: string): string {
  const { lines } = new Transcript(file('transcript.jsonl'), Date.now);
  return String(lines.find((line) => line.step === step)?.facts['publicKey']);
}
