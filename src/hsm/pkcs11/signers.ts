/** A token with signing keys and without counters: for releases, operators, witnesses and logs. */
import { fail } from '#protocol/base';
import { obtainPin, type PinOptions } from '../pin/pin.ts';
import type { ConfiguredLocation } from '../pin/token-config.ts';
import type { KeySpec } from './keys/roles.ts';
import { Pool } from './pool/pool.ts';
import { POOL_DEFAULTS, type Token, type TokenConfig } from './token.ts';

/** @throws `configuration`; the reason if the wait for custodians was aborted */
export async function withPin(location: ConfiguredLocation, options: PinOptions): Promise<TokenConfig> {
  const { module, label, serial, profile, initString } = location;
  return { module, label, serial, profile, initString, pin: await obtainPin(location, options) };
}

export interface Signers {
  /** 33-byte compressed P-256 points or 32-byte Ed25519 keys, in the order of the request. */
  readonly publicKeys: readonly Uint8Array[];
  /**
   * `up`: calls are served. `away`: the HSM failed, and is being reopened. `dead`: the process must be replaced.
   */
  readonly state: Token['state'];
  readonly died: Token['died'];
  sign(signingKey: KeySpec, bytes: Uint8Array): Promise<Uint8Array>;
  /**
   * Stores a value under this name and replaces older ones (data-objects.ts). Resolves when the token has it.
   */
  keep(name: string, value: Uint8Array): Promise<void>;
  /** Returns the values of this name: none, one, or two after a crash. */
  kept(name: string): Promise<readonly Uint8Array[]>;
  close(): Promise<void>;
}

/** @throws as `openToken` */
export async function openSigners(config: TokenConfig, signingKeys: readonly KeySpec[]): Promise<Signers> {
  const pool = await Pool.open({ ...POOL_DEFAULTS, ...config, workers: 1, keys: signingKeys, node: false });
  const publicKeys = signingKeys.map(
    ({ label }) =>
      pool.first.publicKeys?.[label] ??
      fail('token-unsuitable', 'the key in the token is not a signing key', { label }),
  );
  return {
    publicKeys,
    died: pool.died,
    get state() {
      return pool.state;
    },
    sign: async (spec, bytes) => (await pool.call('compute', { op: 'sign', spec, bytes })) as Uint8Array,
    keep: async (name, value) => {
      await pool.call('compute', { op: 'keep', name, value });
    },
    kept: async (name) => (await pool.call('compute', { op: 'kept', name })) as readonly Uint8Array[],
    close: () => pool.close(),
  };
}

export interface Signer {
  readonly publicKey: Uint8Array;
  sign(bytes: Uint8Array): Promise<Uint8Array>;
  close(): Promise<void>;
}

/** Opens a token for one key. @throws as `openToken` */
export async function openSigner(config: TokenConfig, signingKey: KeySpec): Promise<Signer> {
  const { publicKeys, sign, close } = await openSigners(config, [signingKey]);
  return { publicKey: publicKeys[0] as Uint8Array, sign: (bytes) => sign(signingKey, bytes), close };
}
