/** Connects an app to its vault. Each platform has a `connect` that adds its defaults. */

import {
  asConfiguration,
  fail,
  HoldfastError,
  type Id,
  type Secret,
  systemClock,
  systemRandom,
  toHex,
} from '#protocol/base';
import type { Argon2id, PendingOperations } from '#protocol/client';
import { fleetById, fleetsBeside } from '#protocol/fleet';
import type { VaultPrimitives } from '#protocol/native';
import { checkPolicy, PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import type { Account, VaultPolicy } from './account.ts';
import { settle } from './changes/interrupted.ts';
import { checkPlatform } from './check-platform.ts';
import { changes } from './connection.ts';
import { checkedStores } from './device-state/checked-stores.ts';
import { memoryPendingStore } from './device-state/pending-store.ts';
import { type DeviceStores, storesIn } from './device-state/stores.ts';
import type { TextStorage } from './device-state/versioned-json.ts';
import type { LearnFleetOptions } from './fleet-keys/learn.ts';
import { loadFleetKeys, membersOf, type Profile, parseProfile } from './fleet-keys/profile.ts';
import { AppLogin, type LoginRequest } from './login/app-login.ts';
import { findFleet, newestFirst } from './low-level/find-fleet.ts';
import { type ClientSessionOptions, DEFAULT_POLICY } from './low-level/options.ts';
import { PasskeyClient } from './passkeys/passkey-client.ts';
import { abortable } from './transport/abort.ts';
import { Vault } from './vault.ts';

/** Options of `connect`. */
export interface ConnectOptions
  extends Pick<ClientSessionOptions, 'fetch' | 'clock' | 'argon2id' | 'verify' | 'patienceMs' | 'onFork'>,
    Pick<LearnFleetOptions, 'report' | 'callLimitMs' | 'keptKeys'> {
  /** Which fleet to trust: a JSON string or a parsed object. On Node also the path of its file. */
  readonly profile: Profile | string | object;
  /** Returns the token of your app's login, a JWT. It is called again whenever the access token has expired. */
  readonly login: (request: LoginRequest) => Promise<string> | string;
  /** Where the device keeps its state. React Native needs it; Node and browsers have a default. */
  readonly storage?: TextStorage;
  /** @internal The stores of the CLI and the web client, instead of `storage`. Their errors are passed on unchanged. */
  readonly stores?: DeviceStores;
  /**
   * The id of a fleet, or `active` for a fleet that accepts deposits. Default: the fleet that keeps the
   * account.
   */
  readonly fleet?: Id | 'active';
  /** The guesses, waiting times and shortest PIN of the passcodes that this app stores. */
  readonly policy?: VaultPolicy;
  /** Native P-256 and SHA-256. They are checked against known answers, and then used by the whole process. */
  readonly primitives?: VaultPrimitives | undefined;
  /** Replaces damaged entries of the device's storage. An unfinished guess may then count twice. */
  readonly resetStorage?: boolean;
  /**
   * Called when a call continues without an unreachable fleet, usually a retiring one. The result then lacks the
   * account's data in that fleet, and a method that the call removed may still work there until `move`.
   */
  readonly onUnreached?: (fleet: Id, error: HoldfastError) => void;
  /** Ends `connect` with the error `aborted`. Later calls take a signal of their own. */
  readonly signal?: AbortSignal;
}

/** The defaults that a platform provides. */
interface Platform {
  readonly stores?: DeviceStores;
  readonly argon2id?: Argon2id;
}

/**
 * Connects to the vault of the person who is logged in. It checks the platform, verifies the fleet's keys,
 * logs in, and finds the fleet of the account. It uses no guess.
 * @param options the profile and the login; on React Native also `storage` and `argon2id`
 * @returns the vault; keep it while this person is logged in
 * @throws `configuration` for a wrong profile or an unfit platform; `untrusted-bundle`; `pass-refused`;
 *   `account-service-away`; `no-quorum`; `device-storage`, `device-storage-damaged`; what `login` throws, unless
 *   that is a failure of the network
 * @example
 * const vault = await connect({ profile, login: () => login() });
 */
export function connect(options: ConnectOptions): Promise<Vault> {
  return connectOn({}, options);
}

export function connectOn(platform: Platform, { signal, ...options }: ConnectOptions): Promise<Vault> {
  return abortable(() => open(platform, options), signal);
}

async function open(platform: Platform, options: ConnectOptions): Promise<Vault> {
  const { profile: given, login: _, storage, stores: own, fleet: wanted, ...rest } = options;
  const { policy: asked = {}, resetStorage = false, onUnreached, primitives, ...replacements } = rest;
  const policy = checkedPolicy(asked);
  const profile = parseProfile(given);
  const stores =
    own ??
    checkedStores(
      (storage ? storesIn(storage, resetStorage) : platform.stores) ??
        fail(
          'configuration',
          'this platform has no storage of its own: pass `storage`, such as AsyncStorage',
        ),
      resetStorage,
    );
  const argon2id = options.argon2id ?? platform.argon2id;
  if (argon2id === undefined && 'HermesInternal' in globalThis)
    fail('configuration', 'Argon2id in JavaScript takes minutes on Hermes: pass a native one as `argon2id`');
  await checkPlatform(options.argon2id);
  const native = primitives && { verify: (await changes()).usePrimitives(primitives) };
  const replaced = { ...native, ...replacements };
  const { entry, learned } = await loadFleetKeys({ ...replaced, profile, stores, fleet: wanted ?? 'active' });
  const clientKey = await stores.clientKey();
  const { tenant, allowSimulated = false, passkeyOrigins = [], subjectClaim = 'sub', exchange } = profile;
  const { login, fetch: send = (url, init) => fetch(url, init) } = options;
  const logins = new AppLogin({
    login,
    clientKey,
    fetch: send,
    exchange,
    subjectClaim,
    accounts: stores.accounts,
  });
  const session = {
    ...replaced,
    ...(learned === undefined ? { entry, allowSimulated } : { learned }),
    ...(argon2id && { argon2id }),
    tenant,
    subjectClaim,
    passkeyOrigins,
    clientKey,
    accessToken: await logins.first(),
    renewAccessToken: (refused: Secret<string>) => logins.renew(refused),
  };
  // Allow simulated HSMs if the keys came from a bundle: verifying the bundle has already applied that
  // policy.
  const tolerance = { allowSimulated: allowSimulated || learned !== undefined };
  const isNamed = wanted !== undefined && wanted !== 'active';
  const fleet = isNamed
    ? wanted
    : await findFleet({ ...session, pendingStore: memoryPendingStore() }, wanted && ['active']);
  const opened = new Map<Id, Pick<Account, 'client' | 'pendingStore'>>();
  const accountAt = (id: Id, signal?: AbortSignal): Account => {
    const pendingStore = opened.get(id)?.pendingStore ?? stores.pendingStore(id);
    const client = opened.get(id)?.client ?? new PasskeyClient({ ...session, fleet: id, pendingStore });
    opened.set(id, { client, pendingStore });
    const at = fleetById(entry, id, tolerance);
    return {
      client: client.withSignal(signal),
      fleet: at.fleet,
      listed: at,
      isActive: at.state === 'active',
      pendingStore,
      policy,
      tools: { random: systemRandom, ...(argon2id && { argon2id }) },
      clock: options.clock ?? systemClock,
      signal,
      onUnreached,
      elsewhere: (...states) =>
        newestFirst(fleetsBeside(entry, id))
          .filter(({ state }) => states.some((candidate) => candidate === state))
          .map((other) => accountAt(other.fleet.id, signal)),
      home: async () => {
        const find = () => findFleet({ ...session, pendingStore: memoryPendingStore() }, ['active']);
        return accountAt(await abortable(find, signal), signal);
      },
    };
  };
  await sendConfirmations(accountAt(fleet));
  const device = {
    name: toHex(clientKey.publicKey),
    isFleetNamed: isNamed,
    account: (signal?: AbortSignal, id: Id = fleet) => accountAt(id, signal),
    flush: async () =>
      (await Promise.all([...opened.values()].map(({ client }) => client.flush()))).every(Boolean),
  };
  return new Vault(device, entry, fleetById(entry, fleet, tolerance), learned);
}

/**
 * Sends the saved confirmations of earlier recoveries. The app may have crashed before it sent one, and the
 * guess counts as used until the confirmation arrives.
 */
async function sendConfirmations(account: Account): Promise<void> {
  const { client, pendingStore } = account;
  for (const method of [PASSCODE, RECOVERY_CODE]) {
    const { confirmation } = await pendingStore
      .load(client.slot(method))
      .catch((error: unknown): PendingOperations => {
        if (error instanceof HoldfastError && !error.code.startsWith('device-storage')) return {};
        throw error;
      });
    if (confirmation === undefined) continue;
    try {
      await settle(account, method);
      await client.push(method);
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code === 'alarm') throw error;
    }
  }
}

/**
 * Validates the app's passcode policy.
 * @throws `configuration`
 */
function checkedPolicy(given: VaultPolicy): VaultPolicy {
  const policy: VaultPolicy = membersOf(given);
  if (!Object.values(policy).every(Number.isInteger)) fail('configuration', 'policy: expected whole numbers');
  if (![4, 5, 6].includes(policy.pinDigits ?? 6)) fail('configuration', 'policy: pinDigits: expected 4 to 6');
  asConfiguration(() => checkPolicy('passcode', { ...DEFAULT_POLICY, ...policy }));
  return policy;
}
