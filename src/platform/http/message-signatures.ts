/**
 * Requests with a signed JSON body: HTTP Message Signatures (RFC 9421) over the body's digest (RFC 9530). A
 * node signs its notices to a tenant's service with its identity key. The tenant's staff sign their requests
 * to a node.
 *
 * The signed bytes begin with `"content-digest"`, and no other statement begins with a quotation mark
 * (protocol/statements/message.ts). So neither can pass for the other.
 */
import { hash, verify } from 'node:crypto';
import { fail, type Id, toBase64url } from '#protocol/base';
import { keyId } from '#protocol/statements';
import { keyObject } from '../x509.ts';

const ALGORITHM = 'ecdsa-p256-sha256';
/** One signature, in the canonical spelling of RFC 8941 (section 4.1). */
const INPUT = /^([a-z*][\w*.-]*)=(\(([^)]*)\)(;.*))$/;
const SIGNATURE = /^([a-z*][\w*.-]*)=:([A-Za-z0-9+/=]+):$/;

export interface Signer {
  /** 33 bytes. */
  readonly publicKey: Uint8Array;
  /** ECDSA P-256 over SHA-256, 64 bytes r||s. */
  readonly sign: (bytes: Uint8Array) => Uint8Array | Promise<Uint8Array>;
  /** By default the id of the key. A node names its own id, whichever of its tokens signs. */
  readonly id?: Id;
  /** The links from the key with that id to this one, if they differ (protocol/statements/chain.ts). */
  readonly chain?: Uint8Array | undefined;
}

export const CHAIN_HEADER = 'holdfast-chain';

const digestOf = (body: string): string => `sha-256=:${hash('sha256', body, 'base64')}:`;

/** The signature base (section 2.5) for headers with these names. @param input their list, with parameters */
function baseOf(
  names: readonly string[],
  { headers }: Pick<SignedHttpMessage, 'headers'>,
  input: string,
): Uint8Array {
  const field = (name: string) => (name === '@method' ? 'POST' : headers[name]);
  return Buffer.from(
    `${names.map((name) => `"${name}": ${field(name)}\n`).join('')}"@signature-params": ${input}`,
  );
}

/** @returns the headers with which to post the body */
export async function signedHeaders(
  body: string,
  { publicKey, sign, id = keyId(publicKey), chain }: Signer,
): Promise<Record<string, string>> {
  const headers = {
    'content-type': 'application/json',
    'content-digest': digestOf(body),
    ...(chain && { [CHAIN_HEADER]: toBase64url(chain) }),
  };
  const created = Math.floor(Date.now() / 1000);
  const input = `("content-digest");created=${created};keyid="${id}";alg="${ALGORITHM}"`;
  const signature = Buffer.from(await sign(baseOf(['content-digest'], { headers }, input))).toString(
    'base64',
  );
  return { ...headers, signature: `holdfast=:${signature}:`, 'signature-input': `holdfast=${input}` };
}

export interface SignedHttpMessage {
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: string;
}

/**
 * @param keys the public keys whose signatures are accepted
 * @param current returns the key that signs for one of `keys` now. By default that key itself.
 * @returns the id of the one of `keys` @throws `not-signed`
 */
export async function signerOf(
  received: SignedHttpMessage,
  keys: readonly Uint8Array[],
  current = (key: Uint8Array) => key,
): Promise<Id> {
  const { headers, body } = received;
  const [, label, input = '', list = '', parameters = ''] =
    INPUT.exec(String(headers['signature-input'])) ?? [];
  const [, signedLabel, signature = ''] = SIGNATURE.exec(String(headers['signature'])) ?? [];
  const parameter = (name: string) => new RegExp(`;${name}="?([^";]*)`).exec(parameters)?.[1];
  const names = list.replaceAll('"', '').split(' ');
  const key = keys.find((key) => keyId(key) === parameter('keyid'));
  const isFit =
    label === signedLabel &&
    names.includes('content-digest') &&
    headers['content-digest'] === digestOf(body) &&
    parameter('created') !== undefined &&
    (parameter('alg') ?? ALGORITHM) === ALGORITHM &&
    Number(parameter('expires') ?? Infinity) >= Date.now() / 1000;
  const base = baseOf(names, received, input);
  if (
    key &&
    isFit &&
    verify(
      'sha256',
      base,
      { key: keyObject(current(key)), dsaEncoding: 'ieee-p1363' },
      Buffer.from(signature, 'base64'),
    )
  )
    return keyId(key);
  return fail('not-signed', 'nobody with a known key signed this body (RFC 9421)');
}
