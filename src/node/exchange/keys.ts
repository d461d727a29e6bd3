/** The keys of an exchange, in a file that only its user can read. Several exchanges may share a copy. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  calculateJwkThumbprint,
  EncryptJWT,
  exportJWK,
  generateKeyPair,
  importJWK,
  type JWK,
  jwtDecrypt,
  SignJWT,
} from 'jose';
import { writeAtomically } from '#platform/system';
import { fail, fromBase64url, systemRandom, toBase64url } from '#protocol/base';
import * as v from '#protocol/schema';

const keyFile = v.strictObject({
  signing: v.strictObject({
    kty: v.literal('EC'),
    crv: v.literal('P-256'),
    x: v.string(),
    y: v.string(),
    d: v.string(),
    kid: v.string(),
  }),
  /** 32 bytes in base64url. */
  sealing: v.pipe(v.string(), v.length(43)),
});

export interface Keys {
  /** RFC 7517, section 5. */
  readonly published: { readonly keys: readonly JWK[] };
  sign(claims: object, lifetime: string): Promise<string>;
  /** Encrypts claims, so that somebody else can store them and only this exchange can read them. */
  seal(claims: Readonly<Record<string, string>>): Promise<string>;
  /** @throws a jose error if this exchange did not seal the value */
  open(sealed: string): Promise<Readonly<Record<string, unknown>>>;
}

const FILE = 'keys.json';

/** Makes the keys if there are none. @throws `configuration` if the file is damaged */
export async function keysIn(folder: string): Promise<Keys> {
  const file = join(folder, FILE);
  if (!existsSync(file)) writeAtomically(file, JSON.stringify(await newKeys()));
  return existingKeysIn(folder);
}

/** @throws `configuration` if the file is missing or damaged */
export async function existingKeysIn(folder: string): Promise<Keys> {
  const file = join(folder, FILE);
  if (!existsSync(file))
    fail('configuration', `${file} is missing: the first start of the exchange makes it`);
  const read = v.examine(keyFile, parseOrUndefined(readFileSync(file, 'utf8')));
  if (!read.success)
    return fail(
      'configuration',
      `${file} is damaged. Without it the exchange makes new keys, and people sign in again`,
    );
  const { d: _, ...publicKey } = read.output.signing;
  const signing = await importJWK(read.output.signing, 'ES256');
  const sealing = fromBase64url(read.output.sealing);
  return {
    published: { keys: [{ ...publicKey, alg: 'ES256', use: 'sig' }] },
    sign: (claims, lifetime) =>
      new SignJWT({ ...claims })
        .setProtectedHeader({ alg: 'ES256', kid: publicKey.kid, typ: 'at+jwt' })
        .setIssuedAt()
        .setExpirationTime(lifetime)
        .sign(signing),
    seal: (claims) =>
      new EncryptJWT(claims).setProtectedHeader({ alg: 'dir', enc: 'A256GCM' }).encrypt(sealing),
    open: async (sealed) => (await jwtDecrypt(sealed, sealing)).payload,
  };
}

function parseOrUndefined(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

async function newKeys(): Promise<v.Input<typeof keyFile>> {
  const { privateKey } = await generateKeyPair('ES256', { extractable: true });
  const jwk = await exportJWK(privateKey);
  return v.parse(keyFile, {
    signing: { ...jwk, kid: await calculateJwkThumbprint(jwk) },
    sealing: toBase64url(systemRandom(32)),
  });
}
