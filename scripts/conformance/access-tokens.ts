/** Passes as nodes check them, and the slots that they give access to. */
import { createLocalJWKSet } from 'jose';
import { accessTokenVerifier } from '../../src/node/core/login/access-token.ts';
import { idToBytes, toBase64url, utf8 } from '../../src/protocol/base/bytes.ts';
import { clientKeyId, clientKeyJwk } from '../../src/protocol/registration/client-key.ts';
import { slotId } from '../../src/protocol/registration/slot.ts';
import { run, type Vectors } from './cases.ts';
import { CLIENT_KEY, ISSUER, keyPair, NAMESPACE, PLACE, SUBJECT } from './samples.ts';

const NOW_SECONDS = 1_800_000_000;
const AUDIENCE = 'vault.example';
const SERVICE = keyPair('account service');

/** Makes a JWT with ES256 (RFC 7518, section 3.4) and a deterministic signature. */
function sign(claims: object): string {
  const [header, payload] = [{ alg: 'ES256', typ: 'JWT' }, claims].map((part) =>
    toBase64url(utf8(JSON.stringify(part))),
  );
  const signed = `${header}.${payload}`;
  return `${signed}.${toBase64url(SERVICE.sign(utf8(signed)))}`;
}

export async function accessTokens(): Promise<Vectors> {
  const jwks = { keys: [{ ...clientKeyJwk(SERVICE.publicKey), alg: 'ES256' }] };
  const keys = createLocalJWKSet(jwks);
  const service = {
    issuer: ISSUER,
    audience: AUDIENCE,
    clients: [],
    tenant: PLACE.tenant,
    keys,
    lifeMaxMs: 86_400_000,
  };
  const nodes = accessTokenVerifier(NAMESPACE, [service], () => NOW_SECONDS * 1000);
  const jkt = toBase64url(idToBytes(clientKeyId(CLIENT_KEY.publicKey)));
  const good = { iss: ISSUER, aud: AUDIENCE, sub: SUBJECT, exp: NOW_SECONDS + 900, cnf: { jkt } };
  const claims: readonly (readonly [string, object])[] = [
    ['a pass', good],
    ['of another user', { ...good, sub: 'bob' }],
    ['that has expired', { ...good, exp: NOW_SECONDS - 60 }],
    ['that names another client key', { ...good, cnf: { jkt: toBase64url(idToBytes(SERVICE.id)) } }],
    ['that names no client key', { ...good, cnf: {} }],
    ['of nobody', { ...good, sub: '' }],
  ];
  const given = {
    namespace: NAMESPACE,
    tenant: PLACE.tenant,
    clientKey: CLIENT_KEY.publicKey,
    way: PLACE.method,
    nowSeconds: NOW_SECONDS,
  };
  return {
    about: 'Passes, and the account and slot that they are for ("Account, slot and client key").',
    cases: await Promise.all(
      claims.map(([name, own]) => {
        const accessToken = sign(own);
        return run(name, { pass: accessToken, ...given }, async () => {
          const { place } = await nodes.check(accessToken, PLACE.method, CLIENT_KEY.publicKey);
          return { account: place.account, slot: slotId(place) };
        });
      }),
    ),
  };
}
