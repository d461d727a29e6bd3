/**
 * The TLS key of both listeners, in a file that `holdfast witness setup` makes, or in a token of its own.
 * Trust in a log does not depend on TLS. Somebody with this key can withhold what is served, and see who asks
 * for what.
 */

import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { existsSync } from 'node:fs';
import { type KeySpec, NODE_KEYS, obtainPin, type PinOptions } from '#hsm/config';
import { requestCertificate } from '#hsm/provisioning';
import { openSigners, type Signers, type TokenConfig } from '#hsm/token';
import { readText, writeAtomically } from '#platform/system';
import { type TlsKey, tokenKey } from '#platform/tls';
import { fail } from '#protocol/base';
import type { Config } from '../config.ts';
import { obtainKey, withToken } from './provision.ts';

const TLS_KEY: KeySpec = NODE_KEYS.tls;

async function tokenOf(
  { token, public: { tlsToken } }: Config,
  pinOptions: PinOptions,
): Promise<TokenConfig | undefined> {
  if (tlsToken === undefined) return undefined;
  const { module, initString } = token;
  const pin = await obtainPin(tlsToken, { ...pinOptions, key: 'public.tlsToken' });
  return { module, label: tlsToken.label, initString, pin };
}

/**
 * Makes the key if there is none. @returns the public key, 33 bytes @throws `configuration`,
 * `token-unsuitable`
 */
export async function makeTlsKey(config: Config, pinOptions: PinOptions): Promise<Uint8Array> {
  const token = await tokenOf(config, pinOptions);
  if (token === undefined) return makeKeyFile(config.public.tlsKeyFile ?? '');
  const publicKey = await withToken(token, (opened) => obtainKey(opened, TLS_KEY));
  return publicKey ?? fail('token-unsuitable', 'the TLS key has no public half', { label: TLS_KEY.label });
}

/**
 * Makes a P-256 key in a PEM file, if the file is missing.
 * @returns the public key, 33 bytes
 * @throws `configuration`
 */
export function makeKeyFile(file: string): Uint8Array {
  if (!existsSync(file)) {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    writeAtomically(file, privateKey.export({ format: 'pem', type: 'pkcs8' }));
  }
  const { x, y, crv } = createPublicKey(parseOrFail(file)).export({ format: 'jwk' });
  if (crv !== 'P-256' || x === undefined || y === undefined)
    return fail('configuration', `public.tlsKeyFile: ${file} does not contain a P-256 key`);
  const abscissa = Uint8Array.fromBase64(x, { alphabet: 'base64url' });
  const ordinate = Uint8Array.fromBase64(y, { alphabet: 'base64url' });
  return Uint8Array.from([2 + ((ordinate.at(-1) as number) & 1), ...abscissa]);
}

function parseOrFail(file: string): KeyObject {
  try {
    return createPrivateKey(readText(file, { key: 'public.tlsKeyFile' }));
  } catch (error) {
    return fail('configuration', `public.tlsKeyFile: ${file} is not a PEM key`, {}, error);
  }
}

export interface OpenTlsKey {
  /** The key to pass to `fileCredentials`. Empty if the key is in a file, which that function reads. */
  readonly key: TlsKey;
  readonly token: Pick<Signers, 'died'> | undefined;
  close(): Promise<void>;
}

/** Opens the TLS key. @throws as `openSigners` */
export async function openTlsKey(config: Config, pinOptions: PinOptions): Promise<OpenTlsKey> {
  const location = await tokenOf(config, pinOptions);
  if (location === undefined) return { key: {}, token: undefined, close: async () => undefined };
  const token = await openSigners(location, [TLS_KEY]);
  const { key, close } = tokenKey(token.publicKeys[0] as Uint8Array, (bytes) => token.sign(TLS_KEY, bytes));
  return {
    key: { key },
    token,
    close: async () => {
      close();
      await token.close();
    },
  };
}

/** @returns PEM: a request to certify the key in this file for the host of `url` */
export function certificateRequest(keyFile: string, url: string): Promise<string> {
  const key = createPrivateKey(readText(keyFile, { key: 'public.tlsKeyFile' }));
  return requestCertificate(makeKeyFile(keyFile), url, async (bytes) =>
    sign('sha256', bytes, { key, dsaEncoding: 'ieee-p1363' }),
  );
}
