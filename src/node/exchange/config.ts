/**
 * The configuration of an exchange: one JSON file. Paths are relative to its folder. The list in
 * docs/reference/exchange-configuration.md is made from this file, and a test compares them.
 */

import { count, daemonKeys, documented, port, proxies, readConfiguration, word } from '#platform/system';
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';

const DENY = 'keep people from signing in';
const ANYONE = 'log in as anyone of this provider, which reveals no backup key';
const { trace, shutdownMs } = daemonKeys('the exchange', { deny: DENY, see: DENY });

export const configSchema = v.strictObject({
  host: documented(
    v.optional(word, '127.0.0.1'),
    'Address to listen on. TLS ends at the web server in front.',
    DENY,
  ),
  port: documented(port, 'Port to listen on; 0 picks a free port.', DENY),
  url: documented(v.httpUrl(), 'Where devices reach the exchange.', DENY),
  issuer: documented(v.httpUrl(), 'The OpenID provider.', ANYONE),
  signAs: v.optional(
    v.strictObject({
      issuer: documented(
        v.optional(word),
        "`iss` of the access tokens, as the nodes' configuration spells it. Account ids depend on it, so keep it when the provider changes. Default: `issuer`.",
        'keep everybody out',
      ),
      subjectFrom: documented(
        v.optional(word),
        "The claim of the provider's ID tokens that has the account's subject. Make sure that only administrators can write this claim. A login without the claim is refused. Default: `subjectClaim`.",
        'let people log in as each other, by a claim that they can write',
      ),
      sameSubjectsAs: documented(
        v.optional(word),
        'After a change of `issuer`, the previous issuer. By setting it, you confirm that everybody has the same subject at both providers.',
        "give the new provider's users the accounts of the old provider's users",
      ),
    }),
    {},
  ),
  jwksUrl: documented(
    v.optional(v.httpUrl()),
    "URL of the provider's public keys, if it has no `/.well-known/openid-configuration`.",
    ANYONE,
  ),
  caFile: documented(
    v.optional(word),
    "PEM file with the authorities for the provider's TLS certificate, if they are your own.",
    `with the network: ${ANYONE}`,
  ),
  idTokens: v.optional(
    v.strictObject({
      audiences: documented(
        v.optional(v.list(word, 0, 64), []),
        'The accepted values of `aud` in the ID tokens that apps exchange for access tokens. An empty list disables that exchange.',
        "let another application log in as that application's users",
      ),
      maxAgeSeconds: documented(
        v.optional(v.int(30, 86_400), 600),
        'Refuses an ID token that was issued longer ago than this.',
        'accept ID tokens that somebody stole earlier, until they expire',
      ),
      boundByNonce: documented(
        v.optional(v.boolean(), false),
        'Accepts an ID token only if its `nonce` names the key of the device.',
        'accept a stolen ID token while it is fresh',
      ),
    }),
    {},
  ),
  clientId: documented(
    v.optional(word),
    'The client ID of the CLI and the web client at the provider. Without it, only `idTokens` are served.',
    ANYONE,
  ),
  clientSecretFile: documented(
    v.optional(word),
    'File with the secret of that application, if it has one.',
    'log in as users whose authorisation codes they have',
  ),
  subjectClaim: documented(
    v.optional(word, 'sub'),
    "The claim that the nodes' `subjectClaim` names. Access tokens have the account's subject in it.",
    'keep everybody out',
  ),
  allowAnonymous: documented(
    v.optional(v.boolean()),
    'For the anonymous logins of Firebase and Supabase, which anybody can make in any number. `true` lets them create accounts, and `false` refuses them. If the key is unset, anonymous users can use only accounts that exist.',
    "let strangers use up the tenant's accounts",
  ),
  audience: documented(word, '`aud` of the access tokens.', 'keep everybody out'),
  dataDir: documented(
    word,
    'Folder of the keys that sign access tokens, and of the name of the provider. The first start makes them.',
    ANYONE,
  ),
  origins: documented(
    v.optional(v.list(v.url(), 0, 64), []),
    'Web origins whose pages may call the exchange.',
    "let other pages call the exchange. They still need a user's authorisation code",
  ),
  proxies,
  requestsPerMinute: documented(
    v.optional(count, 60),
    'Requests that one address may make in a minute.',
    'deny service, or allow a flood',
  ),
  trace,
  shutdownMs,
});

export type Config = v.Output<typeof configSchema>;
export type ConfigFile = v.Input<typeof configSchema>;

/** @throws `configuration` naming the file and the key */
export function readConfig(file: string): Config {
  const { value, at } = readConfiguration(file, configSchema);
  const { clientSecretFile: secret, caFile, dataDir, clientId, idTokens } = value;
  if (clientId === undefined && idTokens.audiences.length === 0)
    fail('configuration', `${file}: expected clientId or idTokens.audiences, or both`);
  return {
    ...value,
    dataDir: at(dataDir),
    ...(caFile && { caFile: at(caFile) }),
    ...(secret !== undefined && { clientSecretFile: at(secret) }),
  };
}
