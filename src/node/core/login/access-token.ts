/**
 * Access tokens: JWTs (RFC 7519) by which the account service identifies the caller. Every node checks each one
 * itself, at both listeners, before it does anything but answer a peer's poll. An access token names a client key, by `cnf.jkt` or by
 * the `nonce` of an ID token. It is valid only together with that key's signature, so a coordinator that sees
 * an access token cannot use it.
 *
 * Whoever has the signing key of the account service can log in as anyone. They can spend guesses, and
 * announce replacements, which the owner can cancel. An access token reveals no secret of a backup.
 *
 * A node refuses access tokens of another issuer, audience or application, with an algorithm that is not listed,
 * without `exp` or a subject, or for no or another client key. Errors never repeat the access token or the values of
 * its claims.
 */
import { hash } from 'node:crypto';
import { decodeJwt, errors, type JWTPayload, type JWTVerifyGetKey, jwtVerify } from 'jose';
import { uncompress } from '#platform/openssl';
import {
  type Clock,
  equalBytes,
  fail,
  HoldfastError,
  type Id,
  idToBytes,
  LruCache,
  propertiesOf,
  Secret,
  toBase64url,
} from '#protocol/base';
import type { Caller } from '#protocol/member';
import {
  accountId,
  canonicalIssuer,
  nonceNamesKey,
  type RecoveryMethodId,
  thumbprintOf,
} from '#protocol/registration';
import { existingAccountAudience } from './guests.ts';

/** An account service, and which of its access tokens a node accepts. */
export interface Issuer {
  /** `iss` of its access tokens. It is unique among the account services. */
  readonly issuer: string;
  /** `aud` of its access tokens: this, or one of these. */
  readonly audience: string | readonly string[];
  /** Whether `nonce` may name the client key of an access token without `cnf`. */
  readonly boundByNonce?: boolean;
  /** The claim that names the account. Default `sub`. */
  readonly subjectClaim?: string;
  /**
   * The applications for which its access tokens are accepted (`azp`, `client_id` of RFC 9068, or Okta's `cid`).
   * Empty for all. The list keeps out other applications of the same account service, which could ask it for access
   * tokens with this audience.
   */
  readonly clients: readonly string[];
  /** How people must have signed in: for each claim, the values of which an access token needs one. */
  readonly requiredClaims?: Readonly<Record<string, readonly string[] | undefined>>;
  /** The tenant to whom its accounts belong. */
  readonly tenant: string;
  /** Finds the public key of an access token. */
  readonly keys: JWTVerifyGetKey;
  /**
   * The maximum remaining lifetime of an access token. It limits for how long a stolen one is useful, whatever
   * expiry the account service has set.
   */
  readonly lifeMaxMs: number;
}

/** Only public-key signatures. With HMAC on this list, a node could forge access tokens for other nodes. */
const ACCESS_TOKEN_ALGORITHMS = ['ES256', 'ES384', 'EdDSA', 'PS256', 'RS256'];

/**
 * Verified access tokens to remember. An access token serves several requests, and each verification costs a
 * signature check.
 */
const CACHE_MAX = 4096;
/** How long an access token stays valid here after the issuer withdrew the key that signed it. */
const CACHE_MS = 60_000;
const CLOCK_TOLERANCE_SECONDS = 5;
/** The same limit as in registration/slot.ts. */
export const SUBJECT_BYTES_MAX = 255;

export const isSubject = (value: unknown): value is string =>
  typeof value === 'string' &&
  value !== '' &&
  value.isWellFormed() &&
  Buffer.byteLength(value) <= SUBJECT_BYTES_MAX;

/** How an access token names its client key. */
interface Binding {
  readonly claim: 'cnf.jkt' | 'nonce';
  readonly value: string;
}

interface Verified {
  readonly tenant: string;
  readonly account: Id;
  readonly binding: Binding;
  readonly existingAccountOnly: boolean;
  /** The client key that the access token names. It is cached after the first successful check. */
  clientKey?: { readonly bytes: Uint8Array; readonly id: Id };
  /** Milliseconds since 1970. */
  readonly expiresMs: number;
  readonly forgetMs: number;
}

export interface AccessTokenVerifier {
  /**
   * Verifies an access token.
   * @param clientKey 33 bytes
   * @throws `pass-refused`; `account-service-away` if the issuer's keys cannot be fetched
   */
  check(accessToken: string, method: RecoveryMethodId, clientKey: Uint8Array): Promise<Caller>;
}

/** @param namespace the vault's namespace, which is part of each account id */
export function accessTokenVerifier(
  namespace: string,
  issuers: readonly Issuer[],
  clock: Clock,
): AccessTokenVerifier {
  const cache = new LruCache<string, Verified>(CACHE_MAX);

  async function verified(accessToken: string): Promise<Verified> {
    const name = hash('sha256', accessToken);
    const now = clock();
    const cached = cache.find(name);
    if (cached !== undefined && now < Math.min(cached.expiresMs, cached.forgetMs)) return cached;
    cache.drop(name);
    const fresh = await verify(accessToken, issuerOf(accessToken, issuers), namespace, now);
    cache.keep(name, fresh);
    return fresh;
  }

  return {
    async check(accessToken, method, clientKey) {
      const found = await verified(accessToken);
      const place = { tenant: found.tenant, account: found.account, method };
      const caller = {
        place,
        clientKey,
        clientKeyId: boundKey(found, clientKey),
        accessToken: new Secret(accessToken),
      };
      return found.existingAccountOnly ? { ...caller, existingAccountOnly: true } : caller;
    },
  };
}

