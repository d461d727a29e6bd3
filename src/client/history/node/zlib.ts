/**
 * Implements raw DEFLATE with one zlib context for all chunks. `deflateRawSync` builds a stream for each
 * call. That takes as long as a small chunk does, and those streams survive minor collections, so V8 grows
 * its young generation.
 */
import {
  constants,
  createDeflateRaw,
  createInflateRaw,
  type DeflateRaw,
  deflateRawSync,
  type InflateRaw,
  inflateRawSync,
} from 'node:zlib';

type Region = [bytes: Uint8Array, offset: number, length: number];

/**
 * A zlib stream with members that Node does not document. If they are missing, the documented functions are
 * used instead.
 */
type Stream = (DeflateRaw | InflateRaw) & {
  readonly _handle?: { writeSync?(flush: number, ...inputAndOutput: [...Region, ...Region]): void };
  /** The first element is the number of bytes that are still free in the output buffer. */
  readonly _writeState?: Uint32Array;
};

const FASTEST = { level: 1 };

class Context {
  readonly #create: () => Stream;
  #stream: Stream | undefined;
  #output = new Uint8Array();

  constructor(create: () => Stream) {
    this.#create = create;
  }

  /**
   * Compresses or decompresses the input in one call.
   * @returns undefined if this runtime has other internals
   */
  run(input: Uint8Array, bytesMax: number): Uint8Array | undefined {
    // Create a new stream if bad input has destroyed the last one. Ignore its error event, because the error
    // is thrown below.
    if (this.#stream?.destroyed !== false) this.#stream = this.#create().on('error', () => undefined);
    const { _handle: handle, _writeState: state } = this.#stream;
    if (handle?.writeSync === undefined || state === undefined) return undefined;
    const room = bytesMax + 1;
    if (this.#output.length < room) this.#output = new Uint8Array(room);
    this.#stream.reset();
    handle.writeSync(constants.Z_FINISH, input, 0, input.length, this.#output, 0, room);
    if (this.#stream.errored) throw this.#stream.errored;
    const [roomLeft] = state;
    if (!roomLeft) throw new RangeError(`the result has more than ${bytesMax} bytes`);
    return this.#output.slice(0, room - roomLeft);
  }
}

const deflater = new Context(() => createDeflateRaw(FASTEST));
const inflater = new Context(createInflateRaw);

/**
 * Returns an upper bound of the compressed size: at worst a byte takes nine bits, and blocks have headers.
 */
const deflatedBytesMax = (bytes: number): number => bytes + Math.ceil(bytes / 4) + 64;

export const deflate = (data: Uint8Array): Uint8Array =>
  deflater.run(data, deflatedBytesMax(data.length)) ?? deflateRawSync(data, FASTEST);

export const inflate = (data: Uint8Array, bytesMax: number): Uint8Array =>
  inflater.run(data, bytesMax) ?? inflateRawSync(data, { maxOutputLength: bytesMax });
