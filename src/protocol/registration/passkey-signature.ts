/**
 * Verifies the signature of a passkey without WebCrypto, which React Native lacks. A client uses it to find
 * out whether nodes will accept a new passkey. Nodes use OpenSSL.
 */

import '../base/text-encoder.ts';
import { DER } from '@noble/curves/abstract/der.js';
import { pow } from '@noble/curves/abstract/modular.js';
import { p256 } from '@noble/curves/nist.js';
import { bytesToNumberBE } from '@noble/curves/utils.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { hexToBytes } from '@noble/hashes/utils.js';
import { concatBytes, toHex } from '../base/bytes.ts';
import type { PasskeyCredential } from './passkey-credential.ts';

type Algorithm = PasskeyCredential['algorithm'];
type VerifyBytes = (key: Uint8Array, message: Uint8Array, signature: Uint8Array) => boolean;

const INTEGER = 0x02;
const BIT_STRING = 0x03;
const SEQUENCE = 0x30;
const { decode } = DER._tlv;

/** The contents of AlgorithmIdentifier: RFC 5480, RFC 8410 and RFC 3279. */
const P256 = '06072a8648ce3d020106082a8648ce3d030107';
const ALGORITHMS = new Map<string, Algorithm>([
  [P256, 'ES256'],
  ['06032b6570', 'EdDSA'],
  ['06092a864886f70d0101010500', 'RS256'],
]);
/** DigestInfo of SHA-256 up to the digest (RFC 8017, section 9.2). */
const SHA256_INFO = '3031300d060960864801650304020105000420';

function parseSpki(spki: Uint8Array) {
  const { v: identifier, l: rest } = decode(SEQUENCE, decode(SEQUENCE, spki).v);
  return { algorithm: ALGORITHMS.get(toHex(identifier)), key: decode(BIT_STRING, rest).v.subarray(1) };
}

/**
 * @param given SubjectPublicKeyInfo, or x and y of P-256 alone, as react-native-passkeys gives them on iOS
 * @returns undefined unless nodes verify signatures of this key
 */
export function readPasskeyKey(
  given: Uint8Array,
): Pick<PasskeyCredential, 'algorithm' | 'publicKey'> | undefined {
  const publicKey = given.length === 64 ? concatBytes(hexToBytes(`30593013${P256}03420004`), given) : given;
  try {
    const { algorithm } = parseSpki(publicKey);
    return algorithm && { algorithm, publicKey };
  } catch {
    return undefined;
  }
}

/** @throws if the key or the signature is malformed */
export function isSignedByPasskey(
  spki: Uint8Array,
  message: Uint8Array,
  signature: Uint8Array,
  verifyEd25519: VerifyBytes,
): boolean {
  const { algorithm, key } = parseSpki(spki);
  if (algorithm === 'ES256') return p256.verify(signature, message, key, { format: 'der', lowS: false });
  return (algorithm === 'EdDSA' ? verifyEd25519 : verifyRsa)(key, message, signature);
}

/** RSASSA-PKCS1-v1_5 with SHA-256, by encoding and comparing (RFC 8017, section 8.2.2). */
function verifyRsa(key: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean {
  const { v: modulus, l: rest } = decode(INTEGER, decode(SEQUENCE, key).v);
  const n = bytesToNumberBE(modulus);
  const e = bytesToNumberBE(decode(INTEGER, rest).v);
  const s = bytesToNumberBE(signature);
  const length = Math.ceil(n.toString(16).length / 2);
  const end = `00${SHA256_INFO}${toHex(sha256(message))}`;
  const expected = BigInt(`0x0001${end.padStart(2 * (length - 2), 'f')}`);
  return signature.length === length && s < n && pow(s, e, n) === expected;
}
