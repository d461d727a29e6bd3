/**
 * Neither side can rotate the roots alone, a client that is versions behind can follow, and another TUF
 * client reads the same files.
 */
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { canonicalize } from '@tufjs/canonical-json';
import { Metadata, MetadataKind } from '@tufjs/models';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { assembleRoot, makeRoot, type RootPlan } from '../../../src/operator/ceremony/plans/make-root.ts';
import { toHex, utf8 } from '../../../src/protocol/base/bytes.ts';
import { ML_DSA_COSIGNATURE_KEY, makeVkey, NOTE_KEY } from '../../../src/protocol/tlog/vkey.ts';
import { parseRoot, ROOT_BYTES_MAX, tufKeyId } from '../../../src/protocol/trust/root.ts';
import { openRoot, openRoots } from '../../../src/protocol/trust/root-chain.ts';
import { refusalText } from '../../refusal.ts';
import { cosignatureKey, noteKey } from '../tlog/keys.ts';
import { type RootKey, rootKey, World } from './world.ts';

const world = new World();
const [pinned] = world.roots as [string];
const { operatorRoots, witnessRoots } = world;
const newOperators = [rootKey('operator 3'), rootKey('operator 4')];

/** A root with any signatures, whether or not anyone should accept it. */
function signedBy(overrides: Partial<RootPlan>, signers: readonly RootKey[]): string {
  const bytes = makeRoot(world.rootPlan(overrides));
  const signatures = signers.map(({ publicKey, sign }) => ({
    keyid: tufKeyId(publicKey),
    sig: toHex(sign(bytes)),
  }));
  return canonicalize({ signatures, signed: JSON.parse(new TextDecoder().decode(bytes)) });
}

const follows = (...chain: string[]): string => refusalText(() => openRoots({ pinned, chain }));

test('a cosigner may have a key with ML-DSA-44, and no other party may', () => {
  const { text } = makeVkey('third.example', ML_DSA_COSIGNATURE_KEY, new Uint8Array(1312).fill(7));
  const signers = [...operatorRoots, ...witnessRoots];
  expect(openRoot(world.makeRoot({ cosigners: [text] }, signers)).cosigners).toMatchObject([{ text }]);
  expect(refusalText(() => openRoot(signedBy({ witness: text }, signers)))).toContain('malformed');
});

test('the first root matches the golden file byte for byte', () => {
  const file = join(import.meta.dirname, 'golden/root.golden.json');
  if (process.env['HOLDFAST_GOLDEN'] === 'write') writeFileSync(file, `${pinned}\n`);
  const golden = readFileSync(file, 'utf8');
  expect(pinned).toBe(golden.trimEnd());
  expect(openRoot(golden)).toMatchObject({
    version: 1,
    namespace: 'example.org/vault',
    threshold: 3,
    expires: Date.UTC(2028, 0, 1),
  });
});

describe('a rotation of the roots', () => {
  const newRelease = { threshold: 1, keys: [noteKey('release-4.example.org').vkey.text] };
  const second = signedBy({ version: 2, release: newRelease }, [...operatorRoots, ...witnessRoots]);

  test('that both the operator and the witness signed is accepted', () => {
    expect(openRoots({ pinned, chain: [second] })).toMatchObject({ version: 2, release: { threshold: 1 } });
  });

  test.each([
    ['the operator', operatorRoots],
    ['the witness', witnessRoots],
    ['the operator with keys of its own making', [...operatorRoots, rootKey('operator 3')]],
  ])('by %s alone is refused', (_, signers) => {
    expect(follows(signedBy({ version: 2, release: newRelease }, signers))).toContain(
      'not-signed: too few keys of root version 1',
    );
  });

  test('that the new keys did not sign is refused, because nobody has proved possession of them', () => {
    const plan = { version: 2, operatorRootKeys: newOperators.map((one) => one.publicKey) };
    expect(follows(signedBy(plan, [...operatorRoots, ...witnessRoots]))).toContain(
      'too few keys of root version 2 signed',
    );
    expect(follows(signedBy(plan, [...operatorRoots, ...witnessRoots, ...newOperators]))).toBe('accepted');
  });

  test('that the old keys did not sign is refused', () => {
    const plan = { version: 2, operatorRootKeys: newOperators.map((one) => one.publicKey) };
    expect(follows(signedBy(plan, [...newOperators, ...witnessRoots]))).toContain(
      'too few keys of root version 1 signed root version 2',
    );
  });

  test('does not count one signature twice', () => {
    const [one, two] = operatorRoots as [RootKey, RootKey];
    expect(follows(signedBy({ version: 2 }, [one, two, two, two]))).toContain('too few keys');
  });

  test('with a wrong signature of a known key is refused, even if enough others are good', () => {
    const liar = { ...witnessRoots[1]!, sign: (bytes: Uint8Array) => operatorRoots[0]!.sign(bytes) };
    expect(follows(signedBy({ version: 2 }, [...operatorRoots, witnessRoots[0]!, liar]))).toContain(
      'does not verify',
    );
  });
});

