/** Tests the admission policy item by item: what each item refuses. The results of all other items are reported too. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { NO_ID, utf8 } from '../../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { decodePoint, encodeUncompressed } from '../../../src/protocol/oprf/point.ts';
import { verifyP256 } from '../../../src/protocol/registration/unlock.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { isoTime } from '../../../src/protocol/trust/entry-rules.ts';
import { openRoot } from '../../../src/protocol/trust/root-chain.ts';
import type { SignedEntry } from '../../../src/protocol/trust/signed-entry.ts';
import { readCertificates } from '../../../src/transparency/witness/admission/attestation.ts';
import { containsKey } from '../../../src/transparency/witness/admission/attested-key.ts';
import { type Fetched, filesOf } from '../../../src/transparency/witness/admission/evidence.ts';
import {
  evaluatePolicy,
  firstFailed,
  isAdmitted,
  type PolicyContext,
  publishedItems,
} from '../../../src/transparency/witness/admission/policy.ts';
import { publicKey } from '../../protocol/fleet/entries.ts';
import { noteKey } from '../../protocol/tlog/keys.ts';
import { goodFleet, NOW_MS, World, without } from '../../protocol/trust/world.ts';
import { asPkcs7, makeVendor } from './vendor.ts';

const TRANSCRIPT = utf8('{"step":"begin"}\n');
const transcript = {
  about: 'ceremony transcript',
  digest: hash(TRANSCRIPT),
  url: 'https://example.org/transcript',
};

type FleetValue = ReturnType<typeof goodFleet>;
/** The file that a device's vendor gives for a sealing key. Here it is only the SubjectPublicKeyInfo. */
const attestationOf = (from: number, i: number) =>
  encodeUncompressed(decodePoint(publicKey(from + 2 * i + 1)));

function attestedFleet(from = 1, overrides: Partial<FleetValue> = {}, size = 3): FleetValue {
  const fleet = goodFleet(size, from);
  const nodes = fleet.nodes.map((node, i) => ({
    ...node,
    attestation: {
      format: 'example',
      digest: hash(attestationOf(from, i)),
      url: `https://example.org/attestation-${from}-${i}`,
    },
  }));
  return { ...fleet, nodes, evidence: [transcript], ...overrides };
}

/** The files of an honest web server. */
function served(from = 1, size = 3): Map<string, Fetched> {
  const files = new Map<string, Fetched>([[transcript.url, { digest: transcript.digest }]]);
  for (let i = 0; i < size; i += 1) {
    const bytes = attestationOf(from, i);
    files.set(`https://example.org/attestation-${from}-${i}`, { digest: hash(bytes), bytes });
  }
  return files;
}

const world = new World();
const facts = (overrides: Partial<PolicyContext> = {}): PolicyContext => ({
  nowMs: NOW_MS,
  admitted: world.leaves.map(({ entry }) => entry),
  root: openRoot(world.roots[0]!),
  verify: verifyP256,
  measurements: undefined,
  attestationRoots: new Map(),
  fetched: served(),
  ...overrides,
});
const entry = (overrides: Parameters<World['entry']>[0] = {}) =>
  world.entry({ fleets: [attestedFleet()], ...overrides });

/** Expects that exactly this item fails, and that no item is left out. */
function expectRefused(signed: SignedEntry | string, item: string, message: RegExp, withAdmitted = facts()) {
  const judgement = evaluatePolicy(typeof signed === 'string' ? signed : signed.text, withAdmitted);
  expect(judgement.items.map((one) => one.item)).toEqual(publishedItems.map((one) => one.item));
  const failed = firstFailed(judgement);
  expect({ item: failed?.item, words: failed?.words }).toEqual({
    item,
    words: expect.stringMatching(message),
  });
  expect(isAdmitted(judgement)).toBe(false);
  return failed!;
}

it('the admission policy accepts an entry that passes every check', async () => {
  const judgement = evaluatePolicy((await world.sign(entry())).text, facts());
  expect(judgement.items.filter(({ result }) => result !== 'passed')).toEqual([]);
  expect(isAdmitted(judgement)).toBe(true);
});

it('the admission policy does not accept an entry before its evidence was fetched', async () => {
  const judgement = evaluatePolicy((await world.sign(entry())).text, facts({ fetched: undefined }));
  expect(judgement.items.filter(({ result }) => result === 'unchecked').map(({ item }) => item)).toEqual([
    'evidence',
    'attestation',
  ]);
  expect([firstFailed(judgement), isAdmitted(judgement)]).toEqual([undefined, false]);
});

it('the admission policy reports every check that fails, not only the first', async () => {
  const signed = await world.sign(entry({ sequence: 7, previous: hash(utf8('x')) }));
  const { items } = evaluatePolicy(signed.text, facts({ nowMs: NOW_MS + 900 * DAY_MS }));
  expect(items.filter(({ result }) => result === 'failed').map(({ item }) => item)).toEqual([
    'sequence',
    'previous',
    'validity',
  ]);
});

