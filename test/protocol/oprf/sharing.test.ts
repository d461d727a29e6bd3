import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { evaluate } from '../../../src/protocol/oprf/oprf.ts';
import { encodePoint, GENERATOR, multiply } from '../../../src/protocol/oprf/point.ts';
import { encodeScalar, ORDER, randomScalar } from '../../../src/protocol/oprf/scalar.ts';
import { combineElements, type PartialEvaluation, split } from '../../../src/protocol/oprf/sharing.ts';
import { refused } from '../../refusal.ts';

const RUNS = { numRuns: 40 };
const key = () => new Secret(encodeScalar(randomScalar(systemRandom)));
const somePoint = () => encodePoint(multiply(GENERATOR, randomScalar(systemRandom)));

/** The answers of a whole fleet to one element B, and the point Z that they combine to. */
function answered(t: number, n: number): { pieces: PartialEvaluation[]; z: Uint8Array } {
  const secret = key();
  const element = somePoint();
  const pieces = split(secret, t, n, systemRandom).shares.map((share, i) => ({
    index: i + 1,
    element: evaluate(share, element),
  }));
  return { pieces, z: evaluate(secret, element) };
}

/** All 1 <= t <= n <= 7, not only majorities, and t + spare of the n answers, in any order. */
const scenario = (spareMin: number, spareMax = 6) =>
  fc
    .integer({ min: 1, max: 7 - spareMin })
    .chain((t) => fc.record({ t: fc.constant(t), n: fc.integer({ min: t + spareMin, max: 7 }) }))
    .chain(({ t, n }) =>
      fc.record({
        t: fc.constant(t),
        n: fc.constant(n),
        order: fc.shuffledSubarray(
          Array.from({ length: n }, (_, i) => i),
          { minLength: t + spareMin, maxLength: Math.min(n, t + spareMax) },
        ),
      }),
    );

test('any threshold of partial OPRF answers, in any order, combine to the key times the blinded element', async () => {
  await fc.assert(
    fc.property(scenario(0, 0), ({ t, n, order }) => {
      const { pieces, z } = answered(t, n);
      expect(combineElements(order.map((i) => pieces[i] as PartialEvaluation))).toEqual(z);
    }),
    RUNS,
  );
});

test('share number 0 or 8, a repeated share number, and bytes that are not a point are refused', () => {
  const { pieces } = answered(3, 5);
  const [first, second, third] = pieces as [PartialEvaluation, PartialEvaluation, PartialEvaluation];
  expect(() => combineElements([first, second, first])).toThrow(refused('malformed'));
  expect(() => combineElements([first, second, { ...third, element: new Uint8Array(33) }])).toThrow(
    refused('malformed'),
  );
  for (const index of [0, 8, -1, 1.5, Number.NaN])
    expect(() => combineElements([first, second, { ...third, index }])).toThrow(refused('malformed'));
});

test('any t consecutive public shares combine to the public key, and fewer do not', async () => {
  await fc.assert(
    fc.property(scenario(2), ({ t, n }) => {
      const scalar = randomScalar(systemRandom);
      const { publicShares } = split(new Secret(encodeScalar(scalar)), t, n, systemRandom);
      const partials = publicShares.map((element, i) => ({ index: i + 1, element }));
      const publicKey = encodePoint(multiply(GENERATOR, scalar));
      for (let from = 0; from + t <= n; from += 1)
        expect(combineElements(partials.slice(from, from + t))).toEqual(publicKey);
      if (t > 1) expect(combineElements(partials.slice(0, t - 1))).not.toEqual(publicKey);
    }),
    RUNS,
  );
});

test('a threshold or number of shares out of range, and a key that is not a scalar, are refused', () => {
  for (const [t, n] of [
    [0, 3],
    [4, 3],
    [4, 8],
    [1.5, 3],
    [2, Number.NaN],
  ] as const) {
    expect(() => split(key(), t, n, systemRandom)).toThrow(refused('malformed'));
  }
  expect(() => split(new Secret(new Uint8Array(32)), 2, 3, systemRandom)).toThrow(refused('malformed'));
  expect(() =>
    split(new Secret(Uint8Array.from(Buffer.from(ORDER.toString(16), 'hex'))), 2, 3, systemRandom),
  ).toThrow();
});