describe('a chain of roots', () => {
  const all = [...operatorRoots, ...witnessRoots];
  const plan = { operatorRootKeys: newOperators.map((one) => one.publicKey) };
  const second = signedBy({ version: 2 }, all);
  const third = signedBy({ version: 3, ...plan }, [...all, ...newOperators]);
  const fourth = signedBy({ version: 4, ...plan }, [...newOperators, ...witnessRoots]);

  test('is followed by a client that is versions behind, wherever it begins', () => {
    const chain = [second, third, fourth];
    for (const start of [pinned, second, third, fourth])
      expect(openRoots({ pinned: start, chain }).version).toBe(4);
    expect(openRoots({ pinned, seen: third, chain }).version).toBe(4);
  });

  test('with a version missing or out of order is refused', () => {
    expect(follows(third, fourth)).toContain('gap');
    expect(follows(second, fourth)).toContain('gap');
    expect(follows(second, third, third)).toContain('gap');
    expect(follows(third, second)).toContain('gap');
  });

  test('that skips to a distant version is refused (attack: fast-forward, after which no root counts any more)', () => {
    expect(follows(signedBy({ version: 1_000_000 }, all))).toContain('gap');
  });

  test('that ends before what the client has seen changes nothing (attack: rollback to replaced keys)', () => {
    expect(openRoots({ pinned, seen: fourth, chain: [second] }).version).toBe(4);
    expect(openRoots({ pinned: third, seen: second, chain: [] }).version).toBe(3);
  });

  test('that branched off before what the client knows is refused', () => {
    const branch = signedBy({ version: 2, expires: '2029-01-01T00:00:00Z' }, all);
    expect(refusalText(() => openRoots({ pinned: second, chain: [branch] }))).toContain(
      'chain of roots differs',
    );
    expect(refusalText(() => openRoots({ pinned, seen: second, chain: [branch] }))).toContain(
      'chain of roots differs',
    );
  });

  test('into another namespace is refused', () => {
    expect(follows(signedBy({ version: 2, namespace: 'example.org/other' }, all))).toContain('namespace');
  });

  test('of another namespace does not replace what the client pins', () => {
    const elsewhere = signedBy({ version: 9, namespace: 'example.org/other' }, all);
    expect(openRoots({ pinned, seen: elsewhere, chain: [] }).namespace).toBe('example.org/vault');
  });
});

