/** Reads Zstandard in JavaScript, for the platforms that have no decoder of their own. */
import { decompress } from 'fzstd';

/** The result always has `bytes` bytes, whatever the frame claims. The caller checks it against its hashes. */
export const decompressZstd = (data: Uint8Array, bytes: number): Uint8Array =>
  decompress(data, new Uint8Array(bytes));
