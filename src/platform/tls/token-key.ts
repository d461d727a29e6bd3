/**
 * TLS keys that stay in a token. OpenSSL gets a text in place of the key, and asks this file for each
 * signature of a handshake (provider.c). The token's own threads sign, so TLS recovers with them after an
 * outage.
 */
import { Socket } from 'node:net';
import { uncompress } from '../openssl/curve.ts';
import { channel } from './native.ts';

/** A handshake that waits holds up all other TLS connections of the process. */
const LIMIT_MS = 1_000;
/** A byte that says whether there is a signature, and the signature. */
const REPLY_BYTES = 65;

export interface TokenKey {
  /** For the option `key` of a TLS context. Only the TLS thread can sign with it. */
  readonly key: string;
  /** Refuses all signatures from now on. */
  close(): void;
}

/**
 * @param publicKey 33 bytes, P-256
 * @param sign signs SHA-256(bytes) and returns r || s, 64 bytes
 */
export function tokenKey(publicKey: Uint8Array, sign: (bytes: Uint8Array) => Promise<Uint8Array>): TokenKey {
  const [ours, theirs] = channel();
  const socket = new Socket({ fd: ours, readable: true, writable: true }).unref();
  let isSigning = false;
  const answer = async (bytes: Uint8Array): Promise<Uint8Array> => {
    const refused = new Uint8Array(REPLY_BYTES);
    // While an HSM hangs, only the first handshake waits for it.
    if (isSigning) return refused;
    isSigning = true;
    const signed = sign(bytes)
      .then(
        (signature) => Uint8Array.of(1, ...signature),
        () => refused,
      )
      .finally(() => {
        isSigning = false;
      });
    return Promise.race([
      signed,
      new Promise<Uint8Array>((resolve) => setTimeout(resolve, LIMIT_MS, refused).unref()),
    ]);
  };
  // Requests arrive one at a time and in one piece: a two-byte length, then the bytes to sign.
  socket.on(
    'data',
    (request) => void answer(request.subarray(2)).then((reply) => socket.writable && socket.write(reply)),
  );
  socket.on('error', () => socket.destroy());
  const close = (): void => {
    process.off('exit', close);
    // The other socket stays open, because a TLS context may still hold its descriptor.
    socket.destroy();
  };
  // `process.exit` waits for the TLS thread, which would wait for ever for a signature from this one.
  process.on('exit', close);
  const point = Buffer.from(uncompress(publicKey)).toString('hex');
  return {
    key: `-----BEGIN HOLDFAST TOKEN KEY-----\n${theirs} ${point}\n-----END HOLDFAST TOKEN KEY-----\n`,
    close,
  };
}