/**
 * Checks that the access token names this client key, and returns the key's id. The result is cached, because
 * computing a thumbprint takes a square root, and an access token is used many times.
 */
function boundKey(verified: Verified, clientKey: Uint8Array): Id {
  const { clientKey: cached, binding } = verified;
  if (cached !== undefined && equalBytes(cached.bytes, clientKey)) return cached.id;
  const id = thumbprintOf(uncompress(clientKey));
  const thumbprint = toBase64url(idToBytes(id));
  const { claim, value } = binding;
  if (!(claim === 'nonce' ? nonceNamesKey(value, thumbprint) : value === thumbprint))
    fail('pass-refused', `the access token names another client key (${claim})`);
  verified.clientKey = { bytes: clientKey, id };
  return id;
}

/** The values of `iss` that mean this issuer. */
export function spellingsOf(issuer: string): string[] {
  return [issuer, issuer.replace('https://', '')].filter(
    (spelling) => spelling === issuer || canonicalIssuer(spelling) === issuer,
  );
}

function bindingOf({ cnf, nonce }: JWTPayload, boundByNonce: boolean): Binding {
  const { jkt } = propertiesOf(cnf);
  if (typeof jkt === 'string') return { claim: 'cnf.jkt', value: jkt };
  if (boundByNonce && cnf === undefined && typeof nonce === 'string') return { claim: 'nonce', value: nonce };
  return fail(
    'pass-refused',
    `the access token names no client key (cnf.jkt${boundByNonce ? ' or nonce' : ''})`,
  );
}

/** Finds the account service that an access token names. Its signature is not verified yet. */
function issuerOf(accessToken: string, issuers: readonly Issuer[]): Issuer {
  const named = (): unknown => {
    try {
      return decodeJwt(accessToken).iss;
    } catch (error) {
      return refuse(error);
    }
  };
  const name = named();
  return (
    issuers.find(({ issuer }) => issuer === name) ??
    issuers.find(({ issuer }) => spellingsOf(issuer).some((spelling) => spelling === name)) ??
    fail('pass-refused', 'the access token names no account service of this vault (iss)')
  );
}

function requireClaims(payload: JWTPayload, { requiredClaims = {} }: Issuer): void {
  for (const [claim, wanted] of Object.entries(requiredClaims)) {
    // `amr` is a list of names (RFC 8176). Supabase lists objects.
    const values = [payload[claim]].flat().map((value) => propertiesOf(value)['method'] ?? value);
    if (wanted !== undefined && !wanted.some((value) => values.includes(value)))
      fail('pass-refused', `this vault needs a stronger login (${claim}: ${wanted.join(' or ')})`, { claim });
  }
}

async function verify(accessToken: string, service: Issuer, namespace: string, now: number) {
  const { issuer, audience, clients, tenant, keys, lifeMaxMs } = service;
  const { boundByNonce = false, subjectClaim = 'sub' } = service;
  const audiences = [audience].flat();
  const { payload } = await jwtVerify(accessToken, keys, {
    issuer: spellingsOf(issuer),
    audience: [...audiences, ...audiences.map(existingAccountAudience)],
    algorithms: ACCESS_TOKEN_ALGORITHMS,
    requiredClaims: ['exp', subjectClaim, ...(boundByNonce ? [] : ['cnf'])],
    clockTolerance: CLOCK_TOLERANCE_SECONDS,
    currentDate: new Date(now),
  }).catch(refuse);
  const { [subjectClaim]: sub, exp } = payload;
  const binding = bindingOf(payload, boundByNonce);
  if (!isSubject(sub)) {
    return fail('pass-refused', `expected a subject of 1 to ${SUBJECT_BYTES_MAX} bytes of well-formed text`);
  }
  const client = payload['azp'] ?? payload['client_id'] ?? payload['cid'];
  if (clients.length > 0 && !clients.some((candidate) => candidate === client)) {
    return fail('pass-refused', 'the access token was issued for another application (azp, client_id, cid)');
  }
  requireClaims(payload, service);
  const expiresMs = (exp ?? 0) * 1000;
  // Auth0's tokens live exactly a day, by a clock that may be ahead of this one.
  if (expiresMs - now > lifeMaxMs + CLOCK_TOLERANCE_SECONDS * 1000)
    fail('pass-refused', 'the access token is valid for too long', {
      maxSeconds: Math.floor(lifeMaxMs / 1000),
    });
  return {
    tenant,
    account: accountId(namespace, issuer, sub),
    binding,
    existingAccountOnly: !audiences.some((audience) => [payload.aud].flat().includes(audience)),
    expiresMs,
    forgetMs: now + CACHE_MS,
  };
}

/** Turns an error of jose into one that names claims but not their values. */
function refuse(error: unknown): never {
  if (error instanceof HoldfastError) throw error;
  if (error instanceof errors.JWTExpired) return fail('pass-refused', 'the access token has expired');
  if (error instanceof errors.JWTClaimValidationFailed)
    return fail('pass-refused', 'a claim of the access token is missing or wrong', { claim: error.claim });
  const refusals = [
    errors.JWSSignatureVerificationFailed,
    errors.JWSInvalid,
    errors.JWTInvalid,
    errors.JWKSNoMatchingKey,
    errors.JOSEAlgNotAllowed,
  ];
  if (
    refusals.some((kind) => error instanceof kind) ||
    error instanceof errors.JOSENotSupported ||
    error instanceof errors.JWKSMultipleMatchingKeys
  ) {
    return fail('pass-refused', 'the access token is not signed by the account service', {
      reason: (error as errors.JOSEError).code,
    });
  }
  return fail(
    'account-service-away',
    'it does not answer, and this node lacks the key of the access token',
    {},
    error,
  );
}