describe('a root is refused', () => {
  const value = () => JSON.parse(pinned);
  const text = (bend: (value: ReturnType<typeof JSON.parse>) => void): string => {
    const bent = value();
    bend(bent);
    return canonicalize(bent);
  };
  const releaseKey = (v: ReturnType<typeof value>) => v.signed.holdfast.release.keys[0];

  const twoKeys = (name: string) => [
    cosignatureKey(name).vkey.text,
    makeVkey(name, ML_DSA_COSIGNATURE_KEY, new Uint8Array(1312)).text,
  ];
  const lies: readonly (readonly [string, string, (v: ReturnType<typeof value>) => void])[] = [
    ['of another type', '_type', (v) => (v.signed._type = 'targets')],
    ['of another TUF', 'spec_version', (v) => (v.signed.spec_version = '2.0.0')],
    ['of version 0', 'version', (v) => (v.signed.version = 0)],
    ['of a version that is no whole number', 'canonical form', (v) => (v.signed.version = 1e300)],
    ['with an unknown member of ours', 'Unrecognized key', (v) => (v.signed.holdfast.extra = 1)],
    ['with an unknown member beside what is signed', 'Unrecognized key', (v) => (v.extra = 1)],
    [
      'with a threshold that the operator alone reaches',
      'keys of each side',
      (v) => (v.signed.roles.root.threshold = 2),
    ],
    ['with a threshold that nobody reaches', 'keys of each side', (v) => (v.signed.roles.root.threshold = 5)],
    [
      'with all keys on one side',
      'Too small',
      (v) => (v.signed.holdfast.sides = { operator: v.signed.roles.root.keyids, witness: [] }),
    ],
    [
      'with a key on both sides',
      'not exactly the keys',
      (v) => v.signed.holdfast.sides.operator.push(v.signed.holdfast.sides.witness[0]),
    ],
    [
      'with a key on both sides, in place of another',
      'not exactly the keys',
      (v) => (v.signed.holdfast.sides.operator[0] = v.signed.holdfast.sides.witness[0]),
    ],
    [
      'with a stranger on one side',
      'not exactly the keys',
      (v) => (v.signed.holdfast.sides.operator[0] = 'ab'.repeat(32)),
    ],
    [
      'whose larger side reaches the threshold alone',
      'keys of each side',
      (v) => v.signed.holdfast.sides.operator.push(v.signed.holdfast.sides.witness.pop()),
    ],
    [
      'without an entry-signing key',
      'exactly the keys that',
      (v) => delete v.signed.keys[v.signed.roles.targets.keyids[0]],
    ],
    [
      'with an entry-signing key under another id',
      'exactly the keys that',
      (v) => {
        const [id] = v.signed.roles.targets.keyids;
        v.signed.keys['ab'.repeat(32)] = v.signed.keys[id];
        delete v.signed.keys[id];
      },
    ],
    ['with a key on no side', 'not exactly the keys', (v) => v.signed.holdfast.sides.operator.pop()],
    [
      'with a key under an id that is not its own',
      'does not match its key',
      (v) => (v.signed.keys[v.signed.roles.root.keyids[0]].keyval.public = '00'.repeat(32)),
    ],
    [
      'with a key that is not listed',
      'not listed',
      (v) => delete v.signed.keys[v.signed.roles.root.keyids[0]],
    ],
    [
      'with a key that no role names',
      'exactly the keys that',
      (v) => (v.signed.keys['ab'.repeat(32)] = Object.values(v.signed.keys)[0]),
    ],
    [
      'with a key of another kind',
      'keytype',
      (v) => (v.signed.keys[v.signed.roles.root.keyids[0]].keytype = 'rsa'),
    ],
    [
      'whose roles release by another threshold',
      'role targets',
      (v) => (v.signed.roles.targets.threshold = 1),
    ],
    ['whose roles release by other keys', 'role snapshot', (v) => v.signed.roles.snapshot.keyids.pop()],
    ['without a role', 'timestamp', (v) => delete v.signed.roles.timestamp],
    [
      'whose release threshold cannot be reached',
      'cannot be reached',
      (v) => (v.signed.holdfast.release.threshold = 4),
    ],
    ['whose log is a cosigner', 'type 0x01', (v) => (v.signed.holdfast.log = v.signed.holdfast.witness)],
    ['whose witness is a log', 'type 0x04', (v) => (v.signed.holdfast.witness = v.signed.holdfast.log)],
    [
      'whose witness is the operator',
      'listed twice',
      (v) => (v.signed.holdfast.witness = v.signed.holdfast.operator),
    ],
    [
      'whose cosigner is the witness',
      'listed twice',
      (v) => v.signed.holdfast.thirdParties.push(v.signed.holdfast.witness),
    ],
    [
      'with a cosigner twice',
      'listed twice',
      (v) => v.signed.holdfast.thirdParties.push(v.signed.holdfast.thirdParties[0]),
    ],
    [
      'with two keys of one cosigner',
      'the same name',
      (v) => v.signed.holdfast.thirdParties.push(...twoKeys('twice.example')),
    ],
    [
      'with a name that turns the writing direction',
      'format characters',
      (v) => (v.signed.holdfast.witness = twoKeys('a\u202ez')[0]),
    ],
    [
      'with two entry-signing keys of one name and id',
      'one name and id',
      // These seeds were found by a birthday search.
      (v) =>
        v.signed.holdfast.release.keys.push(
          ...['115016', '122340'].map((seed) => noteKey('same.example', seed).vkey.text),
        ),
    ],
    ['whose log key is an entry-signing key', 'listed twice', (v) => (v.signed.holdfast.log = releaseKey(v))],
    ['with a time in another zone', 'expires', (v) => (v.signed.expires = '2028-01-01T00:00:00+01:00')],
    ['with a signature in capitals', 'sig', (v) => (v.signatures[0].sig = v.signatures[0].sig.toUpperCase())],
  ];
  test.each(lies)('%s', (_, why, bend) => {
    expect(text(bend)).not.toBe(pinned);
    expect(refusalText(() => parseRoot(text(bend)))).toContain('malformed');
    expect(refusalText(() => parseRoot(text(bend)))).toContain(why);
  });

  test('with an entry-signing key that is also a root key', () => {
    const both = makeVkey('release-1.example.org', NOTE_KEY, operatorRoots[0]!.publicKey).text;
    expect(
      refusalText(() => makeRoot(world.rootPlan({ release: { threshold: 1, keys: [both] } }))),
    ).toContain('listed twice');
  });

  test('in a non-canonical form of the same JSON', () => {
    expect(refusalText(() => parseRoot(JSON.stringify(value(), null, 1)))).toContain('canonical form');
    expect(refusalText(() => parseRoot(pinned.replace('"version":1', '"version":2,"version":1')))).toContain(
      'canonical form',
    );
    expect(refusalText(() => parseRoot(pinned.replace('"root"', '"\\u0072oot"')))).toContain(
      'canonical form',
    );
    expect(refusalText(() => parseRoot(`${pinned}\n\n`))).toContain('a blank line');
    expect(refusalText(() => parseRoot('{'))).toContain('not JSON');
    expect(refusalText(() => parseRoot('x'.repeat(ROOT_BYTES_MAX + 1)))).toContain('too-large');
  });

  test('with any character changed', async () => {
    await fc.assert(
      fc.property(fc.nat(pinned.length - 1), fc.constantFrom('0', 'a', '"', ',', ' '), (at, letter) => {
        const altered = pinned.slice(0, at) + letter + pinned.slice(at + 1);
        fc.pre(altered !== pinned);
        expect(refusalText(() => openRoot(altered))).toMatch(/^(malformed|not-signed)/);
      }),
    );
  });

  test('without the signatures of both sides in a ceremony, or if the bytes are not a root', () => {
    const bytes = makeRoot(world.rootPlan({ version: 2 }));
    const by = (keys: readonly RootKey[]) =>
      keys.map(({ publicKey, sign }) => ({ publicKey, signature: sign(bytes) }));
    expect(
      refusalText(() => assembleRoot(bytes, by([...operatorRoots, ...witnessRoots]), openRoot(pinned))),
    ).toBe('accepted');
    expect(refusalText(() => assembleRoot(bytes, by(operatorRoots), openRoot(pinned)))).toContain(
      'too few keys',
    );
    const later = makeRoot(world.rootPlan({ version: 3 }));
    const signatures = [...operatorRoots, ...witnessRoots].map(({ publicKey, sign }) => ({
      publicKey,
      signature: sign(later),
    }));
    expect(refusalText(() => assembleRoot(later, signatures, openRoot(pinned)))).toContain('gap');
    expect(refusalText(() => assembleRoot(utf8('{'), []))).toContain('malformed');
  });
});

