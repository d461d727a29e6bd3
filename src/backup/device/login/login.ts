/**
 * How a device gets an access token for the fleet. It signs in at an OpenID provider once, by a code that the
 * person enters in a browser (device-flow.ts), and keeps the login. Or it asks the organisation's own account
 * service each time.
 */

import type { DeviceStores, Fetch, FetchResponse, LoginRequest } from '#client';
import { clientKeyOf, generateClientKey } from '#client/internal';
import { fail, fromUtf8, readAtMost, whyFetchFailed } from '#protocol/base';
import * as v from '#protocol/schema';
import { examine } from '#protocol/schema';
import type { DeviceHome } from '../home.ts';
import type { Profile, StoredLogin } from '../state.ts';
import { type ProfileProvider, withProvider } from './device-flow.ts';
import { needsRefresh, refreshLogin } from './openid.ts';
import { failUnavailable } from './provider-errors.ts';

const LOGIN_LIMIT_MS = 10_000;
/** The size limit of a reply. It is far more than an access token needs. */
const REPLY_BYTES_MAX = 1 << 20;
const ECDSA = { name: 'ECDSA', namedCurve: 'P-256' } as const;
const loginReply = v.object({ pass: v.string() });

interface Credentials extends Pick<DeviceStores, 'clientKey'> {
  /** Returns an access token for that key. @throws `pass-refused`, `account-service-away`, `request-expired` */
  readonly login: (request: LoginRequest) => Promise<string>;
}

export function credentialsOf(home: DeviceHome, { accounts, user }: Profile, fetch: Fetch): Credentials {
  if (typeof accounts === 'string')
    return {
      clientKey: generateClientKey,
      login: (request) => requestAccessToken(accounts, user, request, fetch),
    };
  const provider = { ...accounts, fetch };
  return {
    clientKey: async () => clientKeyOf(await keyPairOf((await resumeLogin(home, provider)).key)),
    login: async ({ refused }) => (await resumeLogin(home, provider, refused)).login.accessToken,
  };
}

async function requestAccessToken(
  accounts: string,
  user: string,
  { clientKey }: LoginRequest,
  fetch: Fetch,
): Promise<string> {
  const response = await fetch(`${accounts.replace(/\/$/, '')}/login`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ user, clientKey }),
    redirect: 'error',
    signal: AbortSignal.timeout(LOGIN_LIMIT_MS),
  }).catch((error: unknown) =>
    fail('account-service-away', `${accounts} cannot be reached: ${whyFetchFailed(error)}`, {}, error),
  );
  if (response.status >= 500)
    return fail('account-service-away', `${accounts} does not work`, { status: response.status });
  if (!response.ok)
    return fail('pass-refused', `the account service refused the login of ${user}`, {
      status: response.status,
    });
  // The answer may be something else, such as the login page of a hotel's network.
  const reply = examine(loginReply, await jsonOf(response).catch(() => undefined));
  if (!reply.success) return fail('pass-refused', `the server at ${accounts} is not an account service`);
  return reply.output.pass;
}

const jsonOf = async (answer: FetchResponse): Promise<unknown> =>
  JSON.parse(fromUtf8(await readAtMost(answer, REPLY_BYTES_MAX)));

/**
 * Uses the login that this device keeps. One command at a time renews it: most providers accept a refresh
 * token only once.
 * @param refused an access token that a node did not take
 */
async function resumeLogin(
  home: DeviceHome,
  provider: ProfileProvider,
  refused?: string,
): Promise<StoredLogin> {
  const read = async () =>
    (await home.login()) ??
    fail(
      'pass-refused',
      `this device is not signed in at ${provider.issuer}: run holdfast setup --profile PROFILE`,
    );
  const lasts = ({ login }: StoredLogin) => login.accessToken !== refused && !needsRefresh(login);
  const found = await read();
  return lasts(found)
    ? found
    : home.withLock(async () => {
        const latest = await read();
        return lasts(latest) ? latest : renew(home, provider, latest);
      });
}

async function renew(home: DeviceHome, provider: ProfileProvider, stored: StoredLogin): Promise<StoredLogin> {
  // First make sure that the new refresh token can be kept: the disk may be full.
  await home.saveLogin(stored);
  const pair = await keyPairOf(stored.key);
  const login = await withProvider(provider, (at) =>
    refreshLogin(at, pair, stored.login).catch((error: unknown) => failUnavailable(at, error)),
  );
  if (login === undefined)
    return fail('pass-refused', `the login at ${provider.issuer} has ended: run holdfast setup again`);
  const renewed = { ...stored, login };
  await home.saveLogin(renewed);
  return renewed;
}

async function keyPairOf({ d, ...publicKey }: StoredLogin['key']): Promise<CryptoKeyPair> {
  return {
    privateKey: await crypto.subtle.importKey('jwk', { ...publicKey, d }, ECDSA, false, ['sign']),
    publicKey: await crypto.subtle.importKey('jwk', publicKey, ECDSA, true, ['verify']),
  };
}
