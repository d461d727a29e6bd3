/** The stream of asks between two nodes (src/node/server/peers/stream). */
import { deepStrictEqual } from 'node:assert';
import { Writable } from 'node:stream';
import { type Frame, framesOf, writeFrame } from '../../../src/node/server/peers/stream/frames.ts';
import { PEER_BODY_BYTES_MAX } from '../../../src/protocol/codec/peer-api.ts';
import type { Parser } from '../parser.ts';

/** Inputs are far shorter than the longest frame. So this byte, which UTF-8 lacks, stands for most of one. */
const LONG = '\xff';
const FILLER = 'x'.repeat(PEER_BODY_BYTES_MAX - 16);

/** Cuts the input as a network might: each piece is as long as `lengthOf` its first byte says. */
async function* piecesOf(input: Buffer, lengthOf: (first: number) => number): AsyncGenerator<Buffer> {
  for (let at = 0, end = 0; at < input.length; at = end) {
    end = at + lengthOf(input.readUint8(at));
    yield input.subarray(at, end);
  }
}

async function readAll(pieces: AsyncIterable<Buffer>): Promise<{ frames: Frame[]; error?: unknown }> {
  const frames: Frame[] = [];
  try {
    for await (const frame of framesOf(pieces)) frames.push(frame);
    return { frames };
  } catch (error) {
    return { frames, error };
  }
}

function written(frames: readonly Frame[]): Buffer {
  const chunks: Buffer[] = [];
  const socket = new Writable({
    write(chunk: Buffer, _, done) {
      chunks.push(chunk);
      done();
    },
  });
  for (const frame of frames) writeFrame(socket, frame);
  socket.end();
  return Buffer.concat(chunks);
}

const frames: Parser = {
  // Empty lines and an unfinished last line are not frames.
  spelling: 'many',
  refuses: ['malformed', 'too-large'],
  seeds: () => [
    `1 00-${'a1'.repeat(16)}-${'b2'.repeat(8)}-01 {"name":"Zoë 🔑"}\n\n2  {}\n3 `,
    `999999999999999 503 null${'\n'.repeat(130)}`,
    Buffer.from(`1 200 "${LONG}12345678"\n`, 'latin1'),
  ],
  async read(bytes) {
    const text = Buffer.from(bytes).toString('latin1').replace(LONG, FILLER);
    const input = Buffer.from(text, 'latin1');
    const whole = await readAll(piecesOf(input, () => input.length));
    // Neither the frames nor the refusal may depend on where the pieces end.
    deepStrictEqual(
      await readAll(piecesOf(input, (first) => 1 + (first % 7) * (1 + (input.length >> 8)))),
      whole,
    );
    if (whole.error !== undefined) throw whole.error;
    const lines = text.split('\n').slice(0, -1);
    const again = written(whole.frames);
    // Each line comes back byte for byte.
    deepStrictEqual(again.toString('latin1'), lines.map((line) => line && `${line}\n`).join(''));
    return again;
  },
};

export const stream = { frames };
