/**
 * A double of react-native-quick-crypto 1.1.7, written from its ecdh.ts, cipher.ts, keys/signVerify.ts and argon2.ts.
 * Untried against the real module.
 */
import type { Libraries } from '../../../src/client/platforms/react-native/index.ts';

type Bytes = Uint8Array;
type QuickCrypto = Libraries['crypto'];

/** Stands for OpenSSL. */
export interface Algorithms {
  random(bytes: Bytes): Bytes;
  sha256(data: Bytes): Bytes;
  hmac(key: Bytes, data: Bytes): Bytes;
  encrypt(key: Bytes, nonce: Bytes, data: Bytes): Bytes;
  decrypt(key: Bytes, nonce: Bytes, data: Bytes): Bytes;
  publicKey(scalar: Bytes): Bytes;
  ecdh(scalar: Bytes, point: Bytes): Bytes;
  verify(point: Bytes, message: Bytes, signature: Bytes): boolean;
  argon2id(input: Parameters<QuickCrypto['argon2']>[1]): Promise<Bytes>;
}

const buffers = new WeakSet<object>();

/** Its `slice` shares the memory, as in Node. */
function bufferOf(bytes: Bytes): Bytes {
  const buffer = new Uint8Array(bytes);
  buffers.add(buffer);
  return Object.assign(buffer, { slice: buffer.subarray });
}

export function quickCrypto(algorithms: Algorithms): QuickCrypto {
  const digestOf = (compute: (data: Bytes) => Bytes) => ({
    update: (data: Bytes) => ({ digest: () => bufferOf(compute(data)) }),
  });
  return {
    Buffer: { from: bufferOf },
    getRandomValues: algorithms.random,
    createHash: () => digestOf(algorithms.sha256),
    createHmac: (_, key) => digestOf((data) => algorithms.hmac(key, data)),
    createCipheriv(_, key, nonce) {
      let sealed: Bytes;
      let tag: Bytes;
      return {
        update(data) {
          sealed = algorithms.encrypt(key, nonce, data);
          return bufferOf(sealed.subarray(0, -16));
        },
        final() {
          tag = sealed.subarray(-16);
          return bufferOf(new Uint8Array());
        },
        getAuthTag: () => bufferOf(tag),
      };
    },
    createDecipheriv(_, key, nonce) {
      let tag: Bytes;
      let isGenuine = false;
      return {
        setAuthTag(given) {
          tag = given;
        },
        // Only `final` tells of a wrong tag.
        update(data) {
          const sealed = new Uint8Array(data.length + tag.length);
          sealed.set(data);
          sealed.set(tag, data.length);
          try {
            const plain = algorithms.decrypt(key, nonce, sealed);
            isGenuine = true;
            return bufferOf(plain);
          } catch {
            return bufferOf(data);
          }
        },
        final() {
          if (!isGenuine) throw new Error('Cipher final failed');
          return bufferOf(new Uint8Array());
        },
      };
    },
    createECDH() {
      let scalar: Bytes;
      return {
        setPrivateKey(given: Bytes) {
          scalar = new Uint8Array(given);
        },
        getPublicKey: () => bufferOf(algorithms.publicKey(scalar)),
        computeSecret(point: Bytes) {
          if (!buffers.has(point)) throw new TypeError('Invalid otherPublicKey type');
          return bufferOf(algorithms.ecdh(scalar, point));
        },
      };
    },
    verify: (_, data, { key, dsaEncoding }: { key: Bytes; dsaEncoding: string }, signature) =>
      dsaEncoding === 'ieee-p1363' && algorithms.verify(key.subarray(26), data, signature),
    argon2: (_, input, done) => void algorithms.argon2id(input).then((hash) => done(null, bufferOf(hash))),
  };
}
