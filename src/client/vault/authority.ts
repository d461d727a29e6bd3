/** Applies a profile's certificate authority to the nodes, and says so where a platform cannot. */
import { whyFetchFailed } from '#protocol/base';
import { membersOf, parseProfile } from '../fleet-keys/profile.ts';
import { tokenUrlOf } from '../login/id-token.ts';

type Send = (url: string, init: RequestInit) => Promise<Response>;

/**
 * Makes the `fetch` of a vault. Histories have their own.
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
  // (Attack: whoever has the key of the fleet's authority poses as the exchange, and collects ID tokens.)
  const tokenUrl = exchange && tokenUrlOf(exchange);
  return (url, init) => (url === tokenUrl ? plain : toNodes)(url, init);
}

/** Platforms do not tell an untrusted certificate from a lost network, so every failure gets the hint. */
const withHint =
  (send: Send, hint: string): Send =>
  (url, init) =>
    send(url, init).catch((error: unknown) => {
      if (init.signal?.aborted) throw error;
      throw new TypeError(whyFetchFailed(error), { cause: new Error(hint, { cause: error }) });
    });
