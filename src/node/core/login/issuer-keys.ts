/**
 * The public keys with which an account service signs access tokens, fetched from its URL. A node looks for new ones
 * regularly, and at once when an access token names an unknown key.
 *
 * If the account service does not answer, the keys that were fetched stay valid for a configured time, even
 * after this node restarts. So an outage of the account service stops nobody who holds an access token.
 */
import {
  createLocalJWKSet,
  createRemoteJWKSet,
  customFetch,
  type ExportedJWKSCache,
  type FetchImplementation,
  type JWTVerifyGetKey,
  jwksCache,
} from 'jose';
import { fail, whyFetchFailed } from '#protocol/base';
import * as v from '#protocol/schema';
import type { FetchDocument } from './fetch-trusting.ts';

const ANSWER_MS = 3_000;
/**
 * Minimum time between two fetches for unknown keys. (Attack: access tokens that name invented keys keep the
 * account service busy.)
 */
const POLL_INTERVAL_MS = 1_000;

const fetched = v.object({
  uat: v.number(),
  jwks: v.object({ keys: v.array(v.looseObject({ kty: v.string() })) }),
});

export interface IssuerKeysOptions {
  /**
   * Keeps the keys across restarts. `read` returns only what `write` got. (Attack: somebody who can write to
   * the disk puts a key of their own there, and logs in as anyone.)
   */
  readonly kept: { read(): string | undefined; write(text: string): void };
  /** How long fetched keys stay valid while the account service does not answer. */
  readonly keptMs: number;
  /** Called when the account service stops answering, with the reason, and when it answers again. */
  readonly onTrouble: (why: string | undefined) => void;
  /** By default the global `fetch`. */
  readonly fetcher?: FetchDocument | undefined;
}

export interface IssuerKeys {
  /** Finds the key of an access token. @throws `account-service-away` if it must be fetched and nobody answers */
  readonly find: JWTVerifyGetKey;
  /** Fetches the keys again. Call it regularly. @throws `account-service-away` */
  readonly refresh: () => Promise<void>;
  /** Why the account service did not answer the last time; undefined if it did. */
  readonly trouble: () => string | undefined;
  /**
   * When the keys were fetched, in milliseconds since 1970; undefined if they never were, or come from a
   * file.
   */
  readonly fetchedMs: () => number | undefined;
}

/** @param text a JWK set (RFC 7517, section 5) @throws if the text is not a JWK set */
export function staticIssuerKeys(text: string): IssuerKeys {
  return {
    find: createLocalJWKSet(JSON.parse(text)),
    fetchedMs: () => undefined,
    refresh: async () => undefined,
    trouble: () => undefined,
  };
}

const metadataUrl = (issuer: string): string =>
  `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;

/** @returns the issuer's metadata (OpenID Connect Discovery 1.0, section 4) */
async function metadataOf(issuer: string, options: RequestInit, fetcher: FetchDocument = fetch) {
  const { protocol } = new URL(issuer);
  const url = v.pipe(
    v.url(),
    v.check((text) => new URL(text).protocol === protocol, 'expected a URL that TLS protects'),
  );
  // The metadata must name this issuer. (Attack: the metadata of another issuer, section 4.3.)
  const metadata = v.object({
    issuer: v.literal(issuer),
    jwks_uri: url,
    token_endpoint: v.exactOptional(url),
  });
  return v.parse(metadata, await (await fetcher(metadataUrl(issuer), options)).json());
}

/** Fetches the keys that the issuer's metadata names. */
function keysOf(issuer: string, fetcher: FetchDocument = fetch): FetchImplementation {
  return async (_, options) => fetcher((await metadataOf(issuer, options, fetcher)).jwks_uri, options);
}

/** @param from the URL of the keys, or the issuer whose metadata names it */
export function issuerKeys(
  from: { readonly url: string } | { readonly issuer: string },
  { kept, keptMs, onTrouble, fetcher }: IssuerKeysOptions,
): IssuerKeys {
  const cache = cacheIn(kept.read()) as ExportedJWKSCache | Record<string, never>;
  const remote = createRemoteJWKSet(new URL('url' in from ? from.url : metadataUrl(from.issuer)), {
    timeoutDuration: ANSWER_MS,
    cooldownDuration: POLL_INTERVAL_MS,
    cacheMaxAge: Number.POSITIVE_INFINITY,
    [jwksCache]: cache,
    ...('issuer' in from
      ? { [customFetch]: keysOf(from.issuer, fetcher) }
      : fetcher && { [customFetch]: fetcher }),
  });
  let savedMs = cache.uat;
  let trouble: string | undefined;

  /** Awaits a call to `remote`, and saves the keys if that call fetched them. */
  async function fetching<T>(work: Promise<T>): Promise<T> {
    const found = await work;
    if (cache.uat !== savedMs) {
      if (trouble !== undefined) onTrouble(undefined);
      trouble = undefined;
      try {
        kept.write(JSON.stringify(cache));
        savedMs = cache.uat;
      } catch {
        // The disk is full. The keys are still valid, and the next use tries again to store them.
      }
    }
    return found;
  }

  async function refresh(): Promise<void> {
    await fetching(remote.reload()).catch((error: unknown) => {
      const why = whyFetchFailed(error);
      if (trouble === undefined) onTrouble(why);
      trouble = why;
      fail('account-service-away', 'this node has no valid keys for it', { why }, error);
    });
  }

  return {
    refresh,
    trouble: () => trouble,
    fetchedMs: () => cache.uat,
    find: async (header, token) => {
      // If the clock was ahead when the keys were fetched, their fetch time is in the future. Use the
      // absolute difference as their age. Otherwise nothing would refresh them until that time.
      if (Math.abs(Date.now() - (cache.uat ?? 0)) > keptMs) await refresh();
      return fetching(remote(header, token));
    },
  };
}

/**
 * Parses the cache. One in another format, perhaps from another release, counts as empty: the keys are
 * fetched again.
 */
function cacheIn(text = '{}'): v.Output<typeof fetched> | Record<string, never> {
  const read = v.examine(fetched, JSON.parse(text));
  return read.success ? read.output : {};
}
