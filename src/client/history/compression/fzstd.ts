/** Reads Zstandard in JavaScript, for the platforms that have no decoder of their own. */
import { decompress } from 'fzstd';

/** It verifies no checksum, and the result has `bytes` bytes whatever the frame claims. So check the result's hash. */
export const decompressZstd = (data: Uint8Array, bytes: number): Uint8Array =>
  decompress(data, new Uint8Array(bytes));
