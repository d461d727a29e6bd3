/**
 * Accounts for the bench: each has a login and a passcode. There are two kinds of clients for them
 * (full-client.ts, raw-client.ts).
 */

import { Secret } from '#protocol/base';
import { clientKeyJwk } from '#protocol/registration';
import type { ClientKey } from '../../src/client/index.ts';
import { generateClientKey } from '../../src/client/vault/login/client-key.ts';
import { DEFAULT_POLICY } from '../../src/client/vault/low-level/options.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';

export interface Account {
  readonly user: string;
  readonly clientKey: ClientKey;
  /** Returns an access token that is valid for some minutes more. */
  accessToken(): Promise<Secret<string>>;
}

/** A client of one account. It makes one call at a time. */
export interface BenchClient {
  /** @throws unless the registration is in force at a quorum */
  register(): Promise<void>;
  /**
   * @param givesUp whether to throw `Refused` at a refusal for overload, and not to ask again
   * @throws unless the fleet answered and acknowledged the success
   */
  recover(givesUp?: boolean): Promise<void>;
  /** Recovers as an app does while a person types. @returns the milliseconds from the last key to the secret */
  typed?(): Promise<number>;
}

/** Short waiting times. The cost of hardening is the client's, so the bench uses KDF_MIN. */
export const BENCH_POLICY = { ...DEFAULT_POLICY, coolingOffSeconds: 3600, graceSeconds: 0 };
export const INPUT = normalisePasscode('271828');

/** An access token of the development account service lasts 15 minutes. */
const RENEW_MS = 10 * 60_000;

/** @param accounts URL of the account service */
export async function logIn(accounts: string, user: string): Promise<Account> {
  const clientKey = await generateClientKey();
  const fresh = async () => ({
    atMs: performance.now(),
    accessToken: await fetchAccessToken(accounts, user, clientKey),
  });
  let latest = await fresh();
  const accessToken = async () => {
    if (performance.now() - latest.atMs > RENEW_MS) latest = await fresh();
    return latest.accessToken;
  };
  return { user, clientKey, accessToken };
}

async function fetchAccessToken(
  accounts: string,
  user: string,
  clientKey: ClientKey,
): Promise<Secret<string>> {
  const response = await fetch(`${accounts}/login`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ user, clientKey: clientKeyJwk(clientKey.publicKey) }),
  });
  const { pass: accessToken } = (await response.json()) as { pass: string };
  return new Secret(accessToken);
}
