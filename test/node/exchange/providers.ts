/**
 * Plays the providers of docs/integrate/exchange.md on one local server, each below the name of its host.
 * What they answer comes from their own documents and sources. None of it was compared with a real service.
 *
 * - Apple: developer.apple.com/documentation/signinwithapplejs/authorizationi/id_token
 * - Google: developers.google.com/identity/protocols/oauth2/limited-input-device
 * - Firebase: the checks of firebase.google.com/docs/auth/admin/verify-id-tokens, as its verifiers make them
 * - Cognito: "Understanding the identity (ID) token" in its developer guide
 * - Supabase: apps/docs/content/guides/auth/jwts.mdx and jwt-fields.mdx in supabase/supabase
 * - Okta: the guides dpop and device-authorization-grant in okta/okta-developer-docs
 * - Entra: docs/identity-platform/id-token-claims-reference.md in MicrosoftDocs/entra-docs
 * - Keycloak: DeviceEndpoint.java and DPoPUtil.java in keycloak/keycloak
 * - Auth0: "Access Token Profiles" and "Demonstrating Proof-of-Possession" in auth0.com/docs
 */
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import {
  calculateJwkThumbprint,
  EmbeddedJWK,
  exportJWK,
  generateKeyPair,
  type JWTPayload,
  jwtVerify,
  SignJWT,
} from 'jose';

export const SECRET = 'the secret of the client';
const AUDIENCE = 'https://holdfast.example.org';

type Reply = readonly [status: number, body: object, headers?: Record<string, string>];

interface Played {
  /** Without `https://`. */
  readonly issuer: string;
  /** The person's id, which never changes. */
  readonly user: string;
  /** The only place of its keys, if it has no discovery. */
  readonly keys?: string;
  /** The claims of the token that its SDK gives an app. */
  readonly inApp?: (nonce: string) => JWTPayload;
  readonly flow?: DeviceFlow;
}

interface DeviceFlow {
  readonly clientId: string;
  readonly needs?: 'secret' | 'pkce' | 'dpop-nonce';
  readonly urlName?: string;
  readonly pendingStatus?: number;
  readonly scopes?: readonly string[];
  /** @returns the claims of an access token; undefined for an opaque one */
  readonly access: (asked: URLSearchParams) => JWTPayload | undefined;
}

const sha256 = (input: string, as: 'hex' | 'base64url') => createHash('sha256').update(input).digest(as);
/** Tests move `Date.now` to play a device with a wrong clock. */
const serverSeconds = () => (performance.timeOrigin + performance.now()) / 1000;
const inSeconds = (seconds: number) => Math.floor(Date.now() / 1000) + seconds;

const google: Played = {
  issuer: 'accounts.google.com',
  user: '110169484474386276334',
  inApp: (nonce) => ({
    aud: '1234-web.apps.googleusercontent.com',
    azp: '1234-android.apps.googleusercontent.com',
    nonce,
  }),
  flow: {
    clientId: '1234-tv.apps.googleusercontent.com',
    needs: 'secret',
    urlName: 'verification_url',
    pendingStatus: 428,
    scopes: ['openid', 'email', 'profile'],
    access: () => undefined,
  },
};

/** Its host is below `plain/`, because the same provider is also played with DPoP. */
const withoutDpop = (issuer: string, user: string, clientId: string): Played => ({
  issuer: `plain/${issuer}`,
  user,
  inApp: () => ({ aud: clientId }),
  flow: { clientId, access: () => undefined },
});

