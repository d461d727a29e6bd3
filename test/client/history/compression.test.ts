/**
 * Tests which blocks are compressed, that chunks stay intact while they wait for that, and that each platform's decoders
 * read what Node writes.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ChangedChunks } from '../../../src/client/backups/local/changed-chunks.ts';
import type { DatabaseFile } from '../../../src/client/backups/local/layout.ts';
import { inflate } from '../../../src/client/history/compression/fflate.ts';
import { decompressZstd } from '../../../src/client/history/compression/fzstd.ts';
import { ChunkTable } from '../../../src/client/history/format/chunk-table.ts';
import { checkPrimitives } from '../../../src/client/history/primitives.ts';
import { compressIfSmaller, looksRandom } from '../../../src/client/history/writer/compress.ts';
import { nodeFileSystem } from '../../../src/client/platforms/node/history/file-system.ts';
import { nodePrimitives } from '../../../src/client/platforms/node/history/primitives.ts';
import { newFolder } from './samples.ts';
import { contentOf, digestOf, noise, photos, Site } from './site.ts';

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

it('photos stay intact while they wait behind a block that is being compressed', async () => {
  const site = new Site();
  async function compressZstd(data: Uint8Array): Promise<Uint8Array> {
    await sleep(50);
    return nodePrimitives.compressZstd!(data);
  }
  const items = [{ name: 'text', data: Buffer.alloc(1000, 'text') }, ...photos(2)];
  await site.device({ primitives: { compressZstd } }).backup(items);
  expect(await site.restored()).toEqual(contentOf(items));
});

it('the changed chunks of a database stay intact if a slice needs two reads of their copy', async () => {
  const path = `${newFolder()}/db`;
  const database = { name: 'db', path, copy: `${path}.copy`, chunkList: `${path}.list` } as DatabaseFile;
  const read = (from: string, offset: number, buffer: Uint8Array) =>
    buffer.subarray(0, readFileSync(from).copy(buffer, 0, offset));
  const changes = new ChangedChunks(nodeFileSystem, read, database, undefined);
  const earlier = noise('earlier', 300 * 8192);
  writeFileSync(path, earlier);
  await changes.copy();
  await changes.noteStored({ items: new Map(), chunks: new ChunkTable() });
  const later = Buffer.concat([earlier.subarray(0, 10 * 8192), noise('later', 290 * 8192)]);
  writeFileSync(path, later);
  await changes.copy();
  const chunks = await Array.fromAsync(changes.content(), (chunk) => new Uint8Array(chunk));
  expect(digestOf(Buffer.concat(chunks))).toBe(digestOf(later));
});
