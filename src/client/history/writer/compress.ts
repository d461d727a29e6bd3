/** Compresses the chunks that would shrink. */
import { free } from '../memory.ts';
import type { Primitives } from '../primitives.ts';

/** The sample is up to this many runs of bytes, spread evenly over the chunk. */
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
  // Treat a very short chunk as random, because it is not worth compressing.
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
    // Stop early, because a database has many chunks, and a phone runs this loop without a JIT.
    if (equalPairs > equalPairsMax) return false;
  }
  return true;
}

/** @returns the content itself if it would not shrink */
export async function compressIfSmaller({ deflate }: Primitives, content: Uint8Array): Promise<Uint8Array> {
  const compressed = await deflate(content);
  if (compressed.length < content.length) return compressed;
  free(compressed);
  return content;
}
