/**
 * Enough of OpenID Connect for a web page to sign in: the authorization code flow (OpenID Connect Core,
 * section 3.1) with PKCE (RFC 7636) and tokens that are bound to the page's client key (DPoP, RFC 9449). The
 * access token is the one that nodes check.
 *
 *   GET  /.well-known/openid-configuration
 *   GET  /authorize    asks for a name, and nothing else: for development only
 *   POST /token        a code or a refresh token, with a DPoP proof -> access token, ID token, refresh token
 *   GET  /logout       an ID token: revokes its refresh tokens (OpenID Connect RP-Initiated Logout 1.0)
 */
import { createHash, randomBytes, randomUUID } from 'node:crypto';
import type { JWTPayload } from 'jose';
import { verifyDpopProof } from '#platform/http';
import * as v from '#protocol/schema';

export interface OpenIdOptions {
  readonly issuer: string;
  /** Web origins that may receive authorization codes. */
  readonly origins: readonly string[];
  /** Signs a token under the service's key. */
  readonly sign: (claims: JWTPayload, lifetime: string) => Promise<string>;
  /**
   * Verifies a token, and returns its claims.
   * @throws for a token that this service did not sign for that audience
   */
  readonly verify: (token: string, audience: string) => Promise<JWTPayload>;
  /** `aud` of the access tokens. */
  readonly audience: string;
}

/** A response to a browser: JSON, a page, or a redirect. */
export type Reply =
  | { readonly json: unknown; readonly status?: number; readonly dpopNonce?: string }
  | { readonly html: string; readonly status?: number }
  | { readonly location: string };

const ACCESS_TOKEN_SECONDS = 900;
const CODE_MS = 60_000;
const CODES_MAX = 1000;
/** A session ends when its refresh token expires. */
const SESSION_LIFETIME = '12h';

const authorizationRequest = v.object({
  response_type: v.literal('code'),
  client_id: v.nonEmptyText(255),
  redirect_uri: v.url(),
  code_challenge: v.pipe(v.string(), v.length(43)),
  code_challenge_method: v.literal('S256'),
  state: v.optional(v.text(1024)),
  nonce: v.optional(v.text(1024)),
  /** The user name that the person typed; absent on the first visit. */
  user: v.optional(
    v.pipe(
      v.string(),
      v.transform((text) => text.trim()),
      v.maxLength(64),
    ),
  ),
});

type AuthorizationRequest = v.Output<typeof authorizationRequest>;

const logoutRequest = v.object({
  client_id: v.string(),
  id_token_hint: v.string(),
  post_logout_redirect_uri: v.url(),
});

export class OpenId {
  readonly #options: OpenIdOptions;
  /**
   * Every DPoP proof must contain this nonce (RFC 9449, section 8). Many providers require one, so the page's
   * sign-in must handle it.
   */
  readonly #nonce = randomBytes(16).toBase64({ alphabet: 'base64url', omitPadding: true });
  readonly #codes = new Map<string, AuthorizationRequest & { readonly untilMs: number }>();
  readonly #endedSessions = new Set<unknown>();

  constructor(options: OpenIdOptions) {
    this.#options = options;
  }

  metadata(): Reply {
    const { issuer } = this.#options;
    return {
      json: {
        issuer,
        authorization_endpoint: `${issuer}/authorize`,
        token_endpoint: `${issuer}/token`,
        end_session_endpoint: `${issuer}/logout`,
        jwks_uri: `${issuer}/.well-known/jwks.json`,
        response_types_supported: ['code'],
        subject_types_supported: ['public'],
        id_token_signing_alg_values_supported: ['ES256'],
        code_challenge_methods_supported: ['S256'],
        token_endpoint_auth_methods_supported: ['none'],
        grant_types_supported: ['authorization_code', 'refresh_token'],
        dpop_signing_alg_values_supported: ['ES256'],
        authorization_response_iss_parameter_supported: true,
      },
    };
  }

