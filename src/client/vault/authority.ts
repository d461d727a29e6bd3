/**
 * Applies a profile's certificate authority to requests to the nodes. If the platform cannot do that, network
 * errors get a hint about it.
 */
import { whyFetchFailed } from '#protocol/base';
import { membersOf, parseProfile } from './fleet-keys/profile.ts';
import { tokenUrlOf } from './login/id-token.ts';

export type Send = (url: string, init: RequestInit) => Promise<Response>;

/**
 * Makes the `fetch` of a vault. Message histories use a separate one.
 * @param trusting makes a `fetch` that trusts only these certificates; undefined if the platform cannot
 */
export function fetchUnder(profile: string | object, plain: Send, trusting?: (ca: string) => Send): Send {
  const { ca, exchange } = parseProfile(profile);
  let toNodes = plain;
  if (ca !== undefined)
    toNodes =
      trusting?.(ca) ??
      withHint(plain, 'this platform cannot use "ca" of the profile, so the system must trust it');
  else if (trusting !== undefined && 'caFile' in membersOf(profile))
    toNodes = withHint(plain, 'only Node reads "caFile" of the profile: put its content into "ca"');
  // Never trust the fleet's CA for the token exchange. (Attack: whoever has the CA's key poses as the
  // exchange, and collects ID tokens.)
  const tokenUrl = exchange && tokenUrlOf(exchange);
  return (url, init) => (url === tokenUrl ? plain : toNodes)(url, init);
}

/**
 * Adds a hint to every failure of `send`, because platforms do not distinguish an untrusted certificate from
 * a network failure.
 */
const withHint =
  (send: Send, hint: string): Send =>
  (url, init) =>
    send(url, init).catch((error: unknown) => {
      if (init.signal?.aborted) throw error;
      throw new TypeError(whyFetchFailed(error), { cause: new Error(hint, { cause: error }) });
    });
