/**
 * The public keys with which an account service signs passes, fetched from its URL. A node looks for new ones
 * regularly, and at once when a pass names an unknown key.
 *
 * If the account service does not answer, the keys that were fetched stay valid for a configured time, even
 * after this node restarts. So an outage of the account service stops nobody who holds a pass.
 */
import { createLocalJWKSet, errors, type JSONWebKeySet, type JWTVerifyGetKey } from 'jose';
import { type FetchDocument, fetchTrusting } from '#platform/system';
import { fail, whyFetchFailed } from '#protocol/base';
import * as v from '#protocol/schema';

const ANSWER_MS = 3_000;
/**
 * Minimum time between two fetches for unknown keys. (Attack: passes that name invented keys keep the account
 * service busy.)
 */
const LOOK_MS = 1_000;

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
  readonly fetcher?: FetchDocument | undefined;
}

export interface IssuerKeys {
  /** Finds the key of a pass. @throws `account-service-away` if it must be fetched and nobody answers */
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

/** @returns the URL of the keys in the issuer's metadata (OpenID Connect Discovery 1.0, section 4) */
async function discover(issuer: string, signal: AbortSignal, fetcher: FetchDocument): Promise<string> {
  const { protocol } = new URL(issuer);
  const url = v.pipe(
    v.url(),
    v.check((text) => new URL(text).protocol === protocol, 'expected a URL that TLS protects'),
  );
  // (Attack: the metadata of another issuer, section 4.3.)
  const metadata = v.object({
    issuer: v.literal(issuer),
    jwks_uri: url,
    token_endpoint: v.exactOptional(url),
  });
  const { json } = await fetcher(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`, signal);
  return v.parse(metadata, await json()).jwks_uri;
}

/**
 * Does what `createRemoteJWKSet` of jose does, which would load Node's whole `fetch`.
 * @param from the URL of the keys, or the issuer whose metadata names it
 */
export function issuerKeys(
  from: { readonly url: string } | { readonly issuer: string },
  { kept, keptMs, onTrouble, fetcher = fetchTrusting() }: IssuerKeysOptions,
): IssuerKeys {
  // A cache in another format, perhaps from another release, counts as empty.
  const read = v.examine(fetched, JSON.parse(kept.read() ?? '{}'));
  let cache: { uat: number; jwks: JSONWebKeySet } | undefined = read.success ? read.output : undefined;
  let saved = cache;
  let keys = createLocalJWKSet(cache?.jwks ?? { keys: [] });
  let trouble: string | undefined;
  let fetching: Promise<void> | undefined;
  // If the clock was ahead when the keys were fetched, nothing else would refresh them until that time.
  const ageMs = (): number => Math.abs(Date.now() - (cache?.uat ?? Number.NEGATIVE_INFINITY));

  function save(): void {
    try {
      if (saved !== cache) kept.write(JSON.stringify(cache));
      saved = cache;
    } catch {
      // The disk is full. The keys are still valid, and the next use tries again to store them.
    }
  }

  async function fetchKeys(): Promise<void> {
    try {
      const signal = AbortSignal.timeout(ANSWER_MS);
      const url = 'url' in from ? from.url : await discover(from.issuer, signal, fetcher);
      const jwks = (await (await fetcher(url, signal)).json()) as JSONWebKeySet;
      [keys, cache] = [createLocalJWKSet(jwks), { uat: Date.now(), jwks }];
    } catch (error) {
      const why = whyFetchFailed(error);
      if (trouble === undefined) onTrouble(why);
      trouble = why;
      fail('account-service-away', 'this node has no valid keys for it', { why }, error);
    }
    if (trouble !== undefined) onTrouble(undefined);
    trouble = undefined;
    save();
  }

  function refresh(): Promise<void> {
    fetching ??= fetchKeys().finally(() => {
      fetching = undefined;
    });
    return fetching;
  }

  return {
    refresh,
    trouble: () => trouble,
    fetchedMs: () => cache?.uat,
    find: async (header, token) => {
      if (ageMs() > keptMs) await refresh();
      save();
      return keys(header, token).catch(async (error: unknown) => {
        if (!(error instanceof errors.JWKSNoMatchingKey) || ageMs() < LOOK_MS) throw error;
        await refresh();
        return keys(header, token);
      });
    },
  };
}
