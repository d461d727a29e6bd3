/** Defines the cryptography and compression for all data of a history, and implements them with web APIs. */
import { equalBytes, fail, readAtMost, toHex } from '#protocol/base';
import { decompressZstd as decompressInJavaScript } from './compression/fzstd.ts';

/** Bytes, returned directly or as a promise. */
type Result = Uint8Array | Promise<Uint8Array>;

/**
 * The functions that an app must pass on an engine without WebCrypto. Each returns new bytes, and keeps no
 * reference to its input.
 */
export interface Primitives {
  /** HMAC-SHA-256. */
  readonly hmac: (key: Uint8Array, data: Uint8Array) => Result;
  /** AES-256-GCM with a nonce of 12 bytes. Returns the ciphertext, followed by the tag of 16 bytes. */
  readonly encrypt: (key: Uint8Array, nonce: Uint8Array, data: Uint8Array) => Result;
  /** Reverses `encrypt`. Throws if the tag is wrong. */
  readonly decrypt: (key: Uint8Array, nonce: Uint8Array, data: Uint8Array) => Result;
  /** Raw DEFLATE (RFC 1951). */
  readonly deflate: (data: Uint8Array) => Result;
  /** Reverses `deflate`. Must not produce more than `bytesMax` bytes. */
  readonly inflate: (data: Uint8Array, bytesMax: number) => Result;
  /** Makes one frame of Zstandard (RFC 8878). Without this function, backups use `deflate`. */
  readonly compressZstd?: ((data: Uint8Array) => Result) | undefined;
  /**
   * Reverses `compressZstd`, for data of this size. It must throw if the frame has a wrong checksum. By default the SDK
   * decodes in JavaScript.
   */
  readonly decompressZstd?: ((data: Uint8Array, bytes: number) => Result) | undefined;
}

export const TAG_BYTES = 16;
export const NONCE_BYTES = 12;

const source = (bytes: Uint8Array): BufferSource => bytes as Uint8Array<ArrayBuffer>;

/**
 * Returns a function that imports each key once, because an import takes longer than processing a small
 * chunk.
 */
function importer(algorithm: string | HmacImportParams, usages: KeyUsage[]) {
  const imported = new WeakMap<Uint8Array, Promise<CryptoKey>>();
  return (key: Uint8Array): Promise<CryptoKey> => {
    const found = imported.get(key) ?? crypto.subtle.importKey('raw', source(key), algorithm, false, usages);
    imported.set(key, found);
    return found;
  };
}

function transform(stream: CompressionStream, data: Uint8Array, bytesMax: number): Promise<Uint8Array> {
  const writer = stream.writable.getWriter();
  // Ignore write errors here: the reader gets the same error.
  Promise.all([writer.write(source(data)), writer.close()]).catch(() => undefined);
  return readAtMost({ body: stream.readable }, bytesMax);
}

export function webPrimitives(): Primitives {
  const hmacKey = importer({ name: 'HMAC', hash: 'SHA-256' }, ['sign']);
  const aesKey = importer('AES-GCM', ['encrypt', 'decrypt']);
  const gcm =
    (direction: 'encrypt' | 'decrypt'): Primitives['encrypt'] =>
    async (key, nonce, data) => {
      const algorithm = { name: 'AES-GCM', iv: source(nonce) };
      return new Uint8Array(await crypto.subtle[direction](algorithm, await aesKey(key), source(data)));
    };
  return {
    hmac: async (key, data) =>
      new Uint8Array(await crypto.subtle.sign('HMAC', await hmacKey(key), source(data))),
    encrypt: gcm('encrypt'),
    decrypt: gcm('decrypt'),
    deflate: (data) => transform(new CompressionStream('deflate-raw'), data, Number.POSITIVE_INFINITY),
    inflate: (data, bytesMax) => transform(new DecompressionStream('deflate-raw'), data, bytesMax),
  };
}

export const zstdDecoderOf = ({ decompressZstd }: Primitives): NonNullable<Primitives['decompressZstd']> =>
  decompressZstd ?? decompressInJavaScript;

/**
 * Runs a primitive, and catches its error.
 * @returns undefined if the primitive refuses its input
 */
export async function unlessRefused(work: () => Result): Promise<Uint8Array | undefined> {
  try {
    return await work();
  } catch {
    return undefined;
  }
}

