/** The line of a fleet entry matches its golden file, and any change to it is refused. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type Id, NO_ID, toBase64url, toHex } from '../../../src/protocol/base/bytes.ts';
import { activeFleet, fleetById, makeEntry, parseEntry } from '../../../src/protocol/fleet/entry.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { refusalOf } from '../../refusal.ts';
import { entryFleet, publicKey } from './entries.ts';

const goldenFile = join(import.meta.dirname, 'golden/entry.golden.json');

const first = {
  namespace: 'example.org/vault',
  sequence: 1,
  previous: NO_ID,
  validFrom: '2026-01-01T00:00:00Z',
  validUntil: '2027-01-01T00:00:00Z',
};

/** No point of P-256 has this x coordinate. */
const offCurve = toBase64url(Uint8Array.from([2, ...new Uint8Array(32).fill(7)]));

test("a fleet entry's JSON line, digest and ids match the golden file", () => {
  const entry = makeEntry({ ...first, fleets: [entryFleet(first.namespace, 3)] });
  const golden = readFileSync(goldenFile, 'utf8');
  expect(`${entry.line}\n`).toBe(golden);
  const read = parseEntry(golden);
  expect(read).toEqual(entry);
  expect(read.digest).toBe('cefe22465863abe1b5d2bbfe1dbacb0dfe1c54b98cd91e07fc141ca5b1209b39');
  expect(toHex(read.fleets[0]!.nodes[0]!.identityKey)).toBe(toHex(publicKey(1)));
  expect(read.validUntil).toBe(Date.UTC(2027, 0, 1));
});

test('a fleet entry stores the attestation of a sealing key with its node, as in the golden file', () => {
  const golden = readFileSync(join(import.meta.dirname, 'golden/attested.golden.json'), 'utf8');
  const attestation = {
    format: 'example-attestation-v1',
    digest: 'ab'.repeat(32) as Id,
    url: 'https://example.org/node-1.attestation',
  };
  const fleet = entryFleet(first.namespace, 3);
  const entry = makeEntry({
    ...first,
    fleets: [{ ...fleet, nodes: fleet.nodes.map((node, i) => (i === 0 ? { ...node, attestation } : node)) }],
  });
  expect(`${entry.line}\n`).toBe(golden);
  expect(parseEntry(golden).fleets[0]!.nodes.map((node) => node.attestation)).toEqual([
    attestation,
    undefined,
    undefined,
  ]);
});

