/** The manual's recipes for Keycloak, and its change of provider, on the real Keycloak. */
import { decodeJwt } from 'jose';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { generateClientKey } from '../../../src/client/vault/login/client-key.ts';
import { accessTokenFor } from '../../../src/client/vault/login/id-token.ts';
import { byCommand, type Changes, deployBlock } from './blocks.ts';
import { agreeAt, PASSWORD, send, signInAt, startKeycloak, tokensFrom } from './keycloak.ts';

const CLAIM = 'holdfast_subject';
const SLOW_MS = 900_000;

const mapper = (type: string, config: object) => ({
  name: type,
  protocol: 'openid-connect',
  protocolMapper: type,
  config,
});

/** The grant by password stands in for an app's sign-in. */
const clientWith = (attributes: object, protocolMappers: object[]) => ({
  clientId: 'vault',
  publicClient: true,
  directAccessGrantsEnabled: true,
  attributes: { 'oauth2.device.authorization.grant.enabled': 'true', ...attributes },
  protocolMappers,
});

let keycloak: Awaited<ReturnType<typeof startKeycloak>>;
const issuerOf = (realm: string) => `${keycloak.url}/realms/${realm}`;

const addRealm = (realm: string, client: object) =>
  keycloak.administer('POST', '', {
    realm,
    enabled: true,
    oauth2DevicePollingInterval: 1,
    clients: [client],
  });

/** @returns the user's `sub` */
async function addUser(realm: string, username: string, attributes: object = {}): Promise<string> {
  const names = { username, firstName: username, lastName: 'Doe', email: `${username}@example.org` };
  const user = { ...names, enabled: true, attributes, credentials: [{ type: 'password', value: PASSWORD }] };
  const { headers } = await keycloak.administer('POST', `/${realm}/users`, user);
  return headers.get('location')!.split('/').at(-1)!;
}

let dana: string;

beforeAll(async () => {
  keycloak = await startKeycloak();
  await addRealm('example', clientWith({}, []));
  dana = await addUser('example', 'dana');
}, SLOW_MS);
afterAll(() => keycloak?.stop());

const deploy = (name: string, realm: string, changes?: Changes) =>
  deployBlock(
    name,
    (json) => json.replaceAll('https://keycloak.example.org/realms/example', issuerOf(realm)),
    changes,
  );

/** Does what an app's `login` does at night: it refreshes the session, and returns the ID token. */
async function byApp(
  { exchange, accountOf }: Awaited<ReturnType<typeof deploy>>,
  realm: string,
  user: string,
) {
  const { refresh_token } = await signInAt(issuerOf(realm), 'vault', user);
  const refresh = { grant_type: 'refresh_token', client_id: 'vault', refresh_token };
  const { id_token: idToken } = await tokensFrom(issuerOf(realm), refresh);
  const clientKey = await generateClientKey();
  return accountOf(await accessTokenFor(idToken, { clientKey, fetch, exchange }), clientKey);
}

async function byDeviceFlow(deployed: Awaited<ReturnType<typeof deploy>>, user: string) {
  const shown = Promise.withResolvers<string>();
  const agreed = shown.promise.then((url) => agreeAt(url, user));
  const [accounts] = await Promise.all([byCommand(deployed, {}, shown.resolve), agreed]);
  return accounts;
}

test('an app and the CLI reach one account through the exchange', { timeout: SLOW_MS }, async () => {
  const deployed = await deploy('Keycloak', 'example');
  const account = deployed.idOf(dana);
  expect(await byApp(deployed, 'example', 'dana')).toBe(account);
  expect(await byDeviceFlow(deployed, 'dana')).toEqual([account, account]);
});

test('with DPoP, the CLI needs no exchange', { timeout: SLOW_MS }, async () => {
  const audience = {
    'included.custom.audience': 'https://holdfast.example.org',
    'access.token.claim': 'true',
  };
  const bound = { 'dpop.bound.access.tokens': 'true', 'pkce.code.challenge.method': 'S256' };
  await addRealm('bound', clientWith(bound, [mapper('oidc-audience-mapper', audience)]));
  const deployed = await deploy('Keycloak with DPoP', 'bound');
  const account = deployed.idOf(await addUser('bound', 'dana'));
  expect(await byDeviceFlow(deployed, 'dana')).toEqual([account, account]);
});

test('at a new provider a person keeps the account, and nobody else can claim it', {
  timeout: SLOW_MS,
}, async () => {
  const claim = { 'user.attribute': CLAIM, 'claim.name': CLAIM, 'id.token.claim': 'true' };
  await addRealm('new', clientWith({}, [mapper('oidc-usermodel-attribute-mapper', claim)]));
  const profile = await (await keycloak.administer('GET', '/new/users/profile')).json();
  profile.attributes.push({ name: CLAIM, permissions: { view: ['admin', 'user'], edit: ['admin'] } });
  await keycloak.administer('PUT', '/new/users/profile', profile);
  expect(await addUser('new', 'dana', { [CLAIM]: [dana] })).not.toBe(dana);
  await addUser('new', 'eve');

  const signAs = { issuer: 'https://users.example.org', subjectFrom: CLAIM };
  const [before, after] = [
    await deploy('Keycloak', 'example'),
    await deploy('Keycloak', 'new', { exchange: { signAs } }),
  ];
  expect(await byApp(after, 'new', 'dana')).toBe(await byApp(before, 'example', 'dana'));
  await expect(byApp(after, 'example', 'dana')).rejects.toMatchObject({ code: 'pass-refused' });

  const { access_token: accessToken, id_token: idToken } = await signInAt(issuerOf('new'), 'vault', 'eve');
  const own = { username: 'eve', firstName: 'Eve', lastName: 'Doe', email: decodeJwt(idToken)['email'] };
  const edit = async (attributes: object) =>
    (await send('POST', `${issuerOf('new')}/account`, accessToken, { ...own, attributes })).status;
  expect([await edit({}), await edit({ [CLAIM]: [dana] })]).toEqual([204, 400]);
  await expect(byApp(after, 'new', 'eve')).rejects.toThrow(`lacks the claim ${CLAIM}`);
});
