/** Reading ahead, writing behind and hashing on a thread change no byte, however a stream is cut. */
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { READ_BYTES, readChunks, writeChunks } from '../../src/backup/files/disk.ts';
import { ThreadedSha256 } from '../../src/backup/format/hash-thread.ts';

const MIB = 1 << 20;
const DATA = randomBytes(12 * MIB);
const root = mkdtempSync(join(tmpdir(), 'holdfast-overlap-'));
const path = join(root, 'file');
afterAll(() => rmSync(root, { recursive: true }));

const nearMultipleOf = (unit: number, max: number): fc.Arbitrary<number> =>
  fc.tuple(fc.nat(max), fc.constantFrom(-1, 0, 1)).map(([times, off]) => Math.max(0, times * unit + off));
const pieceBytes = fc.integer({ min: 10_000, max: 3 * MIB });

/** Overwrites each piece when the next one is requested. */
async function* inOneBuffer(bytes: Buffer, size: number): AsyncGenerator<Uint8Array> {
  const buffer = Buffer.alloc(size);
  for (let at = 0; at < bytes.length; at += size) {
    yield buffer.subarray(0, bytes.copy(buffer, 0, at));
    buffer.fill(1);
  }
}

test('the hash is SHA-256, with and without its thread', async () => {
  const property = fc.asyncProperty(nearMultipleOf(MIB, 12), pieceBytes, async (length, piece) => {
    const [bytes, hash] = [DATA.subarray(0, length), new ThreadedSha256()];
    for await (const chunk of inOneBuffer(bytes, piece)) await hash.update(chunk);
    const digest = await hash.digest().finally(() => hash.close());
    expect(Buffer.from(digest)).toEqual(createHash('sha256').update(bytes).digest());
  });
  const examples = [0, 8 * MIB, 8 * MIB + 1, 12 * MIB].map((length): [number, number] => [length, MIB]);
  await fc.assert(property, { numRuns: 10, examples });
});

test('a hash whose thread has ended gives no digest', async () => {
  const hash = new ThreadedSha256();
  await hash.update(DATA);
  await hash.close();
  await expect(hash.digest()).rejects.toThrow('has ended');
});

test('a file holds what was written, wherever its zeros are', async () => {
  const runs = fc.array(fc.tuple(fc.boolean(), nearMultipleOf(MIB / 4, 3)), { maxLength: 6 });
  const property = fc.asyncProperty(runs, pieceBytes, async (all, piece) => {
    const bytes = Buffer.concat(
      all.map(([isZero, length], i) => (isZero ? Buffer.alloc(length) : DATA.subarray(i, i + length))),
    );
    const file = await open(path, 'w');
    await writeChunks(file, inOneBuffer(bytes, piece), { holes: true }).finally(() => file.close());
    expect(readFileSync(path).equals(bytes)).toBe(true);
  });
  await fc.assert(property, { numRuns: 20 });
});

test.for([1, 2 * MIB])('a failed write of %i bytes is reported', async (length) => {
  writeFileSync(path, '');
  const readOnly = await open(path);
  const writing = writeChunks(readOnly, inOneBuffer(DATA.subarray(0, length), MIB));
  await expect(writing.finally(() => readOnly.close())).rejects.toMatchObject({ code: 'EBADF' });
});

test('a chunk of any range stays valid while the next one is read', async () => {
  writeFileSync(path, DATA);
  const offset = nearMultipleOf(READ_BYTES, 4);
  const file = await open(path);
  const property = fc.asyncProperty(offset, offset, async (from, length) => {
    const chunks: Buffer[] = [];
    for await (const chunk of readChunks(file, from, from + length))
      chunks.push(Buffer.from(await setImmediate(chunk)));
    expect(Buffer.concat(chunks).equals(DATA.subarray(from, from + length))).toBe(true);
  });
  await fc.assert(property, { numRuns: 20 }).finally(() => file.close());
});
