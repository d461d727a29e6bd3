import fc from 'fast-check';
import { expect, test } from 'vitest';
import { keysOfSpare } from '../../../src/node/appliance/token-calls.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import type { HeldToken } from '../../../src/protocol/trust/quote.ts';
import { refusalOf } from '../../refusal.ts';

const held: fc.Arbitrary<HeldToken> = fc
  .record({
    waysBack: fc.subarray<HeldToken['waysBack'][number]>(['pin', 'officer', 'copies']),
    isHandedOver: fc.boolean(),
    isOwn: fc.boolean(),
    terms: fc.constantFrom('a', 'a', 'a', 'b', undefined),
  })
  .map(({ terms, ...facts }) => ({
    ...{ ...facts, storage: 'hsm', unverifiedStarts: 0, unverifiedAt: [] },
    bound: terms && { terms: terms as Id, waitSeconds: 1, identityKey: 'AQ', sealingKey: 'Ag' },
  }));

test('a spare is accepted exactly if it is no easier to open than the token, under the same terms', () => {
  const seen = new Set<string>();
  fc.assert(
    fc.property(held, held, (spare, own) => {
      const isSafe =
        spare.isOwn &&
        spare.bound !== undefined &&
        spare.bound.terms === own.bound?.terms &&
        spare.waysBack.every((way) => own.waysBack.includes(way)) &&
        (!spare.isHandedOver || own.waysBack.includes('officer'));
      const verdict = refusalOf(() => keysOfSpare(spare, own));
      seen.add(verdict);
      expect(verdict).toBe(isSafe ? 'accepted' : 'not-allowed');
    }),
    { numRuns: 1000 },
  );
  expect(seen.size).toBe(2);
  expect(refusalOf(() => keysOfSpare(undefined, undefined))).toBe('not-allowed');
});
