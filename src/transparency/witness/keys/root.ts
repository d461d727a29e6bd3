/** The witness's root key. Its token is open only while `witness init` or `witness join` runs. */

import type { KeySpec, PinOptions } from '#hsm/config';
import { withPin } from '#hsm/token';
import { fail } from '#protocol/base';
import type { LogConfig } from '../config.ts';
import { obtainKey, withToken } from './provision.ts';

/** The same key label as in ceremonies, so that the ceremony `next-root` can use this token too. */
const ROOT_KEY: KeySpec = { label: 'holdfast-root', kind: 'ed25519' };

export interface RootKey {
  readonly publicKey: Uint8Array;
  readonly sign: (bytes: Uint8Array) => Promise<Uint8Array>;
}

/**
 * Runs `work` with the root key, which it creates if the token has none. @throws `configuration`; errors of the
 * token
 */
export async function withRootKey<T>(
  { rootToken }: LogConfig,
  pinOptions: PinOptions,
  work: (key: RootKey) => T | Promise<T>,
): Promise<T> {
  const token =
    rootToken ?? fail('configuration', "log.rootToken: name the token of this witness's root key");
  return withToken(await withPin(token, { ...pinOptions, key: 'log.rootToken' }), async (opened) => {
    const publicKey =
      (await obtainKey(opened, ROOT_KEY)) ?? fail('token-unsuitable', 'the root key has no public half');
    return work({ publicKey, sign: (bytes) => opened.sign(ROOT_KEY, bytes) });
  });
}