  /** Asks for a user name. If the query has one, redirects the browser back with a code. */
  authorize(query: URLSearchParams): Reply {
    const parsed = v.examine(authorizationRequest, Object.fromEntries(query));
    if (!parsed.success)
      return { status: 400, html: signInPage({ problem: v.describeIssue(parsed.issues[0]) }) };
    const { redirect_uri: redirectUri, state, user } = parsed.output;
    // Redirect only to an allowed origin. (Attack: a crafted link sends a signed-in person's code to another
    // site.)
    if (!this.#options.origins.includes(new URL(redirectUri).origin)) {
      return {
        status: 400,
        html: signInPage({ problem: `Pages of ${new URL(redirectUri).origin} may not sign in here.` }),
      };
    }
    if (!user) return { html: signInPage({ query }) };
    const code = randomBytes(32).toBase64({ alphabet: 'base64url', omitPadding: true });
    this.#codes.set(code, { ...parsed.output, untilMs: Date.now() + CODE_MS });
    if (this.#codes.size > CODES_MAX) this.#codes.delete(this.#codes.keys().next().value ?? code);
    const location = new URL(redirectUri);
    location.searchParams.set('code', code);
    location.searchParams.set('iss', this.#options.issuer);
    if (state !== undefined) location.searchParams.set('state', state);
    return { location: location.href };
  }

  /** Ends the session of an ID token, and sends the browser back to the page. */
  async logout(query: URLSearchParams): Promise<Reply> {
    const parsed = v.examine(logoutRequest, Object.fromEntries(query));
    if (!parsed.success)
      return { status: 400, html: signInPage({ problem: v.describeIssue(parsed.issues[0]) }) };
    const { client_id, id_token_hint, post_logout_redirect_uri: redirectUri } = parsed.output;
    const claims = await this.#options.verify(id_token_hint, client_id).catch(() => undefined);
    // Require a valid ID token and an allowed origin. (Attack: a link to this service that sends people on to
    // another site.)
    if (claims === undefined || !this.#options.origins.includes(new URL(redirectUri).origin)) {
      return {
        status: 400,
        html: signInPage({ problem: 'This sign-out does not come from a page that may sign in here.' }),
      };
    }
    this.#endedSessions.add(claims['sid']);
    return { location: redirectUri };
  }

  async token(form: URLSearchParams, proof: string | undefined): Promise<Reply> {
    const refuse = (error: string, why: string) => ({ status: 400, json: { error, error_description: why } });
    const { jkt, nonce } = await verifyDpopProof(proof ?? '', this.#tokenUrl);
    if (jkt === undefined)
      return refuse('invalid_dpop_proof', 'expected a fresh DPoP proof for this address');
    if (nonce !== this.#nonce)
      return {
        ...refuse('use_dpop_nonce', 'expected the nonce of the header DPoP-Nonce in the proof'),
        dpopNonce: this.#nonce,
      };
    switch (form.get('grant_type')) {
      case 'authorization_code': {
        const granted = this.#redeem(form);
        if (granted === undefined)
          return refuse('invalid_grant', 'the code is used, has expired, or belongs to another sign-in');
        return this.#grant(granted.user ?? '', jkt, randomUUID(), {
          aud: granted.client_id,
          ...(granted.nonce && { nonce: granted.nonce }),
        });
      }
      case 'refresh_token': {
        const claims = await this.#options
          .verify(form.get('refresh_token') ?? '', this.#tokenUrl)
          .catch(() => undefined);
        if (
          claims === undefined ||
          (claims['cnf'] as { jkt?: string })?.jkt !== jkt ||
          this.#endedSessions.has(claims['sid'])
        )
          return refuse(
            'invalid_grant',
            'the refresh token has expired, or belongs to another key or to a session that has ended',
          );
        return this.#grant(claims.sub ?? '', jkt, String(claims['sid']));
      }
      default:
        return refuse('unsupported_grant_type', 'expected authorization_code or refresh_token');
    }
  }

  get #tokenUrl(): string {
    return `${this.#options.issuer}/token`;
  }

  /** Redeems an authorization code. That works once, and only with the PKCE verifier of its challenge. */
  #redeem(form: URLSearchParams): AuthorizationRequest | undefined {
    const code = form.get('code') ?? '';
    const given = this.#codes.get(code);
    this.#codes.delete(code);
    const challenge = createHash('sha256')
      .update(form.get('code_verifier') ?? '')
      .digest('base64url');
    const fits =
      given?.code_challenge === challenge &&
      given.redirect_uri === form.get('redirect_uri') &&
      Date.now() < given.untilMs;
    return fits ? given : undefined;
  }

  async #grant(sub: string, jkt: string, sid: string, identity?: JWTPayload): Promise<Reply> {
    const { sign, audience } = this.#options;
    const bound = { sub, cnf: { jkt } };
    return {
      json: {
        token_type: 'DPoP',
        expires_in: ACCESS_TOKEN_SECONDS,
        access_token: await sign({ ...bound, aud: audience }, `${ACCESS_TOKEN_SECONDS}s`),
        refresh_token: await sign({ ...bound, sid, aud: this.#tokenUrl }, SESSION_LIFETIME),
        ...(identity && { id_token: await sign({ sub, sid, name: sub, ...identity }, SESSION_LIFETIME) }),
      },
    };
  }
}

// The sign-in page of the development account service. It needs no script.

const STYLE = `:root{color-scheme:light dark;font:1rem/1.6 system-ui,sans-serif}
body{margin:0;min-height:100vh;display:grid;place-items:center;background:light-dark(#f6f5f2,#141619);color:light-dark(#1b1d21,#eceae6)}
main{width:min(100% - 2rem,24rem);display:grid;gap:1rem}
h1{margin:0;font-size:1.5rem;line-height:1.25}p{margin:0}label{display:grid;gap:.5rem;font-weight:600}
input,button{box-sizing:border-box;width:100%;min-height:2.75rem;padding:.5rem .75rem;border:1px solid #80848c;border-radius:.625rem;font:inherit}
form{display:grid;gap:1rem}button{border:0;font-weight:600;cursor:pointer;background:light-dark(#0a5a69,#86cfdd);color:light-dark(#fff,#08262c)}`;

const ESCAPES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };
const escaped = (text: string): string =>
  text.replace(/[&<>"]/g, (character) => ESCAPES[character] ?? character);

/**
 * Renders the sign-in page.
 * @param input the query that the form sends back, or the problem with that query
 */
function signInPage(input: { readonly query: URLSearchParams } | { readonly problem: string }): string {
  const body =
    'problem' in input
      ? `<h1>This page cannot sign in here</h1><p>${escaped(input.problem)}</p>`
      : `<h1>Sign in</h1><p>This account service is for development. It believes any name.</p>
<form action="authorize">${[...input.query]
          .filter(([name]) => name !== 'user')
          .map(([name, value]) => `<input type="hidden" name="${escaped(name)}" value="${escaped(value)}">`)
          .join('')}
<label>Your name <input name="user" required maxlength="64" autocomplete="username" autofocus></label>
<button>Sign in</button></form>`;
  return `<!doctype html><html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<title>Sign in</title><style>${STYLE}</style></head><body><main>${body}</main></body></html>`;
}