/** The expected results for 16 zero bytes, with a key and a nonce of zeros. */
const KNOWN = {
  hmac: '853c7403937d8b6239569b184eb7993fc5f751aefcea28f2c863858e2d29c50b',
  encrypted: 'cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919',
  deflated: [0x63, 0x60, 0x40, 0x05, 0x00],
  zstd: [0x28, 0xb5, 0x2f, 0xfd, 0x24, 0x10, 0x83, 0x00, 0x00, 0x00, 0x32, 0x7c, 0x24, 0x16],
};

/**
 * The expected results with `pattern` as key, nonce and data. Zeros would not reveal an ignored key, and
 * short data would not reveal a fixed-size buffer.
 */
const LONG = {
  bytes: 70_000,
  hmac: '0fb26d39ad8a41b3fb2a5a6eda7812358f5bb313850816052dfedd4933d8d9e7',
  tag: 'e91ee15dd10b8de09ac935b6b87a35e0',
};

const pattern = (length: number): Uint8Array =>
  new Uint8Array(length).map((_, at) => (at * 139 + length) % 251);

type Tests = Partial<Record<keyof Primitives, () => Promise<boolean>>>;

function longTests({ hmac, encrypt, decrypt, deflate, inflate }: Primitives): Tests {
  const key = pattern(32);
  const nonce = pattern(NONCE_BYTES);
  const data = pattern(LONG.bytes);
  return {
    hmac: async () => toHex(await hmac(key, data)) === LONG.hmac,
    encrypt: async () => toHex((await encrypt(key, nonce, data)).subarray(data.length)) === LONG.tag,
    decrypt: async () => equalBytes(await decrypt(key, nonce, await encrypt(key, nonce, data)), data),
    deflate: async () => equalBytes(await inflate(await deflate(data), data.length), data),
  };
}

function zstdTests(primitives: Primitives): Tests {
  const { compressZstd, decompressZstd } = primitives;
  const tests: Tests = {};
  if (decompressZstd !== undefined)
    tests.decompressZstd = async () => {
      const frame = Uint8Array.from(KNOWN.zstd);
      const withWrongChecksum = Uint8Array.from(KNOWN.zstd).fill(0, -1);
      const isRefused = (await unlessRefused(() => decompressZstd(withWrongChecksum, 16))) === undefined;
      return isRefused && equalBytes(await decompressZstd(frame, 16), new Uint8Array(16));
    };
  if (compressZstd !== undefined)
    tests.compressZstd = async () => {
      const data = pattern(LONG.bytes);
      return equalBytes(await zstdDecoderOf(primitives)(await compressZstd(data), data.length), data);
    };
  return tests;
}

function shortTests({ hmac, encrypt, decrypt, deflate, inflate }: Primitives): Tests {
  const key = new Uint8Array(32);
  const nonce = new Uint8Array(NONCE_BYTES);
  // Test with a view into a larger buffer, as chunks are. Some native bridges wrongly take the whole buffer.
  const data = new Uint8Array(18).fill(1).fill(0, 1, 17).subarray(1, 17);
  return {
    hmac: async () => toHex(await hmac(key, data)) === KNOWN.hmac,
    encrypt: async () => toHex(await encrypt(key, nonce, data)) === KNOWN.encrypted,
    decrypt: async () =>
      equalBytes(await decrypt(key, nonce, await encrypt(key, nonce, data)), data) &&
      (await unlessRefused(() => decrypt(key, nonce, new Uint8Array(32)))) === undefined,
    inflate: async () => equalBytes(await inflate(Uint8Array.from(KNOWN.deflated), data.length), data),
    deflate: async () => equalBytes(await inflate(await deflate(data), data.length), data),
  };
}

const NEEDS: Record<keyof Primitives, string> = {
  hmac: 'crypto.subtle',
  encrypt: 'crypto.subtle',
  decrypt: 'crypto.subtle',
  deflate: 'CompressionStream',
  inflate: 'DecompressionStream',
  compressZstd: 'node:zlib',
  decompressZstd: 'node:zlib',
};

const checked = new WeakSet<Primitives>();

/**
 * Tests the primitives against known answers. A wrong one would write backups that no other device opens.
 * @throws `configuration`
 */
export async function checkPrimitives(primitives: Primitives): Promise<void> {
  if (checked.has(primitives)) return;
  const tests = [shortTests, longTests, zstdTests].flatMap((testsOf) => Object.entries(testsOf(primitives)));
  for (const [name, test] of tests) {
    const refuse = (cause?: unknown): never =>
      fail(
        'configuration',
        `"${name}" is missing or gives wrong results: pass one in "primitives". The default needs ${NEEDS[name as keyof Primitives]}`,
        {},
        cause,
      );
    if (!(await test().catch(refuse))) refuse();
  }
  checked.add(primitives);
}
