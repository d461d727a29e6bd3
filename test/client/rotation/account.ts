/** Provides an account in an in-memory fleet, and devices whose requests a test can drop or intercept. */
import '../fast-signatures.ts';
import { Secret } from '#protocol/base';
import { ALL_METHODS } from '#protocol/registration';
import {
  type ConnectOptions,
  generateKey,
  HoldfastError,
  type Registration,
  type Vault,
} from '../../../src/client/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { KEY_HISTORY } from '../../../src/protocol/registration/slot.ts';
import { SoftwareAuthenticator } from '../authenticator.ts';
import { PIN } from '../device.ts';

export const SEED = Uint8Array.of(1, 2, 3);
export const secret = (key: string) => new Secret(Uint8Array.from(Buffer.from(key, 'hex')));
export const refused = (code: string, evidence = {}) => ({ code, evidence });

/** Turns a refusal into a result. A bug still throws. */
export const attempt = <T>(call: Promise<T>): Promise<T | HoldfastError> =>
  call.catch((error: unknown) => {
    if (error instanceof HoldfastError && error.code !== 'alarm') return error;
    throw error;
  });

export interface Request {
  readonly op: string;
  /** The kind of the slot. */
  readonly kind: string;
  readonly url: string;
  readonly init: RequestInit;
}

/**
 * Connects a device whose requests pass through a hook.
 * @param before runs before each request. It may throw to drop it, or answer it.
 */
export function connectThrough(
  fleet: MemoryFleet,
  before: (request: Request) => unknown,
  options: Partial<ConnectOptions> = {},
): Promise<Vault> {
  const { fetch } = fleet.optionsFor('alice');
  return fleet.connect('alice', {
    ...options,
    fetch: async (url, init) => {
      const { way: method } = JSON.parse(String(init.body));
      const answer = await before({ op: url.slice(url.lastIndexOf('/') + 1), kind: method?.kind, url, init });
      return answer instanceof Response ? answer : fetch(url, init);
    },
  });
}

export function offline(): never {
  throw new TypeError('offline');
}

/** Drops all requests to the fleet that this vault was connected to. */
export const silencing =
  ({ fleet }: Vault) =>
  ({ url }: Request) =>
    fleet.nodes.some((node) => url.startsWith(node.url)) && offline();

const isWrite = ({ op }: Request) => ['register', 'activate', 'cancel'].includes(op);

/**
 * Returns a hook that drops all requests after this many writes. An interruption between reads would leave
 * the same state.
 */
export function interruptAfter(writes: number): (request: Request) => void {
  let left = writes;
  return (request) => {
    if (left <= 0 && (writes > 0 || isWrite(request))) offline();
    if (isWrite(request)) left -= 1;
  };
}

export async function invite(vault: Vault, key: string, name: string, waitSeconds?: number): Promise<string> {
  const codes: string[] = [];
  await vault.addContact(key, name, { waitSeconds, show: (code) => codes.push(code) });
  return codes[0]!;
}

export function addPasskey(vault: Vault, key: string, name: string, authenticators: SoftwareAuthenticator) {
  const [relyingParty, user] = [
    { id: 'vault.example', name: 'Vault' },
    { name: 'a', displayName: 'A' },
  ];
  return vault.addPasskey(key, { name, relyingParty, user, authenticators });
}

export async function plainAccount() {
  const [fleet, key] = [new MemoryFleet(), generateKey()];
  const vault = await fleet.connect('alice');
  await vault.store(PIN, key);
  return {
    fleet,
    vault,
    key,
    device: (options?: Partial<ConnectOptions>) => fleet.connect('alice', options),
  };
}

/** Creates an account with a secret, and one recovery method of each kind. */
export async function fullAccount() {
  const account = await plainAccount();
  const { vault, key } = account;
  const authenticators = new SoftwareAuthenticator();
  await vault.setSecret(key, 'seed', SEED);
  await addPasskey(vault, key, 'phone', authenticators);
  return {
    ...account,
    authenticators,
    code: await vault.addRecoveryCode(key),
    contact: await invite(vault, key, 'Bob'),
  };
}

/** Returns the active registrations in all fleets, read by the low-level client. */
export async function activeRegistrations(fleet: MemoryFleet) {
  const all: (Registration | undefined)[] = [];
  for (const one of (await fleet.connect('alice')).entry.fleets) {
    const client = clientOf(await fleet.connect('alice', { fleet: one.fleet.id }));
    for (const method of [...ALL_METHODS, KEY_HISTORY]) all.push(await client.registration(method));
  }
  return all.filter((registration) => registration !== undefined);
}

export const activeKinds = async (fleet: MemoryFleet) =>
  (await activeRegistrations(fleet)).map(({ core }) => core.place.method.kind);