export const PLAYED: Readonly<Record<string, Played>> = {
  Apple: {
    issuer: 'appleid.apple.com',
    user: '000544.5e201aec537347aeb79d23cbc345170a.1321',
    keys: 'appleid.apple.com/auth/keys',
    // The libraries for apps hash the nonce.
    inApp: (nonce) => ({ aud: 'org.example.app', nonce: sha256(nonce, 'hex'), nonce_supported: true }),
  },
  'Google in an app': google,
  'Google with the CLI': google,
  Firebase: {
    issuer: 'securetoken.google.com/example-app',
    user: 'Xk893u23H9SI893',
    inApp: () => ({ aud: 'example-app', user_id: 'Xk893u23H9SI893', auth_time: inSeconds(-30 * 86_400) }),
  },
  Cognito: {
    issuer: 'cognito-idp.us-west-2.amazonaws.com/us-west-2_example',
    user: 'aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee',
    inApp: () => ({ aud: '1example23456789', token_use: 'id', 'cognito:username': 'my-test-user' }),
  },
  Supabase: {
    issuer: 'example.supabase.co/auth/v1',
    user: '123e4567-e89b-12d3-a456-426614174000',
    keys: 'example.supabase.co/auth/v1/.well-known/jwks.json',
    inApp: () => ({ aud: 'authenticated', role: 'authenticated', email: 'someone@example.com' }),
  },
  Entra: {
    issuer: 'login.microsoftonline.com/TENANT-ID/v2.0',
    user: '00aa00aa-bb11-cc22-dd33-44ee44ee44ee',
    // Each application sees another `sub`.
    inApp: () => ({ aud: 'APPLICATION-ID', sub: crypto.randomUUID(), oid: PLAYED['Entra']?.user }),
  },
  Okta: withoutDpop('example.okta.com/oauth2/default', '00u47ijy7sRLaeSdC0g7', '0oa1example'),
  Keycloak: withoutDpop('keycloak.example.org/realms/example', crypto.randomUUID(), 'vault'),
  Auth0: withoutDpop('example.auth0.com/', 'auth0|6553da60a54af58e29493993', 'AbC1example'),
  'Okta with DPoP': {
    issuer: 'example.okta.com/oauth2/default',
    user: '00u47ijy7sRLaeSdC0g7',
    flow: {
      clientId: '0oa1example',
      needs: 'dpop-nonce',
      access: () => ({
        aud: AUDIENCE,
        cid: '0oa1example',
        uid: '00u47ijy7sRLaeSdC0g7',
        // The address changes with every token.
        sub: `${crypto.randomUUID()}@example.com`,
      }),
    },
  },
  'Keycloak with DPoP': {
    issuer: 'keycloak.example.org/realms/example',
    user: 'f1b7c1de-0c4e-4d0b-9d2a-6f3e5a7b8c9d',
    flow: { clientId: 'vault', needs: 'pkce', access: () => ({ aud: [AUDIENCE, 'account'], azp: 'vault' }) },
  },
  'Auth0 with DPoP': {
    issuer: 'example.auth0.com/',
    user: 'auth0|6553da60a54af58e29493993',
    flow: {
      clientId: 'AbC1example',
      pendingStatus: 403,
      access: (asked) =>
        asked.has('audience')
          ? {
              aud: [asked.get('audience') ?? '', 'https://example.auth0.com/userinfo'],
              azp: 'AbC1example',
              exp: inSeconds(86_400),
            }
          : undefined,
    },
  },
};