describe('an entry is refused', () => {
  const good = () => JSON.parse(readFileSync(goldenFile, 'utf8'));

  test('only after a change: the unchanged golden file is accepted', () => {
    expect(refusalOf(() => parseEntry(JSON.stringify(good())))).toBe('accepted');
  });

  const absent = (node: string) => ({ node, signed: 'cd'.repeat(32) });
  const lies: readonly (readonly [string, string, (value: ReturnType<typeof good>) => void])[] = [
    ['for another type', 'type: Invalid input', (v) => (v.type = 'holdfast/fleet-bundle/v2')],
    [
      'that lies about a node id',
      'id of a node does not match',
      (v) => (v.fleets[0].nodes[1].id = 'ab'.repeat(32)),
    ],
    [
      'that lies about the fleet id',
      'id of a fleet does not match',
      (v) => (v.fleets[0].id = 'ab'.repeat(32)),
    ],
    [
      'whose fleet belongs to another namespace',
      'id of a fleet does not match',
      (v) => (v.namespace = 'example.com/vault'),
    ],
    ['whose nodes are in another order', 'id of a fleet does not match', (v) => v.fleets[0].nodes.reverse()],
    ['with another quorum', 'threshold must equal', (v) => (v.fleets[0].quorum = 3)],
    ['with a threshold below the quorum', 'threshold must equal', (v) => (v.fleets[0].threshold = 1)],
    [
      'with a sealing key of another node',
      'must be different',
      (v) => (v.fleets[0].nodes[0].sealingKey = v.fleets[0].nodes[1].sealingKey),
    ],
    [
      'with a key off the curve',
      'sealingKey: expected a point',
      (v) => (v.fleets[0].nodes[0].sealingKey = offCurve),
    ],
    [
      'with a key in another spelling',
      'sealingKey: Too big',
      (v) => (v.fleets[0].nodes[0].sealingKey += '='),
    ],
    [
      'with two nodes of the same name',
      'same name',
      (v) => (v.fleets[0].nodes[0].name = v.fleets[0].nodes[1].name),
    ],
    ['with a fleet twice', 'must be different', (v) => v.fleets.push(v.fleets[0])],
    ['without a validity', 'validUntil', (v) => delete v.validUntil],
    [
      'that ends before it begins',
      'validUntil: expected a time after',
      (v) => (v.validUntil = '2025-01-01T00:00:00Z'),
    ],
    [
      'with a time in another zone',
      'validUntil: Invalid',
      (v) => (v.validUntil = '2027-01-01T00:00:00+01:00'),
    ],
    [
      'with a first entry that has a previous one',
      'previous: expected zeros',
      (v) => (v.previous = 'ab'.repeat(32)),
    ],
    ['with a later entry that has none', 'previous: expected zeros', (v) => (v.sequence = 2)],
    [
      'with an operator that turns the writing direction',
      'operator: Invalid',
      (v) => (v.fleets[0].nodes[0].operator = 'a\u202eb'),
    ],
    ['with a region of two lines', 'region: Invalid', (v) => (v.fleets[0].nodes[0].region = 'eu\nGOOD')],
    [
      'with a Cyrillic letter in its namespace',
      'namespace: Invalid',
      (v) => (v.namespace = 'ex\u0430mple.org/vault'),
    ],
    [
      'with a node reached without TLS',
      'url: Invalid',
      (v) => (v.fleets[0].nodes[0].url = 'http://one.example.org'),
    ],
    [
      'with an attestation of no file',
      'attestation.digest',
      (v) => (v.fleets[0].nodes[0].attestation = { format: 'x', url: 'https://a.example' }),
    ],
    [
      'that states a stranger as absent',
      'absent: expected nodes of the fleet',
      (v) => (v.fleets[0].absent = [absent('ab'.repeat(32))]),
    ],
    [
      'that states a node as absent twice',
      'absent: expected nodes of the fleet, each once',
      (v) => (v.fleets[0].absent = [absent(v.fleets[0].nodes[0].id), absent(v.fleets[0].nodes[0].id)]),
    ],
    ['that states nobody as absent', 'absent: Too small', (v) => (v.fleets[0].absent = [])],
    [
      'that states a node of a retired fleet as absent',
      'of a retired fleet no node signs',
      (v) => Object.assign(v.fleets[0], { state: 'retired', absent: [absent(v.fleets[0].nodes[0].id)] }),
    ],
    ['without fleets', 'fleets: Too small', (v) => (v.fleets = [])],
  ];
  test.each(lies)('%s', (_, why, bend) => {
    const value = good();
    bend(value);
    const refused = { code: 'malformed', message: expect.stringContaining(why) };
    expect(() => parseEntry(JSON.stringify(value))).toThrow(expect.objectContaining(refused));
  });

  test('if a node’s share encryption suite (`sealing`) is unknown to this release', () => {
    const value = good();
    value.fleets[0].nodes[0].sealing = 'x963';
    expect(parseEntry(JSON.stringify(value)).fleets[0]!.fleet.nodes.map(({ sealing }) => sealing)).toEqual([
      'x963',
      undefined,
      undefined,
    ]);
    value.fleets[0].nodes[0].sealing = 'later';
    expect(refusalOf(() => parseEntry(JSON.stringify(value)))).toBe('unrecognised');
  });

  test('in a non-canonical form of the same JSON', () => {
    const line = readFileSync(goldenFile, 'utf8').trimEnd();
    expect(refusalOf(() => parseEntry(line.replace('"sequence":1', '"sequence": 1')))).toBe('malformed');
    expect(refusalOf(() => parseEntry(line.replace('"sequence":1', '"sequence":1.0')))).toBe('malformed');
    expect(refusalOf(() => parseEntry(line.replace('"sequence":1', '"sequence":2,"sequence":1')))).toBe(
      'malformed',
    );
    expect(refusalOf(() => parseEntry(`${line}\n\n`))).toBe('malformed');
    expect(refusalOf(() => parseEntry('{'))).toBe('malformed');
    expect(refusalOf(() => parseEntry('['.repeat(20_000) + ']'.repeat(20_000)))).toBe('malformed');
  });

  test('if it is too large', () => {
    expect(refusalOf(() => parseEntry('x'.repeat(70_000)))).toBe('too-large');
  });
});

describe("the client's choice of a fleet", () => {
  const retiring = { ...entryFleet(first.namespace, 3, 20), state: 'retiring' as const };
  const entry = makeEntry({ ...first, fleets: [retiring, entryFleet(first.namespace, 3)] });
  const [old, active] = entry.fleets;

  test('is the active fleet for storing a key, and the fleet that the backup names for recovering one', () => {
    expect(activeFleet(entry, { allowSimulated: true })).toBe(active);
    expect(fleetById(entry, old!.fleet.id, { allowSimulated: true })).toBe(old);
    expect(refusalOf(() => fleetById(entry, hash(new Uint8Array()), { allowSimulated: true }))).toBe(
      'wrong-fleet',
    );
    const none = makeEntry({ ...first, fleets: [retiring] });
    expect(refusalOf(() => activeFleet(none, { allowSimulated: true }))).toBe('not-found');
  });

  test('is a fleet on simulated tokens only if that is allowed explicitly', () => {
    expect(refusalOf(() => activeFleet(entry, { allowSimulated: false }))).toBe('untrusted-answer');
    expect(refusalOf(() => fleetById(entry, old!.fleet.id, { allowSimulated: false }))).toBe(
      'untrusted-answer',
    );
  });
});
