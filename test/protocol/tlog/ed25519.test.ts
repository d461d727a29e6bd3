/**
 * Ed25519 in JavaScript, OpenSSL and WebCrypto accepts the same signatures, also where RFC 8032 leaves a choice.
 * @needs packages
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { ED25519_TORSION_SUBGROUP, ed25519 } from '@noble/curves/ed25519.js';
import { bytesToNumberLE, numberToBytesLE } from '@noble/curves/utils.js';
import { sha512 } from '@noble/hashes/sha2.js';
import { buildSync } from 'esbuild';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, test } from 'vitest';
import { launchBrowsers } from '../../../scripts/pages/browser.ts';
import { verifyByWebCrypto } from '../../../src/client/vault/fleet-keys/webcrypto.ts';
import { verifyEd25519WithOpenSsl } from '../../../src/platform/openssl/ed25519.ts';
import { concatBytes } from '../../../src/protocol/base/bytes.ts';
import { setEd25519Equation, verifyEd25519 } from '../../../src/protocol/tlog/ed25519.ts';
import { holdsEquation } from '../../../src/protocol/tlog/ed25519-equation.ts';
import { isStrongPoint } from '../../../src/protocol/tlog/ed25519-points.ts';
import { DENO, NODE_22 } from '../../packages/installed.ts';

const { Point } = ed25519;
const [P, L] = [Point.Fp.ORDER, Point.Fn.ORDER];
const small = ED25519_TORSION_SUBGROUP.map((hex) => Point.fromHex(hex));
const ofOrder8 = small.find((one) => !one.double().double().is0())!;
const times = (scalar: bigint) => Point.BASE.multiplyUnsafe(scalar);

interface Signing {
  /** The secret and the nonce. */
  readonly a?: bigint;
  readonly r?: bigint;
  readonly key?: Uint8Array;
  readonly R?: Uint8Array;
  /** Is added to S. */
  readonly plus?: bigint;
  readonly fits?: (k: bigint) => boolean;
}

/** Signs under any key and R. It looks for a message whose k `fits`. */
function signed({
  a = 5n,
  r = 7n,
  key = times(a).toBytes(),
  R = times(r).toBytes(),
  plus = 0n,
  fits = () => true,
}: Signing) {
  for (let i = 0; ; i += 1) {
    const message = Uint8Array.of(i);
    const k = bytesToNumberLE(sha512(concatBytes(R, key, message))) % L;
    if (fits(k))
      return [key, message, concatBytes(R, numberToBytesLE(((r + k * a) % L) + plus, 32))] as const;
  }
}

const [key, message, signature] = signed({});
const mixed = times(5n).add(ofOrder8).toBytes();
const CASES = [
  ['an ordinary signature', true, [key, message, signature]],
  ['a key of mixed order, without the cofactor', true, signed({ key: mixed, fits: (k) => k % 8n === 0n })],
  ['a key of mixed order, only with the cofactor', false, signed({ key: mixed, fits: (k) => k % 8n !== 0n })],
  ['R of mixed order, only with the cofactor', false, signed({ R: times(7n).add(ofOrder8).toBytes() })],
  ['another message', false, [key, Uint8Array.of(9), signature]],
  ['a longer signature', false, [key, message, concatBytes(signature, Uint8Array.of(0))]],
  ['S above the order', false, signed({ plus: L })],
  ['R of small order', false, signed({ r: 0n })],
  ['a key that is not encoded canonically', false, signed({ a: 0n, key: numberToBytesLE(P + 1n, 32) })],
  ...small.map(
    (one, i) =>
      [
        `key ${i} of small order`,
        false,
        signed({ a: 0n, key: one.toBytes(), fits: (k) => k % 8n === 0n }),
      ] as const,
  ),
] as const;

const expected = Object.fromEntries(CASES.map(([name, isValid]) => [name, isValid]));

describe.each([
  ['JavaScript', () => setEd25519Equation(holdsEquation)],
  ['OpenSSL', verifyEd25519WithOpenSsl],
])('Ed25519 in %s', (_, use) => {
  beforeAll(use);

  test('accepts only what the strictest interpretation of the standard allows', () => {
    expect(Object.fromEntries(CASES.map(([name, , [k, m, s]]) => [name, verifyEd25519(k, m, s)]))).toEqual(
      expected,
    );
  });

  test('accepts a signature, and refuses it once any bit of key, signature or message has changed', async () => {
    const secrets = fc.uint8Array({ minLength: 32, maxLength: 32 });
    await fc.assert(
      fc.property(secrets, fc.uint8Array(), fc.nat(), (secret, text, bit) => {
        const all = concatBytes(ed25519.getPublicKey(secret), ed25519.sign(text, secret), text);
        const verifies = () => verifyEd25519(all.subarray(0, 32), all.subarray(96), all.subarray(32, 96));
        expect(verifies()).toBe(true);
        all[(bit >> 3) % all.length]! ^= 1 << (bit & 7);
        expect(verifies()).toBe(false);
      }),
    );
  });
});

test('an Ed25519 point counts as strong if it decodes strictly and does not have small order', async () => {
  const byCurve = (bytes: Uint8Array) =>
    ed25519.utils.isValidPublicKey(bytes, false) && !Point.fromBytes(bytes).isSmallOrder();
  const around = (y: bigint) => Array.from({ length: 38 }, (_, i) => numberToBytesLE(y + BigInt(i), 32));
  const examples = [
    ...small.map((one) => one.toBytes()),
    ...[0n, P - 19n, 2n ** 255n].flatMap(around),
    key.subarray(1),
  ];
  for (const bytes of examples) expect(isStrongPoint(bytes)).toBe(byCurve(bytes));
  await fc.assert(
    fc.property(
      fc.uint8Array({ minLength: 32, maxLength: 32 }),
      (bytes) => isStrongPoint(bytes) === byCurve(bytes),
    ),
  );
});

describe('WebCrypto gives the same answers', () => {
  const contents = `import { ${verifyByWebCrypto.name} as verify } from './src/client/vault/fleet-keys/webcrypto.ts';
    const cases = ${JSON.stringify(CASES.map(([name, , parts]) => [name, parts.map((bytes) => [...bytes])]))};
    const answer = async ([name, parts]) => [name, await verify(...parts.map((bytes) => Uint8Array.from(bytes)))];
    // Without Ed25519 in WebCrypto, the answers would come from JavaScript.
    const native = crypto.subtle.generateKey('Ed25519', false, ['sign', 'verify']);
    globalThis.answers = native.then(() => Promise.all(cases.map(answer))).then(Object.fromEntries);`;
  const stdin = { contents, resolveDir: join(import.meta.dirname, '../../..') };
  const program = buildSync({ stdin, bundle: true, write: false }).outputFiles[0]!.text;

  test.each([
    ['Node 24', process.execPath, ['-']],
    ['Node 22', NODE_22, ['-']],
    ['Deno', DENO, ['run', '-']],
  ])('on %s', (_, runtime, args) => {
    const input = `${program}; answers.then((all) => console.log(JSON.stringify(all)));`;
    expect(JSON.parse(execFileSync(runtime, args, { input, encoding: 'utf8' }))).toEqual(expected);
  });

  test('in Chromium', async () => {
    const browser = await launchBrowsers();
    try {
      const page = await browser.newPage();
      // Only a secure context has WebCrypto.
      await page.route('**', (route) => route.fulfill({ contentType: 'text/html', body: '' }));
      await page.goto('https://page.example');
      expect(await page.evaluate(`${program}; answers`)).toEqual(expected);
    } finally {
      await browser.close();
    }
  });
});