export async function startProviders() {
  const { publicKey, privateKey } = await generateKeyPair('RS256');
  const jwks = { keys: [{ ...(await exportJWK(publicKey)), kid: 'one', alg: 'RS256', use: 'sig' }] };
  const routes = new Map<string, (form: URLSearchParams, proof?: string) => Promise<Reply> | Reply>();
  const server = createServer(async (request, response) => {
    const form = new URLSearchParams(await text(request));
    const route = routes.get(request.url?.slice(1) ?? '');
    const [status, body, headers] = (await route?.(form, request.headers['dpop'] as string)) ?? [404, {}];
    response.sendDate = !request.url?.includes('keycloak');
    response.writeHead(status, { 'content-type': 'application/json', ...headers }).end(JSON.stringify(body));
  });
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const sign = ({ issuer, user }: Played, claims: JWTPayload) =>
    new SignJWT({ iss: base + issuer, sub: user, iat: inSeconds(0), exp: inSeconds(3600), ...claims })
      .setProtectedHeader({ alg: 'RS256', kid: 'one' })
      .sign(privateKey);

  for (const played of Object.values(PLAYED)) {
    const { issuer, keys, flow } = played;
    const at = issuer.replace(/\/?$/, '/');
    routes.set(keys ?? `${at}keys`, () => [200, jwks]);
    if (keys !== undefined) continue;
    const metadata = {
      issuer: base + issuer,
      jwks_uri: `${base}${at}keys`,
      token_endpoint: `${base}${at}token`,
      device_authorization_endpoint: `${base}${at}device`,
    };
    routes.set(`${at}.well-known/openid-configuration`, () => [200, metadata]);
    if (flow === undefined) continue;
    const { device, token } = deviceFlow(flow, (claims) => sign(played, claims));
    routes.set(`${at}device`, device).set(`${at}token`, token);
  }
  const close = () => {
    server.close();
    server.closeAllConnections();
  };
  return { base, sign, close };
}

/** The person agrees after the first poll. */
function deviceFlow(flow: DeviceFlow, sign: (claims: JWTPayload) => Promise<string>) {
  const { clientId, needs, urlName = 'verification_uri', pendingStatus = 400, scopes } = flow;
  let asked = new URLSearchParams();
  let polls = 0;

  function device(form: URLSearchParams): Reply {
    if (form.get('client_id') !== clientId) return [401, { error: 'invalid_client' }];
    if (scopes && (form.get('scope') ?? '').split(' ').some((one) => !scopes.includes(one)))
      return [400, { error: 'invalid_scope' }];
    if (needs === 'pkce' && form.get('code_challenge_method') !== 'S256')
      return [
        400,
        { error: 'invalid_request', error_description: 'Missing parameter: code_challenge_method' },
      ];
    [asked, polls] = [form, 0];
    const code = { device_code: 'device', user_code: 'GQVQ-JKEC', expires_in: 600, interval: 0.01 };
    return [200, { ...code, [urlName]: 'https://example.com/activate' }];
  }

  function refusalOf(form: URLSearchParams): Reply | undefined {
    if (needs === 'secret' && form.get('client_secret') !== SECRET) return [401, { error: 'invalid_client' }];
    if (form.get('grant_type') === 'refresh_token')
      return form.get('refresh_token') === 'refresh' ? undefined : [400, { error: 'invalid_grant' }];
    polls += 1;
    if (polls === 1) return [pendingStatus, { error: 'authorization_pending' }];
    const challenge = form.has('code_verifier') ? sha256(form.get('code_verifier') ?? '', 'base64url') : null;
    return challenge === asked.get('code_challenge') ? undefined : [400, { error: 'invalid_grant' }];
  }

  async function token(form: URLSearchParams, dpop?: string): Promise<Reply> {
    const proof = dpop === undefined ? undefined : await jwtVerify(dpop, EmbeddedJWK, { typ: 'dpop+jwt' });
    if (needs === 'dpop-nonce' && proof?.payload['nonce'] !== 'fresh')
      return [400, { error: 'use_dpop_nonce' }, { 'dpop-nonce': 'fresh' }];
    if (needs === 'pkce' && Math.abs((proof?.payload.iat ?? 0) - serverSeconds()) > 25)
      return [400, { error: 'invalid_request', error_description: 'DPoP proof is not active' }];
    const refusal = refusalOf(form);
    if (refusal !== undefined) return refusal;
    const claims = flow.access(asked);
    const cnf = proof && { jkt: await calculateJwkThumbprint(proof.protectedHeader.jwk ?? {}) };
    const tokens = {
      access_token: claims === undefined ? 'opaque' : await sign({ ...claims, cnf }),
      token_type: claims && cnf ? 'DPoP' : 'Bearer',
      expires_in: 3600,
      refresh_token: 'refresh',
      id_token: await sign({ aud: clientId }),
    };
    return [200, tokens];
  }

  return { device, token };
}
