/**
 * The stream that carries many requests between two nodes at once (docs/spec/formats.md, "Requests between nodes"). It
 * begins as an upgrade of an HTTP connection (RFC 9110, section 7.8). Each frame is one line of UTF-8:
 *
 *   number SP head SP JSON LF
 *
 * The head of a request is its `traceparent`, or empty. The head of an answer is its HTTP status. An empty
 * line keeps the connection open.
 */
import type { Writable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fail, fromUtf8 } from '#protocol/base';
import { PEER_BODY_BYTES_MAX } from '#protocol/peers';

export const STREAM_PATH = '/peer/v1/asks';
export const STREAM_PROTOCOL = 'holdfast-asks/1';
/** The answer of a node that takes no more requests. */
export const STOPPING = { status: 503, json: 'null' };

export interface Frame {
  /** The request's sequence number in its stream. An answer has the number of its request. */
  readonly number: number;
  readonly head: string;
  readonly json: string;
}

/**
 * Yield to the event loop after this many lines. (Attack: a compromised node sends millions of short lines,
 * and nobody else gets a turn.)
 */
const LINES_PER_TICK = 128;
const LF = 0x0a;
const START = /^([1-9]\d{0,14}) ([\da-f-]{0,55}) /;

/** Reads only as fast as the caller takes frames. @throws `malformed`; `too-large` before the line ends */
export async function* framesOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Frame> {
  const line = Buffer.alloc(PEER_BODY_BYTES_MAX);
  let filled = 0;
  let lines = 0;
  const append = (bytes: Buffer): void => {
    if (filled + bytes.length > line.length) fail('too-large', 'a frame is too long', { max: line.length });
    filled += bytes.copy(line, filled);
  };
  for await (const chunk of chunks) {
    let at = 0;
    for (let end = chunk.indexOf(LF); end >= 0; end = chunk.indexOf(LF, at)) {
      append(chunk.subarray(at, end));
      if (filled > 0) yield frameIn(fromUtf8(line.subarray(0, filled)));
      filled = 0;
      at = end + 1;
      lines += 1;
      if (lines % LINES_PER_TICK === 0) await nextTurn();
    }
    append(chunk.subarray(at));
  }
}

function frameIn(line: string): Frame {
  const [start, number, head = ''] =
    START.exec(line) ?? fail('malformed', 'expected a frame: number, head and JSON');
  return { number: Number(number), head, json: line.slice(start.length) };
}

/** Frames of one turn of the event loop share one write, and so one TLS record. */
export function writeFrame(to: Writable, { number, head, json }: Frame): void {
  if (to.writableCorked === 0) {
    to.cork();
    setImmediate(() => to.uncork());
  }
  to.write(`${number} ${head} ${json}\n`);
}
