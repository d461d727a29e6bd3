/** Tests which blocks are compressed, and that each platform's decoders read what Node writes. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { inflate } from '../../../src/client/history/compression/fflate.ts';
import { decompressZstd } from '../../../src/client/history/compression/fzstd.ts';
import { checkPrimitives } from '../../../src/client/history/primitives.ts';
import { compressIfSmaller, looksRandom } from '../../../src/client/history/writer/compress.ts';
import { nodePrimitives } from '../../../src/client/platforms/node/history/primitives.ts';
import { digestOf, noise } from './site.ts';

/** Runs of noise, hex digits, text and zeros, so that a frame has each kind of block. */
const contents = fc
  .array(
    fc.tuple(fc.nat(3), fc.oneof(fc.integer({ min: 1, max: 300 }), fc.integer({ min: 1, max: 150_000 }))),
    {
      minLength: 1,
      maxLength: 6,
    },
  )
  .map((runs) =>
    Buffer.concat(
      runs.map(([kind, bytes]) => {
        const random = noise(bytes, bytes);
        return Buffer.alloc(bytes, [random, random.toString('hex'), `text ${bytes}`, 0][kind]);
      }),
    ),
  );

it('the decoders in JavaScript and those of Node give back what Node has compressed', async () => {
  const property = fc.asyncProperty(contents, async (data) => {
    const [deflated, frame] = [await nodePrimitives.deflate(data), await nodePrimitives.compressZstd!(data)];
    const results = [
      inflate(deflated, data.length),
      await nodePrimitives.inflate(deflated, data.length),
      decompressZstd(frame, data.length),
      await nodePrimitives.decompressZstd!(frame, data.length),
    ];
    expect(results.map(digestOf)).toEqual(results.map(() => digestOf(data)));
  });
  await fc.assert(property, { numRuns: 60 });
});

it.each([100, 100_000])('the decoders of Node refuse to produce more than %i bytes', async (bytes) => {
  const { deflate, inflate, compressZstd, decompressZstd } = nodePrimitives;
  const data = Buffer.alloc(bytes + 1);
  await expect(async () => inflate(await deflate(data), bytes)).rejects.toThrow(RangeError);
  await expect(async () => decompressZstd!(await compressZstd!(data), bytes)).rejects.toThrow(RangeError);
});

it.each(['compressZstd', 'decompressZstd'])('a wrong %s of the app is refused', async (name) => {
  const wrong = { ...nodePrimitives, [name]: (data: Uint8Array) => new Uint8Array(data) };
  await expect(checkPrimitives(wrong)).rejects.toThrow(`"${name}" is missing or gives wrong results`);
});

it('a decoder of the app is refused unless it verifies checksums', async () => {
  await expect(checkPrimitives({ ...nodePrimitives, decompressZstd })).rejects.toThrow('"decompressZstd"');
});

it.each([600, 1500, 4096, 8192, 1 << 20])(
  'a block of %i bytes is compressed if a part of it is not random',
  async (bytes) => {
    for (let seed = 0; seed < 5; seed += 1) expect(looksRandom(noise(seed, bytes))).toBe(true);
    for (const start of [0, bytes >> 1, Math.floor(0.8 * bytes)]) {
      const content = noise(start, bytes).fill(0, start, start + Math.floor(bytes / 5));
      expect(looksRandom(content)).toBe(false);
      const block = await compressIfSmaller(nodePrimitives, { hashes: [], bytes: content, isZstd: false });
      expect(block.bytes.length).toBeLessThan(0.95 * bytes);
    }
  },
);
