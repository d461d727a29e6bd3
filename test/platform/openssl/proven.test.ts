/** OpenSSL finds the same elements proven as src/protocol/oprf does. */
import { numberToBytesBE } from '@noble/curves/utils.js';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { fastIsProven, loadProofAddon, publicProduct } from '../../../src/platform/openssl/proven.ts';
import { concatBytes } from '../../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { addCheck, CHECKED_BYTES, isProven } from '../../../src/protocol/oprf/checked.ts';
import { blind } from '../../../src/protocol/oprf/oprf.ts';
import { encodePoint, encodeUncompressed, GENERATOR, multiply } from '../../../src/protocol/oprf/point.ts';
import { ORDER } from '../../../src/protocol/oprf/scalar.ts';
import { refused } from '../../refusal.ts';

test("the native check of an element's proof accepts exactly what the JavaScript one accepts", async () => {
  const same = (one: Uint8Array) => expect(fastIsProven(one)).toBe(isProven(one));
  const { element, blind: by } = blind(new Secret(new TextEncoder().encode('271828')), systemRandom);
  const checked = addCheck(element, by);
  expect(fastIsProven(checked)).toBe(true);
  expect(fastIsProven(checked.subarray(1))).toBe(false);
  await fc.assert(
    fc.property(fc.nat(CHECKED_BYTES - 1), fc.integer({ min: 1, max: 255 }), (at, difference) => {
      const changed = checked.map((byte, i) => (i === at ? byte ^ difference : byte));
      same(changed);
    }),
  );
  const [B, check, numbers] = [checked.subarray(0, 33), checked.subarray(33, 66), checked.subarray(66)];
  const strange = [
    new Uint8Array(33),
    Uint8Array.of(2, ...new Uint8Array(32).fill(255)),
    Uint8Array.of(4, ...B.subarray(1)),
    B,
  ];
  for (const point of strange)
    for (const one of [concatBytes(point, check, numbers), concatBytes(B, point, numbers)]) same(one);
  for (const at of [0, 32, 64])
    for (const scalar of [0n, 1n, ORDER - 1n, ORDER, ORDER + 1n]) {
      const changed = checked.slice();
      changed.set(numberToBytesBE(scalar, 32), 66 + at);
      same(changed);
    }
  // z * G + y * G - c * G, which is the identity
  const G = encodePoint(GENERATOR);
  same(concatBytes(G, G, ...[2n, 1n, 1n].map((scalar) => numberToBytesBE(scalar, 32))));
});

test('native code and JavaScript compute the same product of a point and a public scalar', async () => {
  const scalars = fc.bigInt(1n, ORDER - 1n);
  await fc.assert(
    fc.property(scalars, scalars, (a, b) => {
      const point = multiply(GENERATOR, a);
      const product = publicProduct(encodePoint(point), numberToBytesBE(b, 32));
      expect(product).toEqual(encodeUncompressed(multiply(point, b)));
    }),
    { numRuns: 20 },
  );
});

test('the addon writes nothing to an output buffer of the wrong length', () => {
  const factors = concatBytes(encodePoint(GENERATOR), numberToBytesBE(1n, 32));
  const memory = new Uint8Array(66);
  for (const length of [0, 64, 66])
    expect(loadProofAddon().productOf(factors, memory.subarray(0, length))).toBe(false);
  expect(memory).toEqual(new Uint8Array(66));
});

test('native multiplication gives no result for an invalid compressed point or scalar', () => {
  const [G, one] = [encodePoint(GENERATOR), numberToBytesBE(1n, 32)];
  const invalid = [
    // No point has x = 1, and the next x is not below p.
    [Uint8Array.of(2, ...one), one],
    [Uint8Array.of(2, ...new Uint8Array(32).fill(255)), one],
    [new Uint8Array(33), one],
    [encodeUncompressed(GENERATOR), new Uint8Array()],
    [Uint8Array.of(...G, 0), one.subarray(1)],
    [G, one.subarray(1)],
    [G, new Uint8Array(32)],
    [G, numberToBytesBE(ORDER, 32)],
  ] as const;
  for (const [point, scalar] of invalid)
    expect(() => publicProduct(point, scalar)).toThrow(refused('malformed'));
});
