/** The worker of background-sha256.ts. It acknowledges each chunk, and answers `null` with the digest. */
import { createSha256 } from '../../format/digest.ts';

const hash = createSha256();

globalThis.onmessage = ({ data }: MessageEvent<Uint8Array | null>): void => {
  if (data !== null) hash.update(data);
  postMessage(data === null ? hash.digest() : null);
};
