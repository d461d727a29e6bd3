/** Shares that are opened and used inside a real token, and every way in which one may be wrong. */
import { createCipheriv, createECDH, createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openToken, type Token } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { concatBytes, toHex } from '../../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import * as curve from '../../../src/protocol/oprf/point.ts';
import { encodeScalar, ORDER, randomScalar } from '../../../src/protocol/oprf/scalar.ts';
import type { SealedShare } from '../../../src/protocol/registration/sealed-share.ts';
import { CONTEXT, sealFor } from './sealed.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
let token: Token;

beforeAll(async () => {
  createNodeKeys(hsm.config('node'));
  token = await openToken(hsm.config('node'));
});

afterAll(async () => {
  await token?.close();
  hsm.remove();
});

const context = CONTEXT;
const seal = (scalar: bigint) => sealFor(token, scalar);
const times = (scalar: bigint, point = curve.GENERATOR) => curve.multiply(point, scalar);
const random = () => randomScalar(systemRandom);

/** Seals with node:crypto as a client does, but any content and ephemeral key. */
function sealBytes(plain: Uint8Array, ephemeral = random()) {
  const key = createECDH('prime256v1');
  key.setPrivateKey(encodeScalar(ephemeral));
  const expand = createCipheriv(
    'aes-256-cbc',
    key.computeSecret(token.sealingKey),
    Buffer.alloc(16),
  ).setAutoPadding(false);
  const wrap = createCipheriv('id-aes256-wrap-pad', expand.update(context), Buffer.from('a65959a6', 'hex'));
  const wrapped = new Uint8Array(concatBytes(wrap.update(plain), wrap.final()));
  return { sealing: 'aes-cbc' as const, ephemeralKey: curve.encodePoint(times(ephemeral)), wrapped };
}

const pkcs8Of = (scalar: bigint) => {
  const raw = curve.encodeUncompressed(times(scalar));
  const [d, x, y] = [encodeScalar(scalar), raw.subarray(1, 33), raw.subarray(33)].map((part) =>
    Buffer.from(part).toString('base64url'),
  );
  const jwk = { kty: 'EC', crv: 'P-256', d: d!, x: x!, y: y! };
  return new Uint8Array(
    createPrivateKey({ key: jwk, format: 'jwk' }).export({ type: 'pkcs8', format: 'der' }),
  );
};

async function gives(
  k: bigint,
  sealed: SealedShare,
  element: curve.Point,
  check: curve.Point,
): Promise<void> {
  const result = await token.evaluate(
    sealed,
    context,
    concatBytes(curve.encodePoint(element), curve.encodePoint(check)),
  );
  const expected = [element, check].map((point) => curve.xCoordinate(times(k, point)));
  expect(toHex(result)).toBe(toHex(concatBytes(...expected)));
}