describe('the "form" check refuses', () => {
  it('text that is not a signed entry', () => {
    for (const text of ['', 'hello', '{}\n\n— a.example AAAAAAAA\n']) {
      const failed = expectRefused(text, 'form', /./);
      expect(failed.words).not.toBe('');
    }
    expect(
      evaluatePolicy('', facts())
        .items.slice(1)
        .every(({ result }) => result === 'unchecked'),
    ).toBe(true);
  });
  it("a non-canonical encoding of the entry's JSON", async () => {
    const { text } = await world.sign(entry());
    expectRefused(text.replace('{"type"', '{ "type"'), 'form', /canonical form/);
  });
  it('a JSON member that this release does not know, even if clients may ignore it', async () => {
    expectRefused(
      await world.sign(entry({ motto: 'later', ignorable: ['motto'] } as object)),
      'form',
      /update this program first/,
    );
  });
});

it('the "namespace" check refuses an entry of another namespace', async () => {
  const other = openRoot(
    world.makeRoot({ namespace: 'example.org/other' }, [...world.operatorRoots, ...world.witnessRoots]),
  );
  expectRefused(await world.sign(entry()), 'namespace', /namespace differs/, facts({ root: other }));
});

describe('the "release" check refuses', () => {
  it("too few keys, one key twice, and a stranger's key", async () => {
    const [one] = world.release;
    expectRefused(await world.sign(entry(), { release: [one!] }), 'release', /too few/);
    expectRefused(await world.sign(entry(), { release: [one!, one!] }), 'release', /too few/);
    expectRefused(
      await world.sign(entry(), { release: [one!, noteKey('stranger.example')] }),
      'release',
      /too few/,
    );
  });
  it('a signature that does not verify', async () => {
    const signed = await world.sign(entry());
    const other = await world.sign(entry({ validFrom: isoTime(NOW_MS - 2 * DAY_MS) }));
    const [head] = signed.text.split('\n\n');
    expectRefused(`${head}\n\n${other.text.split('\n\n')[1]}`, 'release', /does not verify/);
  });
});

describe('after an earlier entry,', () => {
  const chain = new World();
  const following = async (overrides: Parameters<World['entry']>[0]) =>
    chain.sign(chain.entry({ fleets: [attestedFleet()], ...overrides }));
  const withAdmitted = (overrides: Partial<PolicyContext> = {}) =>
    facts({ admitted: chain.leaves.map((leaf) => leaf.entry), ...overrides });

  it('the "sequence" check refuses a skipped or repeated number, and the "previous" check an entry of another chain', async () => {
    await chain.publish({ fleets: [attestedFleet()] });
    expectRefused(await following({ sequence: 3 }), 'sequence', /does not follow/, withAdmitted());
    expectRefused(chain.leaves[0]!, 'sequence', /does not follow/, withAdmitted());
    expectRefused(
      await following({ previous: hash(utf8('other')) }),
      'previous',
      /digest of the entry before/,
      withAdmitted(),
    );
    expect(isAdmitted(evaluatePolicy((await following({})).text, withAdmitted()))).toBe(true);
  });

  it('the "sequence" check refuses a first entry with a wrong number', async () => {
    expectRefused(
      await world.sign(entry({ sequence: 2, previous: hash(utf8('x')) })),
      'sequence',
      /does not follow/,
    );
  });

  it('the "keys" check refuses a key that is reused in another fleet', async () => {
    // The private keys from 3 on belong to the second node of the previous fleet.
    expectRefused(
      await following({ fleets: [attestedFleet(3)] }),
      'keys',
      /listed twice/,
      withAdmitted({ fetched: served(3) }),
    );
  });

  it('the "continuity" check refuses an entry that drops a fleet or brings one back', async () => {
    expectRefused(
      await following({ fleets: [attestedFleet(11)] }),
      'continuity',
      /missing/,
      withAdmitted({ fetched: served(11) }),
    );
    await chain.publish({ fleets: [attestedFleet(1, { state: 'retired' }), attestedFleet(11)] });
    expectRefused(
      await following({ fleets: [attestedFleet(), attestedFleet(11)] }),
      'continuity',
      /came back/,
      withAdmitted(),
    );
  });

  it('the "evidence" check requires the evidence of a new fleet, but not that of a retired one', async () => {
    const signed = await following({ fleets: [attestedFleet(1, { state: 'retired' }), attestedFleet(11)] });
    const fetched = new Map([...served(11)]);
    expect(filesOf(signed.entry, withAdmitted().admitted).map(({ url }) => url)).not.toContain(
      'https://example.org/attestation-1-0',
    );
    expect(isAdmitted(evaluatePolicy(signed.text, withAdmitted({ fetched })))).toBe(true);
    fetched.delete('https://example.org/attestation-11-0');
    expectRefused(signed, 'evidence', /could not be fetched/, withAdmitted({ fetched }));
  });
});

