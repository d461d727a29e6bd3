/**
 * The operator's keys, which are in tokens: the cosigning key for checkpoints, the entry-signing keys,
 * and the TLS key that the witness knows. Entry-signing keys are open only while they sign.
 */

import { type KeySpec, NODE_KEYS, type PinOptions } from '#hsm/config';
import { openSigner, withPin } from '#hsm/token';
import { readText } from '#platform/system';
import { tokenKey } from '#platform/tls';
import { equalBytes, fail } from '#protocol/base';
import type { SignBytes, Vkey } from '#protocol/notes';
import type { WebOptions } from './clients/https.ts';
import type { OperatorConfig } from './config.ts';

/** The operator's key that countersigns checkpoints. It never signs entries. */
export const OPERATOR_KEY: KeySpec = { label: 'holdfast-operator', kind: 'ed25519' };
/** The default entry-signing key, if the configuration names no other. */
export const RELEASE_KEY: KeySpec = { label: 'holdfast-release', kind: 'ed25519' };

export interface CosigningKey {
  readonly sign: SignBytes;
  close(): Promise<void>;
}

/**
 * Opens the operator's key that countersigns checkpoints.
 * @param vkey the operator's key in the roots
 * @throws `configuration` if the token has another key
 */
export async function openCosigningKey(
  { token }: OperatorConfig,
  vkey: Vkey,
  pinOptions: PinOptions,
): Promise<CosigningKey> {
  const signer = await openSigner(await withPin(token, pinOptions), OPERATOR_KEY);
  if (equalBytes(signer.publicKey, vkey.key))
    return { sign: (bytes) => signer.sign(bytes), close: () => signer.close() };
  await signer.close();
  return fail('configuration', "token: its cosigning key is not the operator's key of the roots", {
    label: token.label,
  });
}

/**
 * Signs with the available entry-signing keys, one token after the other, until there are enough signatures.
 * @param wanted the entry-signing keys of the roots
 * @returns the results of `sign`, one for each key
 * @throws `configuration` if too few of the roots' keys are available
 */
export async function signWithReleaseKeys<T>(
  { release }: OperatorConfig,
  wanted: { readonly threshold: number; readonly keys: readonly Vkey[] },
  sign: (vkey: Vkey, signBytes: SignBytes) => Promise<T>,
  pinOptions: PinOptions,
): Promise<T[]> {
  const signed = new Map<string, T>();
  for (const [i, { key, ...location }] of release.entries()) {
    if (signed.size === wanted.threshold) break;
    const signer = await openSigner(await withPin(location, { ...pinOptions, key: `release.${i}` }), {
      ...RELEASE_KEY,
      label: key,
    });
    await using cleanup = new AsyncDisposableStack();
    cleanup.defer(() => signer.close());
    const vkey = wanted.keys.find((key) => equalBytes(key.key, signer.publicKey));
    if (vkey !== undefined && !signed.has(vkey.text))
      signed.set(vkey.text, await sign(vkey, (bytes) => signer.sign(bytes)));
  }
  if (signed.size < wanted.threshold)
    fail('configuration', 'release: fewer entry-signing keys are available than the roots require', {
      wanted: wanted.threshold,
      found: signed.size,
    });
  return [...signed.values()];
}

export interface OperatorTls {
  readonly credentials: NonNullable<WebOptions['credentials']>;
  close(): Promise<void>;
}

/** Opens the TLS certificate and key for the witness. */
export async function openTls(
  { tls: { certificateFile, keyFile, token } }: OperatorConfig,
  pinOptions: PinOptions,
): Promise<OperatorTls> {
  const cert = readText(certificateFile, { key: 'tls.certificateFile' });
  if (token === undefined)
    return {
      credentials: { cert, key: readText(keyFile ?? '', { key: 'tls.keyFile' }) },
      close: async () => undefined,
    };
  const location = await withPin(token, { ...pinOptions, key: 'tls.token' });
  const opened = await openSigner(location, NODE_KEYS.tls);
  const { key, close } = tokenKey(opened.publicKey, opened.sign);
  return {
    credentials: { cert, key, isInToken: true },
    close: async () => {
      close();
      await opened.close();
    },
  };
}
