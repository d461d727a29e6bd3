/** The configuration of a node's tenants: each tenant's account services, and its rules for accounts. */

import { count, documented, word } from '#platform/system';
import { DAY_MS, fromBase64url } from '#protocol/base';
import { decodePoint } from '#protocol/curve';
import type { TenantRules } from '#protocol/member';
import { DEFAULT_COOLING_OFF } from '#protocol/registration';
import * as v from '#protocol/schema';

/** An https URL, or an http URL of this machine. */
const httpsUrl = v.pipe(
  v.httpUrl(),
  v.check((text) => {
    const { protocol, hostname } = URL.parse(text) ?? { protocol: '', hostname: '' };
    return protocol === 'https:' || ['localhost', '127.0.0.1', '[::1]'].includes(hostname);
  }, 'expected an https URL, or http to this machine'),
);

/**
 * Three mistakes cost no time, and the next two cost minutes. From the fifth wrong guess on, the owner's devices
 * raise an urgent alert, but they ask the fleet only every two days. So the tenth guess comes more than three days
 * after the fifth, which leaves the owner a day to act. (Attack: somebody with the login uses up all guesses between
 * two refreshes, and an owner who has only a passcode loses the key.)
 */
const DEFAULT_GUESS_DELAYS_MS: readonly number[] = [0, 0, 0, 60_000, 300_000, 6 * 3_600_000, DAY_MS];

/** A time in milliseconds, up to 30 days. */
const days = v.int(1_000, 30 * 86_400_000);

const anyOf = (claim: string, example: string) =>
  documented(
    v.optional(v.list(word, 1, 16)),
    `Refuses an access token unless its \`${claim}\` has one of these values, such as \`${example}\`.`,
    'accept weaker logins, or keep people out',
  );

const accountService = v.pipe(
  v.strictObject({
    issuer: documented(
      word,
      '`iss` of every access token.',
      'keep everybody out. Account ids depend on the issuer, so changing it hides all existing accounts',
    ),
    audience: documented(
      v.union([word, v.list(word, 1, 64)]),
      '`aud` of every access token, or a list of the accepted values.',
      'accept access tokens that were made for another service',
    ),
    boundByNonce: documented(
      v.optional(v.boolean(), false),
      'Also accepts an ID token whose `nonce` names the client key. `audience` then lists the client ids of your apps.',
      'accept the ID tokens of these apps, each only with the key that it names',
    ),
    subjectClaim: documented(
      v.optional(word, 'sub'),
      "The claim that identifies the user. A user's value must never change. For Okta, use `uid`.",
      'point to other accounts, or choose a claim that people can edit, and so log in as anyone of this tenant',
    ),
    clients: documented(
      v.optional(v.list(word, 0, 64), []),
      'Applications for which the access tokens are issued (`azp`, `client_id` or `cid`). An empty list allows all applications of the account service.',
      'accept access tokens that another application got',
    ),
    requiredClaims: v.optional(
      v.strictObject({ aal: anyOf('aal', 'aal2'), acr: anyOf('acr', 'phr'), amr: anyOf('amr', 'mfa') }),
      {},
    ),
    jwksFile: documented(
      v.optional(word),
      "File with the issuer's public keys (RFC 7517). Read at the start.",
      "log in as anyone of this tenant, and so visibly use up people's guesses, or announce replacements that the owners can cancel",
    ),
    jwksUrl: documented(
      v.optional(httpsUrl),
      "URL of the issuer's public keys, which the node fetches regularly, and again when a key is unknown. Without `jwksFile` and `jwksUrl`, the node uses the URL that the issuer's `/.well-known/openid-configuration` names.",
      'as `jwksFile`',
    ),
    caFile: documented(
      v.optional(word),
      "PEM file with the authorities for the issuer's TLS certificate, if they are your own. The node then trusts only these authorities for this account service, and uses them for nothing else. Read at the start.",
      'with the network: as `jwksFile`',
    ),
    proxy: documented(
      v.optional(v.pipe(v.httpUrl(), v.regex(/^http:[^@]*$/, 'expected http://HOST:PORT, without a user'))),
      "An HTTP proxy through which the node fetches the issuer's keys, such as `http://proxy.internal:3128`. TLS still ends at the issuer.",
      'keep new keys from this node',
    ),
    keysKeptMs: documented(
      v.optional(days, 86_400_000),
      'How long keys from `jwksUrl` stay valid while the account service does not answer.',
      'keep people out while the account service is unavailable, or keep trusting a withdrawn key for longer',
    ),
    passLifeMaxMs: documented(
      v.optional(days, 86_400_000),
      'Refuses an access token whose remaining lifetime is longer than this.',
      'accept access tokens that somebody stole long ago',
    ),
  }),
  v.forward(
    v.check(
      ({ jwksFile, jwksUrl }) => jwksFile === undefined || jwksUrl === undefined,
      'expected either jwksFile or jwksUrl',
    ),
    ['jwksFile'],
  ),
  v.forward(
    v.check(
      ({ issuer, jwksFile, jwksUrl }) =>
        jwksFile !== undefined || jwksUrl !== undefined || v.examine(httpsUrl, issuer).success,
      'expected jwksFile or jwksUrl, because the issuer is not an https URL',
    ),
    ['jwksFile'],
  ),
);

const personalKey = v.pipe(
  v.string(),
  v.check((text) => {
    try {
      decodePoint(fromBase64url(text));
      return true;
    } catch {
      return false;
    }
  }, 'expected a public key of the tenant'),
);

const seconds = v.int(0, 365 * 86_400);

