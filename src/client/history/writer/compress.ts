/** Compresses the blocks that would shrink. */
import type { Block } from '../format/pack.ts';
import { free } from '../memory.ts';
import type { Primitives } from '../primitives.ts';

/** The sample is up to this many runs of bytes, spread evenly over the block. */
const RUNS = 32;
const RUN_BYTES = 32;
/**
 * A sample counts as random unless its pairs of equal bytes exceed the expected number by this many standard
 * deviations.
 */
const DEVIATIONS_MAX = 5.5;

const counts = new Uint16Array(256);

/** Recognises photos, videos and encrypted data by a sample, in a small fraction of the time of DEFLATE. */
export function looksRandom(content: Uint8Array): boolean {
  const runs = Math.min(RUNS, Math.floor(content.length / RUN_BYTES));
  // Treat a very short block as random, because it is not worth compressing.
  if (runs < 2) return true;
  const expected = (runs * RUN_BYTES * (runs * RUN_BYTES - 1)) / 2 / counts.length;
  const equalPairsMax = expected + DEVIATIONS_MAX * Math.sqrt(expected);
  counts.fill(0);
  let equalPairs = 0;
  for (let run = 0; run < runs; run += 1) {
    const start = Math.floor((run * (content.length - RUN_BYTES)) / (runs - 1));
    for (let at = start; at < start + RUN_BYTES; at += 1) {
      const byte = content[at] as number;
      const earlier = counts[byte] as number;
      equalPairs += earlier;
      counts[byte] = earlier + 1;
    }
    // Stop early, because a database has many blocks, and a phone runs this loop without a JIT.
    if (equalPairs > equalPairsMax) return false;
  }
  return true;
}

/**
 * Compresses a block with Zstandard if the primitives have it, and otherwise with DEFLATE.
 * @returns the block itself if it would not shrink
 */
export async function compressIfSmaller(
  { deflate, compressZstd }: Pick<Primitives, 'deflate' | 'compressZstd'>,
  block: Block,
): Promise<Block> {
  const bytes = await (compressZstd ?? deflate)(block.bytes);
  if (bytes.length < block.bytes.length)
    return { hashes: block.hashes, bytes, isZstd: compressZstd !== undefined };
  free(bytes);
  return block;
}