describe('a token that evaluates the OPRF', () => {
  it('returns the x coordinates of the share times each of the two input points', async () => {
    const k = random();
    const { sealed } = seal(k);
    for (let i = 0; i < 50; i += 1) await gives(k, sealed, times(random()), times(random()));
  });

  it('handles inputs equal to the generator, the public share or their negatives, and shares of 1 or -1', async () => {
    for (const k of [random(), 1n, ORDER - 1n, 2n]) {
      const { sealed } = seal(k);
      const K = times(k);
      for (const element of [K, curve.negate(K), curve.GENERATOR, curve.negate(curve.GENERATOR), times(2n)])
        await gives(k, sealed, element, element);
    }
  });

  it('refuses the identity, points off the curve, coordinates not below p and other encodings before they reach the HSM', async () => {
    const { sealed, publicShare } = seal(random());
    const good = curve.encodePoint(times(random()));
    const offCurve = new Uint8Array(33).with(0, 2).with(32, 1);
    expect(() => curve.decodePoint(offCurve)).toThrow();
    const tooLarge = Uint8Array.of(2, ...new Uint8Array(32).fill(0xff));
    const uncompressed = curve.encodeUncompressed(curve.GENERATOR);
    const hybrid = Uint8Array.from(uncompressed).with(0, 6);
    for (const element of [new Uint8Array(1), new Uint8Array(33), offCurve, tooLarge, uncompressed, hybrid]) {
      const padded =
        element.length === 33 ? element : concatBytes(element, new Uint8Array(66)).subarray(0, 33);
      for (const pair of [concatBytes(padded, good), concatBytes(good, padded)])
        await expect(token.evaluate(sealed, context, pair)).rejects.toMatchObject({ code: 'malformed' });
      await expect(
        token.evaluate({ ...sealed, ephemeralKey: element }, context, concatBytes(good, good)),
      ).rejects.toMatchObject({
        code: 'malformed',
      });
      expect(await token.open({ ...sealed, ephemeralKey: element }, context, publicShare)).toBe(false);
      expect(await token.open(sealed, context, element)).toBe(false);
    }
  });

  it('keeps leading zeros of x in the result, in the check, and in the key agreement', async () => {
    const k = random();
    const { publicShare } = seal(k);
    const zeroX = (point: curve.Point) => curve.xCoordinate(point)[0] === 0;
    /** Steps through the multiples of G, which is much cheaper than computing each one. */
    const search = (fits: (scalar: bigint, point: curve.Point) => boolean): bigint => {
      let scalar = random();
      for (let point = times(scalar); !fits(scalar, point); scalar += 1n)
        point = curve.add(point, curve.GENERATOR);
      return scalar;
    };
    const found = search((_, point) => zeroX(point));
    const exact = [found - 1n, found, found + 1n].find((scalar) => zeroX(times(scalar))) as bigint;
    const inverse = (scalar: bigint) => {
      let [a, b, x, y] = [scalar, ORDER, 1n, 0n];
      while (b > 0n) [a, b, x, y] = [b, a % b, y, x - (a / b) * y];
      return ((x % ORDER) + ORDER) % ORDER;
    };
    // The point with the leading zero is k * B, k * B', or the shared secret of the sealing.
    const zero = times((exact * inverse(k)) % ORDER);
    let ephemeral = 0n;
    while (ephemeral === 0n) {
      const candidate = random();
      const key = createECDH('prime256v1');
      key.setPrivateKey(encodeScalar(candidate));
      if (key.computeSecret(token.sealingKey)[0] === 0) ephemeral = candidate;
    }
    const sealed = sealBytes(pkcs8Of(k), ephemeral);
    expect(await token.open(sealed, context, publicShare)).toBe(true);
    await gives(k, sealed, zero, times(5n));
    await gives(k, sealed, times(5n), zero);
  });
});

describe('a sealed share', () => {
  it('decrypts the same as one that node:crypto sealed', async () => {
    const k = random();
    expect(await token.open(sealBytes(pkcs8Of(k)), context, curve.encodePoint(times(k)))).toBe(true);
  });

  it('is refused if it contains a key of another type or curve, or no key', async () => {
    const { publicShare } = seal(random());
    const exported = [
      generateKeyPairSync('ec', { namedCurve: 'secp256k1' }),
      generateKeyPairSync('ec', { namedCurve: 'P-384' }),
      generateKeyPairSync('ed25519'),
      generateKeyPairSync('x25519'),
    ].map(({ privateKey }) => new Uint8Array(privateKey.export({ type: 'pkcs8', format: 'der' })));
    const k = pkcs8Of(random());
    const others = [
      new Uint8Array(138),
      new Uint8Array(138).fill(0x30),
      k.with(0, 0x31),
      k.with(20, k[20]! ^ 1),
      systemRandom(138),
    ];
    for (const plain of [...exported, ...others]) {
      const sealed = sealBytes(plain);
      expect(await token.open(sealed, context, publicShare)).toBe(false);
    }
    // The token still works.
    const good = seal(random());
    expect(await token.open(good.sealed, context, good.publicShare)).toBe(true);
  });

  it('is refused if its scalar is zero or not below the order', async () => {
    const { publicShare } = seal(random());
    const der = pkcs8Of(random());
    const at = Buffer.from(der).indexOf(Buffer.from([0x04, 0x20])) + 2;
    for (const scalar of [new Uint8Array(32), new Uint8Array(32).fill(0xff)]) {
      const plain = der.slice();
      plain.set(scalar, at);
      expect(await token.open(sealBytes(plain), context, publicShare)).toBe(false);
    }
  });

  it('is refused with another sealing suite, or any changed byte in the wrapped key, the ephemeral key or the context', async () => {
    const { sealed, publicShare } = seal(random());
    expect(await token.open({ ...sealed, sealing: 'x963' }, context, publicShare)).toBe(false);
    for (let at = 0; at < 152; at += 7) {
      const wrapped = sealed.wrapped.with(at, sealed.wrapped[at]! ^ 0x80);
      expect(await token.open({ ...sealed, wrapped }, context, publicShare)).toBe(false);
    }
    for (let at = 0; at < 32; at += 5)
      expect(await token.open(sealed, context.with(at, 8), publicShare)).toBe(false);
    expect(
      await token.open({ ...sealed, ephemeralKey: curve.encodePoint(times(random())) }, context, publicShare),
    ).toBe(false);
    const shorter = { ...sealed, wrapped: sealed.wrapped.subarray(0, 144) };
    expect(await token.open(shorter, context, publicShare)).toBe(false);
  });
});
