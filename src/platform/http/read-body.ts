/** Reads bodies of requests and responses, up to a limit, so that the other side cannot fill the memory. */
import type { IncomingMessage } from 'node:http';
import { HoldfastError } from '#protocol/base';

/** @throws the error from `tooLong` as soon as the body exceeds `bytesMax` */
export async function readUpTo(
  body: AsyncIterable<Uint8Array>,
  bytesMax: number,
  tooLong: () => Error,
): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (bytes > bytesMax) throw tooLong();
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Reads a request's body, for servers that do not use Express. @returns UTF-8 text @throws `too-large` */
export async function readBody(request: IncomingMessage, bytesMax: number): Promise<string> {
  const tooLong = () => new HoldfastError('too-large', `expected at most ${bytesMax} bytes`);
  return (await readUpTo(request, bytesMax, tooLong)).toString('utf8');
}