const tenant = v.strictObject({
  name: documented(
    v.nonEmptyText(64),
    "Name of the tenant. It is part of every account's id, so changing it hides all existing accounts.",
    'point to other accounts, which reveals no secret',
  ),
  accountServices: v.list(accountService, 1, 16),
  eventsUrl: documented(
    v.optional(httpsUrl),
    "URL of the tenant's webhook, to which the node reports account events (docs/integrate/support.md).",
    'see which accounts are used and when, and withhold the events from the service',
  ),
  eventsCaFile: documented(
    v.optional(word),
    'PEM file with the authorities for the TLS certificate of `eventsUrl`, if they are your own.',
    'with the network: as `eventsUrl`',
  ),
  requestsPerMinute: documented(
    v.optional(count, 100_000),
    "Requests that this tenant's users may make in a minute. Beyond that, its accounts take turns.",
    'deny service to this tenant, or let it slow down the others',
  ),
  accountsMax: documented(
    v.optional(v.int(1)),
    'Accounts that this tenant may have, including deleted ones. Each account permanently takes 1 to 13 slots in the token. Without a limit, one account service can use up the room of all tenants.',
    'keep new users of this tenant out, or let it use up the room of the others',
  ),
  guessDelaysMs: documented(
    v.optional(v.list(v.int(0, DAY_MS), 0, 16), [...DEFAULT_GUESS_DELAYS_MS]),
    "Delays between guesses at a passcode: after one wrong guess, after two, and so on. The last delay applies to all further guesses. An empty list means no delays. With the default, the tenth guess comes more than three days after the fifth. Shorter delays can let somebody with the login use up all guesses before the owner's devices raise an alert.",
    'make this node count guesses sooner, or refuse them. The number of guesses stays, and the delays hold while enough other nodes keep them',
  ),
  coolingOff: v.optional(
    v.pipe(
      v.strictObject({
        minSeconds: documented(
          v.optional(seconds, DEFAULT_COOLING_OFF.minSeconds),
          "Shortest waiting time for a registration that the owner's key did not approve. Nodes refuse a registration that asks for less.",
          'make this node take registrations that ask for less. A registration still needs a quorum of nodes',
        ),
        maxSeconds: documented(
          v.optional(seconds, DEFAULT_COOLING_OFF.maxSeconds),
          "Longest waiting time that a registration may ask for. It limits how long a stranger's registration can keep the owner out.",
          'make this node take registrations that ask for more. A registration still needs a quorum of nodes',
        ),
        expirySeconds: documented(
          v.optional(v.int(1, 365 * 86_400), DEFAULT_COOLING_OFF.expirySeconds),
          'How long after its waiting time an announced change can still be made. After that, the change expires, and must be announced again.',
          'make this node keep an announcement for longer, or begin its wait anew. No wait gets shorter',
        ),
      }),
      v.forward(
        v.check(({ minSeconds, maxSeconds }) => minSeconds <= maxSeconds, 'expected at most maxSeconds'),
        ['minSeconds'],
      ),
    ),
    {},
  ),
  supportKeys: documented(
    v.optional(v.list(personalKey, 0, 64), []),
    'Public keys of the people in support, as `holdfast tenant key` prints them. Each of these people can look at an account with `holdfast operator account`.',
    "see counts, times and locks of people's accounts. Each lookup is recorded first, and the tenant's service is told of it",
  ),
  erasureKeys: documented(
    v.optional(
      v.pipe(
        v.list(personalKey, 0, 16),
        v.check((keys) => keys.length !== 1, 'expected two keys at least, of two people, or none'),
      ),
      [],
    ),
    'Public keys in the form of `supportKeys`, preferably of different people. Any two of these people can erase an account, or reset one that a stranger registered. With an empty list, nobody can erase or reset accounts.',
    'with a quorum of nodes: destroy the keys of accounts, after the longest waiting time. This opens nothing',
  ),
});

const areDistinct = (names: readonly string[]): boolean => new Set(names).size === names.length;

export const tenants = v.pipe(
  v.list(tenant, 1, 64),
  v.check((all) => areDistinct(all.map(({ name }) => name)), 'expected a unique name for each tenant'),
  v.check(
    (all) => areDistinct(all.flatMap(({ accountServices }) => accountServices.map(({ issuer }) => issuer))),
    'expected a unique issuer for each account service',
  ),
);
export type TenantConfig = v.Output<typeof tenant>;

/**
 * @returns a function that looks up a tenant's rules. Without a name, or for a tenant that is no longer
 * configured, it returns the longest times of all tenants: no wait ends early, and nobody can reset an
 * account.
 */
export function rulesOf(tenants: readonly TenantConfig[]): (name?: string) => TenantRules {
  const rules = new Map<string | undefined, TenantRules>(
    tenants.map(({ name, guessDelaysMs, coolingOff, accountsMax, erasureKeys }) => [
      name,
      { guessDelaysMs, coolingOff, accountsMax, tenantKeys: erasureKeys.map(fromBase64url) },
    ]),
  );
  const longest: TenantRules = {
    guessDelaysMs: [Math.max(0, ...tenants.flatMap(({ guessDelaysMs }) => guessDelaysMs))],
    coolingOff: {
      minSeconds: 0,
      maxSeconds: Math.max(...tenants.map(({ coolingOff }) => coolingOff.maxSeconds)),
      expirySeconds: Math.max(...tenants.map(({ coolingOff }) => coolingOff.expirySeconds)),
    },
    tenantKeys: [],
  };
  return (name) => rules.get(name) ?? longest;
}