it.each([
  ['not begun', NOW_MS + DAY_MS, NOW_MS + 2 * DAY_MS, /not valid yet/],
  ['over', NOW_MS - 2 * DAY_MS, NOW_MS - DAY_MS, /not valid any more/],
  ['too long', NOW_MS - DAY_MS, NOW_MS + 400 * DAY_MS, /too long/],
])('the "validity" check refuses an entry that is %s', async (_, from, until, message) => {
  expectRefused(
    await world.sign(entry({ validFrom: isoTime(from), validUntil: isoTime(until) })),
    'validity',
    message,
  );
});

describe('the "nodes" check refuses a fleet with', () => {
  it('a node that did not sign', async () => {
    const failed = expectRefused(
      await world.sign(entry(), { nodes: () => undefined }),
      'nodes',
      /did not sign/,
    );
    expect(failed.evidence).toMatchObject({ node: 'node-1' });
  });
  it('a node whose signature is for another entry', async () => {
    expectRefused(
      await world.sign(entry(), { nodes: () => new Uint8Array(64).fill(1) }),
      'nodes',
      /does not verify/,
    );
  });
});

describe('absent nodes', () => {
  const lost = new World();
  const withAdmitted = () => facts({ admitted: lost.leaves.map((leaf) => leaf.entry) });
  const next = (fleet: FleetValue) => lost.sign(lost.entry({ fleets: [fleet] }));
  const first = lost.publish({ fleets: [attestedFleet()] }).then(({ entry: { digest } }) => digest);

  it('are admitted as the previous entry describes them, if a quorum of nodes is present', async () => {
    expect(
      isAdmitted(evaluatePolicy((await next(without(attestedFleet(), await first, 2))).text, withAdmitted())),
    ).toBe(true);
    expectRefused(
      await next(without(attestedFleet(), await first, 1, 2)),
      'nodes',
      /fewer nodes .* than its quorum/,
      withAdmitted(),
    );
  });
  it('cannot be described differently by the holders of the entry-signing keys', async () => {
    const fleet = without(attestedFleet(), await first, 2);
    for (const change of [
      { region: 'elsewhere' },
      { operator: 'Another' },
      { url: 'https://elsewhere.example.org' },
    ]) {
      const nodes = fleet.nodes.map((node, i) => (i === 2 ? { ...node, ...change } : node));
      expectRefused(
        await next({ ...fleet, nodes }),
        'nodes',
        /describes an absent node differently/,
        withAdmitted(),
      );
    }
  });
  it('must have signed an entry of this log, and cannot be in a new fleet', async () => {
    const elsewhere = hash(utf8('signed, and never admitted'));
    expectRefused(
      await next(without(attestedFleet(), elsewhere, 2)),
      'nodes',
      /not in the log/,
      withAdmitted(),
    );
    const fresh = { fleets: [attestedFleet(), without(attestedFleet(11), await first, 2)] };
    const fetched = new Map([...served(), ...served(11)]);
    expectRefused(
      await lost.sign(lost.entry(fresh)),
      'nodes',
      /describes an absent node differently/,
      facts({ ...withAdmitted(), fetched }),
    );
  });
});

describe('the "evidence" check refuses', () => {
  it('a file that is different, missing, or not fetched', async () => {
    const signed = await world.sign(entry());
    const other = served().set(transcript.url, { digest: hash(utf8('other')) });
    expect(
      expectRefused(signed, 'evidence', /wrong digest/, facts({ fetched: other })).evidence,
    ).toMatchObject({ url: transcript.url });
    const gone = served().set(transcript.url, { problem: 'the host answered 404' });
    expect(
      expectRefused(signed, 'evidence', /could not be fetched/, facts({ fetched: gone })).evidence['problem'],
    ).toMatch(/404/);
    expectRefused(signed, 'evidence', /could not be fetched/, facts({ fetched: new Map() }));
  });
});

it('the "measurements" check refuses a release that is not on the list', async () => {
  const signed = await world.sign(entry());
  const known = signed.entry.fleets[0]!.measurements[0]!.digest;
  expectRefused(signed, 'measurements', /not known/, facts({ measurements: new Set([NO_ID]) }));
  expect(isAdmitted(evaluatePolicy(signed.text, facts({ measurements: new Set([known]) })))).toBe(true);
});

it.each(['region', 'operator'] as const)('the "spread" check refuses t nodes in one %s', async (what) => {
  const fleet = attestedFleet();
  const nodes = fleet.nodes.map((node, i) => (i < 2 ? { ...node, [what]: 'one' } : node));
  expectRefused(await world.sign(entry({ fleets: [{ ...fleet, nodes }] })), 'spread', new RegExp(what));
});

