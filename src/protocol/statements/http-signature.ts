/**
 * Reads requests with a signed JSON body: HTTP Message Signatures (RFC 9421) over the body's digest (RFC 9530). A
 * node signs its notices to a tenant's service with its identity key. The tenant's staff sign their requests
 * to a node.
 *
 * The signed bytes begin with `"content-digest"`, and no other statement begins with a quotation mark
 * (message.ts). So neither can pass for the other.
 */
import { fromBase64, toBase64 } from '../base/base64.ts';
import { idToBytes, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { hash } from './signed.ts';

export const HTTP_ALGORITHM = 'ecdsa-p256-sha256';
/** The header that carries the key chain of a node whose token was replaced (chain.ts), in base64url. */
export const CHAIN_HEADER = 'holdfast-chain';

/** One signature, in the canonical spelling of RFC 8941 (section 4.1). */
const INPUT = /^([a-z*][\w*.-]*)=(\(([^)]*)\)(;.*))$/;
/** 64 bytes, r||s. */
const SIGNATURE = /^([a-z*][\w*.-]*)=:([A-Za-z0-9+/]{85}[AQgw])={0,2}:$/;

/** Returns the value of a header, given its name in lower case. */
export type HeaderOf = (name: string) => string | undefined;

export const contentDigest = (body: Uint8Array): string => `sha-256=:${toBase64(idToBytes(hash(body)))}:`;

/** Returns the signature base (section 2.5) for headers with these names. @param input their list, with parameters */
export function signatureBase(names: readonly string[], header: HeaderOf, input: string): Uint8Array {
  const field = (name: string) => (name === '@method' ? 'POST' : header(name));
  return utf8(`${names.map((name) => `"${name}": ${field(name)}\n`).join('')}"@signature-params": ${input}`);
}

export interface HttpSignature {
  readonly keyId: string | undefined;
  readonly base: Uint8Array;
  readonly signature: Uint8Array;
}

/**
 * Checks everything about a request's signature that needs no key. The caller verifies `signature` over
 * `base`.
 * @throws `not-signed`
 */
export function readHttpSignature(header: HeaderOf, body: Uint8Array, nowMs: number): HttpSignature {
  const [, label, input = '', list = '', parameters = ''] = INPUT.exec(header('signature-input') ?? '') ?? [];
  const [, signedLabel, signature] = SIGNATURE.exec(header('signature') ?? '') ?? [];
  const parameter = (name: string) => new RegExp(`;${name}="?([^";]*)`).exec(parameters)?.[1];
  const names = list.replaceAll('"', '').split(' ');
  const isFit =
    label === signedLabel &&
    names.includes('content-digest') &&
    parameter('created') !== undefined &&
    (parameter('alg') ?? HTTP_ALGORITHM) === HTTP_ALGORITHM &&
    Number(parameter('expires') ?? Infinity) >= nowMs / 1000;
  if (!isFit || signature === undefined)
    return fail('not-signed', 'the request has no valid signature over its content-digest (RFC 9421)');
  if (header('content-digest') !== contentDigest(body))
    fail(
      'not-signed',
      'the body differs from its content-digest: it was changed, or parsed and written again',
    );
  return {
    keyId: parameter('keyid'),
    base: signatureBase(names, header, input),
    signature: fromBase64(`${signature}==`),
  };
}
