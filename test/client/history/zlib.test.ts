/** Tests that the shared zlib contexts behave like new ones, whatever they processed before. */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { deflate, inflate } from '../../../src/client/history/node/zlib.ts';
import { digestOf, noise } from './site.ts';

function outcomeOf(work: () => Uint8Array): string {
  try {
    return digestOf(work());
  } catch {
    return 'refused';
  }
}

it("deflate and inflate agree with Node's functions on intact, truncated, corrupted and oversized input", () => {
  const harms = fc.constantFrom('none', 'truncate', 'flip', 'limit');
  const property = fc.property(fc.nat(70_000), fc.boolean(), harms, fc.nat(), (bytes, isText, harm, at) => {
    const data = isText ? Buffer.alloc(bytes, `text ${at}`) : noise(at, bytes);
    expect(digestOf(inflateRawSync(deflate(data)))).toBe(digestOf(data));
    const whole = deflateRawSync(data);
    if (harm === 'flip') whole[at % whole.length]! ^= 4;
    const input = harm === 'truncate' ? whole.subarray(0, at % whole.length) : whole;
    const maxOutputLength = Math.max(1, harm === 'limit' ? bytes - 1 : bytes);
    expect(outcomeOf(() => inflate(input, maxOutputLength))).toBe(
      outcomeOf(() => inflateRawSync(input, { maxOutputLength })),
    );
  });
  fc.assert(property);
});

it('deflate and inflate use the shared contexts on this Node, and not the slower fallback', () => {
  const deflated = deflate(new Uint8Array(9));
  expect([deflated, inflate(deflated, 9)].some(Buffer.isBuffer)).toBe(false);
});
