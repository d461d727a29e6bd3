/** Tests which chunks are compressed, and that chunks which share a zlib stream do not affect each other. */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { compressIfSmaller, looksRandom } from '../../../src/client/history/writer/compress.ts';
import { nodePrimitives } from '../../../src/client/platforms/node/history/primitives.ts';
import { deflate, inflate } from '../../../src/client/platforms/node/history/zlib.ts';
import { digestOf, noise } from './site.ts';

async function outcomeOf(work: () => Uint8Array | Promise<Uint8Array>): Promise<string> {
  try {
    return digestOf(await work());
  } catch {
    return 'refused';
  }
}

it("deflate and inflate agree with Node's functions on intact, extended, truncated, corrupted and oversized input", async () => {
  const harms = fc.constantFrom('none', 'append', 'truncate', 'flip', 'limit');
  const cases = fc.array(fc.tuple(fc.oneof(fc.nat(9000), fc.nat(300_000)), fc.boolean(), harms, fc.nat()), {
    maxLength: 40,
    size: 'max',
  });
  const property = fc.asyncProperty(cases, async (all) => {
    const tried = all.map(async ([bytes, isText, harm, at]) => {
      const data = isText ? Buffer.alloc(bytes, `text ${at}`) : noise(at, bytes);
      const whole = Buffer.concat([deflateRawSync(data), noise(at, harm === 'append' ? 9 : 0)]);
      if (harm === 'flip') whole[at % whole.length]! ^= 4;
      const input = harm === 'truncate' ? whole.subarray(0, at % whole.length) : whole;
      const maxOutputLength = Math.max(1, harm === 'limit' ? bytes - 1 : bytes);
      const [deflated, inflated] = await Promise.all([
        deflate(data),
        outcomeOf(() => inflate(input, maxOutputLength)),
      ]);
      expect(digestOf(inflateRawSync(deflated))).toBe(digestOf(data));
      expect(inflated).toBe(await outcomeOf(() => inflateRawSync(input, { maxOutputLength })));
    });
    await Promise.all(tried);
  });
  await fc.assert(property, { numRuns: 10 });
});

it('inflate returns an intact chunk whatever is wrong with the others in its batch', async () => {
  const harms = fc.constantFrom('none', 'none', 'none', 'flip', 'longer', 'shorter', 'ends early');
  const cases = fc.array(fc.tuple(fc.integer({ min: 2, max: 40_000 }), harms, fc.nat()), { minLength: 8 });
  const property = fc.asyncProperty(cases, async (all) => {
    const chunks = await Promise.all(
      all.map(async ([bytes, harm, at]) => {
        const data = Buffer.from(noise(at, bytes).map((byte) => byte % 16));
        const own = Buffer.from(await deflate(data));
        if (harm === 'flip') own[at % own.length]! ^= 4;
        const input = harm === 'ends early' ? Buffer.concat([deflateRawSync(data), own]) : own;
        return {
          data,
          harm,
          input,
          bytesMax: bytes + Number(harm === 'shorter') - Number(harm === 'longer'),
        };
      }),
    );
    const outcomes = await Promise.all(
      chunks.map(({ input, bytesMax }) => outcomeOf(() => inflate(input, bytesMax))),
    );
    for (const [at, { data, harm }] of chunks.entries())
      if (harm !== 'flip') expect(outcomes[at]).toBe(harm === 'longer' ? 'refused' : digestOf(data));
  });
  await fc.assert(property, { numRuns: 50 });
});

it('inflate decompresses many chunks in one zlib call, and each chunk is valid by itself', async () => {
  const pages = Array.from({ length: 40 }, (_, at) => Buffer.alloc(8192, `page ${at % 3}`));
  const deflated = await Promise.all(pages.map(deflate));
  expect(deflated.map((one) => inflateRawSync(one))).toEqual(pages);
  const inflated = await Promise.all(deflated.map((one) => inflate(one, 8192)));
  expect(inflated.map(digestOf)).toEqual(pages.map(digestOf));
  expect(new Set(inflated.map(({ buffer }) => buffer)).size).toBe(1);
});

it.each([600, 1500, 4096, 8192, 1 << 20])(
  'a chunk of %i bytes is compressed if a part of it is not random',
  async (bytes) => {
    for (let seed = 0; seed < 5; seed += 1) expect(looksRandom(noise(seed, bytes))).toBe(true);
    for (const start of [0, bytes >> 1, Math.floor(0.8 * bytes)]) {
      const content = noise(start, bytes).fill(0, start, start + Math.floor(bytes / 5));
      expect(looksRandom(content)).toBe(false);
      expect((await compressIfSmaller(nodePrimitives, content)).length).toBeLessThan(0.95 * bytes);
    }
  },
);
