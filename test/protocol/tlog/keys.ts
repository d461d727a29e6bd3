/**
 * Ed25519 keys in software, in place of the tokens of logs and cosigners. The same seed gives the same key.
 */
import { createPrivateKey, sign } from 'node:crypto';
import { sha256 } from '@noble/hashes/sha2.js';
import { fromBase64url, utf8 } from '../../../src/protocol/base/bytes.ts';
import {
  COSIGNATURE_KEY,
  makeVkey,
  NOTE_KEY,
  type SignBytes,
  type Vkey,
  type VkeyType,
} from '../../../src/protocol/tlog/vkey.ts';

export interface LogKey {
  readonly vkey: Vkey;
  readonly sign: SignBytes;
}

/** What precedes the private key in PKCS#8 (RFC 8410, section 7). */
const PKCS8_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');

/** In OpenSSL, because generated tests sign thousands of checkpoints. */
export function ed25519Key(seed: string) {
  const der = Buffer.concat([PKCS8_PREFIX, sha256(utf8(seed))]);
  const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
  return {
    publicKey: fromBase64url(key.export({ format: 'jwk' }).x!),
    sign: (bytes: Uint8Array) => Uint8Array.from(sign(null, bytes, key)),
  };
}

function softwareKey(name: string, type: VkeyType, seed: string): LogKey {
  const key = ed25519Key(seed);
  return { vkey: makeVkey(name, type, key.publicKey), sign: async (bytes) => key.sign(bytes) };
}

export const noteKey = (name: string, seed = name): LogKey => softwareKey(name, NOTE_KEY, `note ${seed}`);
export const cosignatureKey = (name: string, seed = name): LogKey =>
  softwareKey(name, COSIGNATURE_KEY, `cosignature ${seed}`);
