/** The witness's root key. Its token is open only while `witness init` or `witness join` runs. */

import type { KeySpec, PinOptions } from '#hsm/config';
import { openCreation } from '#hsm/provisioning';
import { withPin } from '#hsm/token';
import { fail } from '#protocol/base';
import type { LogConfig } from '../config.ts';

/** As in ceremonies, so that `next-root` can use this token too. */
const ROOT_KEY: KeySpec = { label: 'holdfast-root', kind: 'ed25519' };

export interface RootKey {
  readonly publicKey: Uint8Array;
  readonly sign: (bytes: Uint8Array) => Uint8Array;
}

/** Makes the key if the token has none. @throws `configuration`; errors of the token */
export async function withRootKey<T>(
  { rootToken }: LogConfig,
  pinOptions: PinOptions,
  work: (key: RootKey) => T,
): Promise<T> {
  const token =
    rootToken ?? fail('configuration', "log.rootToken: name the token of this witness's root key");
  const creation = openCreation(await withPin(token, { ...pinOptions, key: 'log.rootToken' }));
  try {
    if (!creation.has(ROOT_KEY)) creation.createKey(ROOT_KEY);
    const publicKey =
      creation.readBack(ROOT_KEY).publicKey ?? fail('token-unsuitable', 'the root key has no public half');
    return work({ publicKey, sign: (bytes) => creation.sign(ROOT_KEY, bytes) });
  } finally {
    creation.close();
  }
}
