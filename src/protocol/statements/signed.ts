/**
 * A statement with its signature. It is sent and stored as the bytes that were signed. Its contents are
 * always read from those bytes, never from a copy beside them.
 *
 * JSON: { "signed": base64url, "signature": base64url (64 bytes r||s) }, and "chain" from a successor
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { equalBytes, type Id, idFromBytes } from '../base/bytes.ts';
import { fail, HoldfastError } from '../base/errors.ts';
import { decodeMessage, encodeMessage, type Message, type MessageType } from './message.ts';

/** ECDSA P-256 over SHA-256(bytes); the public key is 33 bytes compressed, the signature 64 bytes r||s. */
export type Verify = (publicKey: Uint8Array, bytes: Uint8Array, signature: Uint8Array) => boolean;
export type Sign = (bytes: Uint8Array) => Uint8Array;

export interface Signed {
  readonly bytes: Uint8Array;
  readonly signature: Uint8Array;
  /** Only from a node whose token was replaced: the links to the key that signed (chain.ts). */
  readonly chain?: Uint8Array;
}

/** The id of a signing key: SHA-256 of its 33 bytes. */
export function keyId(publicKey: Uint8Array): Id {
  return hash(publicKey);
}

let sha256Id = (bytes: Uint8Array): Id => idFromBytes(sha256(bytes));

export function hash(bytes: Uint8Array): Id {
  return sha256Id(bytes);
}

/**
 * Replaces the SHA-256 of `hash` by a faster one, for the whole process. Only platform/openssl/hash.ts and
 * device/native-primitives.ts call this.
 */
export function setHash(faster: (bytes: Uint8Array) => Id): void {
  sha256Id = faster;
}

export function signMessage<T extends MessageType>(type: T, message: Message<T>, sign: Sign): Signed {
  const bytes = encodeMessage(type, message);
  return { bytes, signature: sign(bytes) };
}

/**
 * Verifies a signed statement and returns its contents.
 * @param keyOf returns the public key of a signer id, if the id may sign here
 * @throws `malformed`, `wrong-fleet`, `not-signed`
 */
export function verifySigned<T extends MessageType>(
  type: T,
  { bytes, signature, chain }: Signed,
  fleet: Id,
  keyOf: (signer: Id) => Uint8Array | undefined,
  verify: Verify,
): Message<T> {
  const message = decodeMessage(type, bytes);
  // Two fleets may share an operator, or even nodes. Without this check, anybody could replay a statement of one
  // fleet in the other.
  if (message.fleet !== fleet) fail('wrong-fleet', `expected a ${type} of this fleet`);
  // Refuse a chain here, because the signature does not cover it. A hostile server could add one to a stored
  // statement, which clients of earlier releases could then no longer parse.
  if (chain !== undefined) fail('malformed', `this ${type} must have no chain`);
  const key = keyOf(message.signer);
  if (key === undefined) fail('not-signed', `the signer of this ${type} is not authorised here`);
  if (signature.length !== 64 || !verify(key, bytes, signature))
    fail('not-signed', `the signature of this ${type} does not verify`);
  return message;
}

/** Runs a check of untrusted data. Returns undefined if the check rejects it. Alarms and bugs still throw. */
export function tryVerify<T>(check: () => T): T | undefined {
  try {
    return check();
  } catch (error) {
    if (error instanceof HoldfastError && error.code !== 'alarm') return undefined;
    throw error;
  }
}

/** Tells whether a statement has all of the expected field values. */
export function matches<T extends object>(statement: T, expected: NoInfer<Partial<T>>): boolean {
  return Object.entries(expected).every(([field, value]) => {
    const actual = statement[field as keyof T];
    const areBytes = actual instanceof Uint8Array && value instanceof Uint8Array;
    return areBytes ? equalBytes(actual, value) : actual === value;
  });
}
