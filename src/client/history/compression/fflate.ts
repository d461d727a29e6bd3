/** Implements raw DEFLATE in JavaScript, for platforms whose own is missing, or takes long to start for each small chunk. */
import { deflateSync, inflateSync } from 'fflate';

export const deflate = (data: Uint8Array): Uint8Array => deflateSync(data, { level: 1 });

export function inflate(data: Uint8Array, bytesMax: number): Uint8Array {
  // Allow one extra byte to detect an overflow, because fflate silently drops output that does not fit.
  const inflated = inflateSync(data, { out: new Uint8Array(bytesMax + 1) });
  if (inflated.length > bytesMax) throw new RangeError(`the result has more than ${bytesMax} bytes`);
  return inflated;
}
