/** Reads the body of a request to one of the small HTTP servers that do without Express. */
import type { IncomingMessage } from 'node:http';
import { fail } from '#protocol/base';

/** @returns the body as UTF-8 text @throws `too-large` before it reads more than `bytesMax` */
export async function readBody(request: IncomingMessage, bytesMax: number): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > bytesMax) fail('too-large', `expected at most ${bytesMax} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}
