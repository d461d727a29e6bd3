/** The primitives of react-native-quick-crypto. It has no compression, so fflate does that in JavaScript. */
import { concatBytes, fromBase64url } from '#protocol/base';
import type { Argon2id } from '#protocol/client';
import { deflate, inflate } from '../../history/compression/fflate.ts';
import { TAG_BYTES } from '../../history/primitives.ts';
import type { NativePrimitives } from '../mobile/platform.ts';

interface Digest {
  update(data: Uint8Array): { digest(): Uint8Array };
}

interface Cipher {
  update(data: Uint8Array): Uint8Array;
  final(): Uint8Array;
}

interface Argon2Input extends Record<'memory' | 'passes' | 'parallelism' | 'tagLength', number> {
  readonly message: Uint8Array;
  readonly nonce: Uint8Array;
}

/** The parts of the default export of react-native-quick-crypto 1.1 that the SDK uses. */
export interface QuickCrypto {
  readonly Buffer: { from(bytes: Uint8Array): Uint8Array };
  getRandomValues(bytes: Uint8Array): unknown;
  createHash(algorithm: 'sha256'): Digest;
  createHmac(algorithm: 'sha256', key: Uint8Array): Digest;
  createCipheriv(
    algorithm: 'aes-256-gcm',
    key: Uint8Array,
    nonce: Uint8Array,
  ): Cipher & { getAuthTag(): Uint8Array };
  createDecipheriv(
    algorithm: 'aes-256-gcm',
    key: Uint8Array,
    nonce: Uint8Array,
  ): Cipher & { setAuthTag(tag: Uint8Array): unknown };
  createECDH(curve: 'prime256v1'): {
    setPrivateKey(scalar: Uint8Array | string): void;
    getPublicKey(): Uint8Array | string;
    computeSecret(point: unknown): Uint8Array;
  };
  verify(algorithm: 'sha256', data: Uint8Array, key: unknown, signature: Uint8Array): boolean;
  argon2(
    algorithm: 'argon2id',
    input: Argon2Input,
    done: (error: Error | null, hash: Uint8Array) => void,
  ): void;
}

/** The bytes that precede a P-256 point in a SubjectPublicKeyInfo (RFC 5480). */
const SPKI_HEADER = fromBase64url('MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgA');

/** Copies a Buffer into a plain Uint8Array, because the SDK expects `slice` to copy, and a Buffer's does not. */
const plain = (buffer: Uint8Array): Uint8Array => new Uint8Array(buffer);

export function primitivesOf(crypto: QuickCrypto): NativePrimitives {
  function ecdhOf(scalar: Uint8Array): ReturnType<QuickCrypto['createECDH']> {
    const ecdh = crypto.createECDH('prime256v1');
    ecdh.setPrivateKey(crypto.Buffer.from(scalar));
    return ecdh;
  }
  return {
    sha256: (data) => plain(crypto.createHash('sha256').update(data).digest()),
    hmac: (key, data) => plain(crypto.createHmac('sha256', key).update(data).digest()),
    publicKey: (scalar) => plain(ecdhOf(scalar).getPublicKey() as Uint8Array),
    // `computeSecret` accepts only the library's own Buffer.
    ecdh: (scalar, point) => plain(ecdhOf(scalar).computeSecret(crypto.Buffer.from(point))),
    verify(point, message, signature) {
      const key = {
        key: concatBytes(SPKI_HEADER, point),
        format: 'der',
        type: 'spki',
        dsaEncoding: 'ieee-p1363',
      };
      return crypto.verify('sha256', message, key, signature);
    },
    encrypt(key, nonce, data) {
      const cipher = crypto.createCipheriv('aes-256-gcm', key, nonce);
      return concatBytes(cipher.update(data), cipher.final(), cipher.getAuthTag());
    },
    decrypt(key, nonce, data) {
      // Check the length here, because OpenSSL accepts shorter tags.
      if (data.length < TAG_BYTES) throw new RangeError('the tag is missing');
      const cipher = crypto.createDecipheriv('aes-256-gcm', key, nonce);
      cipher.setAuthTag(data.subarray(-TAG_BYTES));
      return concatBytes(cipher.update(data.subarray(0, -TAG_BYTES)), cipher.final());
    },
    deflate,
    inflate,
  };
}

export function argon2idOf(crypto: QuickCrypto): Argon2id {
  return (message, nonce, { memoryKiB, passes, parallelism }) =>
    new Promise((resolve, reject) => {
      const input = { message, nonce, memory: memoryKiB, passes, parallelism, tagLength: 32 };
      crypto.argon2('argon2id', input, (error, hash) => (error ? reject(error) : resolve(plain(hash))));
    });
}