describe('another TUF client (@tufjs/models)', () => {
  const read = (text: string) => Metadata.fromJSON(MetadataKind.Root, JSON.parse(text));
  const second = signedBy({ version: 2, operatorRootKeys: newOperators.map((one) => one.publicKey) }, [
    ...operatorRoots,
    ...witnessRoots,
    ...newOperators,
  ]);

  test('reads our root, and writes the bytes that we sign', () => {
    const root = read(pinned);
    expect(canonicalize(root.signed.toJSON())).toBe(new TextDecoder().decode(parseRoot(pinned).signedBytes));
    expect(root.signed.unrecognizedFields).toHaveProperty('holdfast');
    expect(Object.keys(root.signed.keys)).toHaveLength(7);
  });

  test('verifies our root by its own keys, and the next root by both the old and the new keys', () => {
    expect(() => read(pinned).verifyDelegate('root', read(pinned))).not.toThrow();
    expect(() => read(pinned).verifyDelegate('root', read(second))).not.toThrow();
    expect(() => read(second).verifyDelegate('root', read(second))).not.toThrow();
  });

  test('refuses one that a single side signed, as we do', () => {
    const alone = signedBy({ version: 2 }, operatorRoots);
    expect(() => read(pinned).verifyDelegate('root', read(alone))).toThrow();
    expect(follows(alone)).toContain('too few keys');
  });
});

test('a root key is named by the hash of its canonical JSON, as in TUF', () => {
  const key = operatorRoots[0]!.publicKey;
  expect(tufKeyId(key)).toBe(
    toHex(sha256Of(`{"keytype":"ed25519","keyval":{"public":"${toHex(key)}"},"scheme":"ed25519"}`)),
  );
});

function sha256Of(text: string): Uint8Array {
  return Uint8Array.from(createHash('sha256').update(text).digest());
}