describe('the "attestation" check refuses', () => {
  const change = (from: (node: FleetValue['nodes'][number]) => FleetValue['nodes'][number]) => {
    const fleet = attestedFleet();
    return world.sign(
      entry({ fleets: [{ ...fleet, nodes: fleet.nodes.map((node, i) => (i === 1 ? from(node) : node)) }] }),
    );
  };
  it('a key without an attestation, if the token is not simulated', async () => {
    const bare = await change(({ attestation: _, ...node }) => node);
    expect(expectRefused(bare, 'attestation', /no attestation/).evidence).toMatchObject({ node: 'node-2' });
    const simulated = await change(({ attestation: _, ...node }) => ({
      ...node,
      token: { ...node.token, simulated: true },
    }));
    expect(isAdmitted(evaluatePolicy(simulated.text, facts()))).toBe(true);
  });
  it('an attestation of another key', async () => {
    const bytes = attestationOf(1, 0);
    const signed = await change((node) => ({
      ...node,
      attestation: { ...node.attestation!, digest: hash(bytes) },
    }));
    const fetched = served().set('https://example.org/attestation-1-1', { digest: hash(bytes), bytes });
    expectRefused(signed, 'attestation', /does not contain the sealing key/, facts({ fetched }));
  });
});

describe('an attestation by a chain of X.509 certificates', async () => {
  const vendor = await makeVendor();
  const roots = new Map([['example', readCertificates(vendor.root)]]);
  /** The second node's sealing key has the private key 4. */
  const judged = async (chain: Uint8Array) => {
    const fleet = attestedFleet();
    const files = served();
    const nodes: FleetValue['nodes'][number][] = [];
    for (const [i, node] of fleet.nodes.entries()) {
      const bytes = i === 1 ? chain : await vendor.chainFor(2 + 2 * i);
      const url = `https://example.org/attestation-1-${i}`;
      files.set(url, { digest: hash(bytes), bytes });
      nodes.push({ ...node, attestation: { format: 'example', digest: hash(bytes), url } });
    }
    const signed = await world.sign(entry({ fleets: [{ ...fleet, nodes }] }));
    return evaluatePolicy(signed.text, facts({ fetched: files, attestationRoots: roots }));
  };
  const why = async (chain: Uint8Array) => firstFailed(await judged(chain))?.words;

  it('from the vendor’s root to the key is admitted, as PEM and as PKCS#7', async () => {
    const chain = await vendor.chainFor(4);
    expect(isAdmitted(await judged(chain))).toBe(true);
    expect(isAdmitted(await judged(asPkcs7(chain)))).toBe(true);
  });
  it('is refused if it is of another vendor or key, truncated, expired, or invalid', async () => {
    const leadsNowhere = /do not lead from a root of the vendor/;
    expect(await why(await (await makeVendor()).chainFor(4))).toMatch(leadsNowhere);
    expect(await why(await vendor.chainFor(6))).toMatch(/does not contain the sealing key/);
    expect(await why(await vendor.chainFor(4, { cut: true }))).toMatch(leadsNowhere);
    expect(await why(await vendor.chainFor(4, { days: 1 }))).toMatch(leadsNowhere);
    expect(await why(attestationOf(1, 1))).toMatch(/1 to 16 certificates/);
  });
  it('is refused if an attested key that is not a CA certifies a software key', async () => {
    expect(await why(await vendor.forgedFor(4))).toMatch(/do not lead from a root of the vendor/);
  });
});

it('the policy finds a key in a file as bytes, in hex, in PEM and in JSON', () => {
  const key = publicKey(7);
  const point = encodeUncompressed(decodePoint(key));
  const base64 = Buffer.from([1, 2, ...point, 3]).toString('base64');
  const pem = `-----BEGIN CERTIFICATE-----\n${base64.match(/.{1,64}/g)!.join('\n')}\n-----END CERTIFICATE-----\n`;
  const files = [
    point,
    Buffer.from(point).toString('hex'),
    pem,
    JSON.stringify({ pem, other: 1 }),
    JSON.stringify({ key: Buffer.from(point).toString('base64url') }),
  ];
  for (const file of files) {
    const bytes = typeof file === 'string' ? utf8(file) : file;
    expect([containsKey(bytes, key), containsKey(bytes, publicKey(8))], String(file)).toEqual([true, false]);
  }
});

it("docs/spec/transparency.md lists the policy's checks in their order", () => {
  const document = readFileSync(join(import.meta.dirname, '../../../docs/spec/transparency.md'), 'utf8');
  const section = document.split("## The witness's admission policy")[1]!.split('\n## ')[0]!;
  const named = [...section.matchAll(/`([a-z]+)`/g)].map(([, name]) => name);
  expect(named).toEqual(publishedItems.map(({ item }) => item));
});
