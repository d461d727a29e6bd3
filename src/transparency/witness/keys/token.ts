/**
 * The witness's keys, in their own token: one for the log, and one for cosignatures. `holdfast witness setup`
 * (setup.ts) makes them once. The log's key signs only checkpoints of this log, and the witness key signs only what
 * cosigner/cosigner.ts has recorded. If the configuration asks for it, the token also has the secret from which
 * ml-dsa.ts derives its key.
 */

import type { KeySpec, PinOptions } from '#hsm/config';
import type { RemoteToken } from '#hsm/provisioning';
import { openSigners, type Signers, withPin } from '#hsm/token';
import { fail } from '#protocol/base';
import { COSIGNATURE_KEY, makeVkey, NOTE_KEY, type SignBytes, type Vkey } from '#protocol/notes';
import type { Config } from '../config.ts';
import { type MlDsaKey, mlDsaKey, SEED_LABEL } from './ml-dsa.ts';
import { obtainKey } from './provision.ts';

export const logKey = ({ keys }: Config): KeySpec => ({ label: keys.log, kind: 'ed25519' });
export const witnessKey = ({ keys }: Config): KeySpec => ({ label: keys.witness, kind: 'ed25519' });
export const mlDsaSecret = ({ keys }: Config): KeySpec | undefined =>
  keys.mlDsa === undefined ? undefined : { label: keys.mlDsa, kind: 'mac' };

export interface WitnessKeys {
  /** The Ed25519 cosignature key (signed-note type 0x04). */
  readonly witness: Vkey;
  /**
   * The log's Ed25519 key (signed-note type 0x01), named after the log's origin. Only if the witness keeps a log.
   */
  readonly log?: Vkey;
  /** The ML-DSA-44 cosignature key (signed-note type 0x06). Only if the configuration has `keys.mlDsa`. */
  readonly mlDsa?: Vkey;
}

const specsOf = (config: Config): KeySpec[] => [
  witnessKey(config),
  ...(config.log === undefined ? [] : [logKey(config)]),
];

/**
 * Turns public keys into vkeys, with the names from the configuration. @param publicKeys in the order of `specsOf`
 */
function toVkeys(
  { name, log: logConfig }: Config,
  [witness, log]: readonly (Uint8Array | undefined)[],
  mlDsa: MlDsaKey | undefined,
): WitnessKeys {
  if (witness === undefined)
    return fail('token-unsuitable', 'the witness key in the token has no public half');
  return {
    witness: makeVkey(name, COSIGNATURE_KEY, witness),
    ...(logConfig && log && { log: makeVkey(logConfig.origin, NOTE_KEY, log) }),
    ...(mlDsa && { mlDsa: mlDsa.vkey }),
  };
}

/**
 * Makes the missing keys, and never replaces one. @throws `token-unsuitable` if a key was not made inside the
 * token
 */
export async function makeKeys(token: RemoteToken, config: Config): Promise<WitnessKeys> {
  const publicKeys: (Uint8Array | undefined)[] = [];
  for (const spec of specsOf(config)) publicKeys.push(await obtainKey(token, spec));
  const secret = mlDsaSecret(config);
  if (secret !== undefined) await obtainKey(token, secret);
  return toVkeys(config, publicKeys, secret && mlDsaKey(config.name, await token.sign(secret, SEED_LABEL)));
}

export interface WitnessToken extends Pick<Signers, 'state' | 'died' | 'keep' | 'kept' | 'close'> {
  readonly keys: WitnessKeys;
  readonly signAsWitness: SignBytes;
  readonly signAsLog: SignBytes;
  readonly mlDsa: MlDsaKey | undefined;
}

/** @throws `token-unsuitable` naming a missing key; `token-unavailable`, `configuration` */
export async function openWitnessToken(config: Config, pinOptions: PinOptions): Promise<WitnessToken> {
  const signers = await openSigners(await withPin(config.token, pinOptions), specsOf(config));
  try {
    const secret = mlDsaSecret(config);
    const mlDsa = secret && mlDsaKey(config.name, await signers.sign(secret, SEED_LABEL));
    return Object.assign(signers, {
      keys: toVkeys(config, signers.publicKeys, mlDsa),
      signAsWitness: (bytes: Uint8Array) => signers.sign(witnessKey(config), bytes),
      signAsLog: (bytes: Uint8Array) => signers.sign(logKey(config), bytes),
      mlDsa,
    });
  } catch (error) {
    await signers.close();
    throw error;
  }
}
