/** Implements DEFLATE and Zstandard with `node:zlib`. Large inputs go to the thread pool, and so to other cores. */
import { promisify } from 'node:util';
import * as zlib from 'node:zlib';
import type { Primitives } from '../../../history/primitives.ts';

/**
 * For one chunk of a database, the way to a thread and back takes longer than the work. The parts of a manifest are
 * larger, so the app runs between them.
 */
const SYNCHRONOUS_BYTES_MAX = 8 << 10;
const LEVEL = 1;

type Options = zlib.ZlibOptions & zlib.ZstdOptions;
type Transform = (data: Uint8Array, options: Options) => Uint8Array;

/** @returns a function that takes the size of the uncompressed content besides the data and the options */
function transformWith(
  now: Transform,
  onThread: (data: Uint8Array, options: Options) => Promise<Uint8Array>,
): (data: Uint8Array, contentBytes: number, options: Options) => Uint8Array | Promise<Uint8Array> {
  return (data, contentBytes, options) => {
    // With an output buffer that is larger than the result, zlib needs only one call.
    const sized = { ...options, chunkSize: contentBytes + zlib.constants.Z_MIN_CHUNK };
    return contentBytes <= SYNCHRONOUS_BYTES_MAX ? now(data, sized) : onThread(data, sized);
  };
}

const deflateRaw = transformWith(zlib.deflateRawSync, promisify(zlib.deflateRaw));
const inflateRaw = transformWith(zlib.inflateRawSync, promisify(zlib.inflateRaw));
const zstdCompress = transformWith(zlib.zstdCompressSync, promisify(zlib.zstdCompress));
const zstdDecompress = transformWith(zlib.zstdDecompressSync, promisify(zlib.zstdDecompress));

export const compression: Omit<Primitives, 'hmac' | 'encrypt' | 'decrypt'> = {
  deflate: (data) => deflateRaw(data, data.length, { level: LEVEL }),
  inflate: (data, bytesMax) => inflateRaw(data, bytesMax, { maxOutputLength: bytesMax }),
  compressZstd: (data) =>
    zstdCompress(data, data.length, {
      params: { [zlib.constants.ZSTD_c_compressionLevel]: LEVEL, [zlib.constants.ZSTD_c_checksumFlag]: 1 },
      pledgedSrcSize: data.length,
    }),
  decompressZstd: (data, bytes) => zstdDecompress(data, bytes, { maxOutputLength: bytes }),
};
