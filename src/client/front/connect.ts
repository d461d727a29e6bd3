/** Connects an app to its vault. client/node and client/browser add the defaults of their platforms. */

import { fail, HoldfastError, type Id, Secret } from '#protocol/base';
import type { Argon2id } from '#protocol/client';
import { clientKeyJwk, fleetById, PASSCODE, type PublicJwk, RECOVERY_CODE } from '#protocol/formats';
import { checkPlatform } from '../check-platform.ts';
import type { ClientKey } from '../client-key.ts';
import { findFleet } from '../find-fleet.ts';
import type { LearnOptions } from '../fleet-keys/learn.ts';
import { nonceFor, passFor } from '../id-token.ts';
import { memoryMemos } from '../memo-store.ts';
import type { SessionOptions } from '../options.ts';
import { payloadOf } from '../pass.ts';
import { PasskeyClient } from '../passkeys.ts';
import type { TextStorage } from '../versioned-json.ts';
import { loadFleetKeys, type Profile, parseProfile } from './profile.ts';
import { type Stores, storesIn } from './stores.ts';
import { Vault } from './vault.ts';

/** What a login may need to bind its token to this device. */
export interface LoginRequest {
  /** The thumbprint of the client key (RFC 7638), for the claim `nonce` or `cnf.jkt`. */
  readonly nonce: string;
  /** The public client key. */
  readonly clientKey: PublicJwk;
  /** Set if an earlier pass no longer serves: that pass. Do not return a cached token then. */
  readonly refused?: string;
}

/** Options of `connect`. */
export interface ConnectOptions
  extends Pick<SessionOptions, 'fetch' | 'clock' | 'argon2id' | 'verify' | 'patienceMs'>,
    Pick<LearnOptions, 'report'> {
  /** Which fleet to trust: JSON, as text or parsed. On Node also the path of its file. */
  readonly profile: Profile | string | object;
  /** Returns the token of your app's login, a JWT. It is called again whenever the pass has expired. */
  readonly login: (request: LoginRequest) => Promise<string> | string;
  /** Where the device keeps its state. React Native needs it; Node and browsers have a default. */
  readonly storage?: TextStorage;
  /** Stores of your own, instead of `storage`. */
  readonly stores?: Stores;
  /** The id of a fleet, or `active` for one that takes keys. Default: the fleet that keeps the account. */
  readonly fleet?: Id | 'active';
}

/** What a platform has by itself. */
interface Platform {
  readonly stores?: Stores;
  readonly argon2id?: Argon2id;
}

/**
 * Connects to the vault of the person who is logged in. It checks the platform, verifies the fleet's keys,
 * logs in, and finds the fleet of the account. It uses no guess.
 * @param options the profile and the login; on React Native also `storage` and `argon2id`
 * @returns the vault; keep it while this person is logged in
 * @throws `configuration` for a wrong profile or an unfit platform; `untrusted-bundle`; `pass-refused`;
 *   `account-service-away`; `no-quorum`; what `login` and the storage throw
 * @example
 * const vault = await connect({ profile, login: () => login() });
 */
export function connect(options: ConnectOptions): Promise<Vault> {
  return connectOn({}, options);
}

export async function connectOn(platform: Platform, options: ConnectOptions): Promise<Vault> {
  const { profile: given, login: _, storage, stores: own, fleet: wanted, ...replaced } = options;
  const profile = parseProfile(given);
  const stores =
    own ??
    (storage ? storesIn(storage) : platform.stores) ??
    fail('configuration', 'this platform has no storage of its own: pass `storage`, such as AsyncStorage');
  const argon2id = options.argon2id ?? platform.argon2id;
  if (argon2id === undefined && 'HermesInternal' in globalThis)
    fail('configuration', 'Argon2id in JavaScript takes minutes on Hermes: pass a native one as `argon2id`');
  await checkPlatform(options.argon2id);
  const { entry, learned } = await loadFleetKeys({ ...replaced, profile, stores, fleet: wanted ?? 'active' });
  const clientKey = await stores.clientKey();
  const logIn = loginOf(options, profile, clientKey);
  const { tenant, allowSimulated = false, passkeyOrigins = [], subjectClaim = 'sub' } = profile;
  const session = {
    ...replaced,
    ...(learned === undefined ? { entry, allowSimulated } : { learned }),
    ...(argon2id && { argon2id }),
    tenant,
    subjectClaim,
    passkeyOrigins,
    clientKey,
    pass: await logIn(),
    renewPass: logIn,
  };
  const isNamed = wanted !== undefined && wanted !== 'active';
  const fleet = isNamed
    ? wanted
    : await findFleet({ ...session, memos: memoryMemos() }, wanted && ['active']);
  const memos = stores.memos(fleet);
  const client = new PasskeyClient({ ...session, fleet, memos });
  // A crash may have come between a recovery and its confirmation. Until that arrives, the guess counts.
  for (const way of [PASSCODE, RECOVERY_CODE]) {
    try {
      if ((await memos.load(client.slot(way))).confirmation) await client.push(way);
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code === 'alarm') throw error;
    }
  }
  return new Vault(client, entry, fleetById(entry, fleet, { allowSimulated }), learned);
}

function loginOf(options: ConnectOptions, { exchange }: Profile, clientKey: ClientKey) {
  const { login, fetch: send = (url, init) => fetch(url, init) } = options;
  const request = { nonce: nonceFor(clientKey.publicKey), clientKey: clientKeyJwk(clientKey.publicKey) };
  return async (refused?: Secret<string>): Promise<Secret<string>> => {
    const token = await login({ ...request, ...(refused && { refused: refused.reveal() }) });
    const isPass = payloadOf(token)['cnf'] !== undefined;
    return new Secret(
      await passFor(token, { clientKey, fetch: send, exchange: isPass ? undefined : exchange }),
    );
  };
}
