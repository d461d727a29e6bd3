/** Provides the cryptography and the compression of `Backups` in a browser. */
import { deflate, inflate } from '../../../history/compression/fflate.ts';
import { type Primitives, webPrimitives } from '../../../history/primitives.ts';

/** Up to this size, starting the browser's own compression takes longer than doing the work in JavaScript. */
const SMALL_BLOCK_BYTES = 64 << 10;

/** Compresses one block at a time, and lets the page draw in between, because both kinds of DEFLATE run on its thread. */
export function browserPrimitives(yieldToEventLoop: () => Promise<void>): Primitives {
  const web = webPrimitives();
  let last: Promise<unknown> = Promise.resolve();

  function enqueue(work: () => Uint8Array | Promise<Uint8Array>): Promise<Uint8Array> {
    const result = last.then(yieldToEventLoop).then(work);
    last = result.catch(() => undefined);
    return result;
  }

  return {
    ...web,
    deflate: (data) => enqueue(() => (data.length > SMALL_BLOCK_BYTES ? web.deflate : deflate)(data)),
    inflate: (data, bytesMax) =>
      enqueue(() => (bytesMax > SMALL_BLOCK_BYTES ? web.inflate : inflate)(data, bytesMax)),
  };
}
