/**
 * Signs a person in by OpenID Connect, through the provider's own page: authorization code with PKCE. The
 * tokens are those of device/login/openid.ts. These functions store nothing; session.ts does.
 */
import * as oauth from 'oauth4webapi';
import {
  clientOf,
  discover,
  type Login,
  loginOf,
  optionsFor,
  type Provider,
  wanted,
  withNonce,
} from '../device/login/openid.ts';

/** The state of a sign-in that must survive the redirect to the provider. */
export interface Pending {
  readonly verifier: string;
  readonly state: string;
  readonly nonce: string;
  readonly redirectUri: string;
}

/**
 * Begins a sign-in at the OpenID provider.
 * @returns the provider's address to go to, and what to keep meanwhile
 */
export async function beginSignIn(
  provider: Provider,
  key: CryptoKeyPair,
  redirectUri: string,
): Promise<{ to: string; pending: Pending }> {
  const server = await discover(provider);
  const verifier = oauth.generateRandomCodeVerifier();
  const state = oauth.generateRandomState();
  const nonce = oauth.generateRandomNonce();
  const to = new URL(server.authorization_endpoint ?? '');
  const asked = {
    client_id: provider.clientId,
    redirect_uri: redirectUri,
    response_type: 'code',
    ...wanted(provider),
    code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
    code_challenge_method: 'S256',
    // The provider would bind the code to this key, and not take it from an exchange.
    ...(provider.exchange === undefined && {
      dpop_jkt: await oauth.DPoP(clientOf(provider), key).calculateThumbprint(),
    }),
    state,
    nonce,
  };
  for (const [name, value] of Object.entries(asked)) to.searchParams.set(name, value);
  return { to: to.href, pending: { verifier, state, nonce, redirectUri } };
}

/**
 * Finishes a sign-in after the provider has redirected back.
 * @param back the address to which the provider sent the browser
 * @throws the error of oauth4webapi if the provider's answer is wrong
 */
export async function finishSignIn(
  provider: Provider,
  key: CryptoKeyPair,
  pending: Pending,
  back: URL,
): Promise<Login> {
  const server = await discover(provider);
  const client = clientOf(provider);
  const answer = oauth.validateAuthResponse(server, client, back, pending.state);
  const { redirectUri, verifier, nonce: expectedNonce } = pending;
  const options = optionsFor(provider, key);
  const tokens = await withNonce(async () => {
    const response = await oauth.authorizationCodeGrantRequest(
      server,
      client,
      oauth.None(),
      answer,
      redirectUri,
      verifier,
      options,
    );
    return oauth.processAuthorizationCodeResponse(server, client, response, {
      expectedNonce,
      requireIdToken: true,
    });
  });
  const claims = oauth.getValidatedIdTokenClaims(tokens);
  const names = [claims?.['name'], claims?.['preferred_username'], claims?.['email'], claims?.sub];
  const name = String(names.find((one) => typeof one === 'string' && one !== ''));
  const login = { ...loginOf(tokens, name), subject: String(claims?.sub) };
  const { end_session_endpoint: end } = server;
  return end === undefined ? login : { ...login, endAt: endOf(end, provider, redirectUri, tokens.id_token) };
}

/**
 * OpenID Connect RP-Initiated Logout 1.0, section 2. The provider must know `back` as an address to return
 * to.
 */
function endOf(end: string, { clientId }: Provider, back: string, idToken = ''): string {
  const to = new URL(end);
  to.searchParams.set('client_id', clientId);
  to.searchParams.set('id_token_hint', idToken);
  to.searchParams.set('post_logout_redirect_uri', back);
  return to.href;
}
