/** Converts node.json, witness.json and operator.json of earlier releases to today's keys, with the same meaning. Pure. */
import { CATCH_UP_INTERVAL_MAX_MS } from '#node/config';
import { fail, propertiesOf } from '#protocol/base';

type Json = Readonly<Record<string, unknown>>;

/** The longest lifetime of an access token that today's schema allows. Release 0.1 accepted any lifetime. */
const ACCESS_TOKEN_LIFE_MAX_MS = 30 * 86_400_000;

/** @throws `configuration`, because only the operator knows which of the two values is meant */
export function refuseBoth(oldKey: string, successor: string): never {
  return fail('configuration', `${oldKey} and its successor ${successor} are both set: remove one of them`);
}

/**
 * Replaces one key by others, in the same place.
 * @param prefix the path of `object` in the file, for errors
 */
function replaceKey(object: Json, oldKey: string, replacement: Json, prefix = ''): Json {
  const taken = Object.keys(replacement).find((key) => Object.hasOwn(object, key));
  if (taken !== undefined) refuseBoth(prefix + oldKey, taken);
  return Object.fromEntries(
    Object.entries(object).flatMap((entry) => (entry[0] === oldKey ? Object.entries(replacement) : [entry])),
  );
}

/** Converts the single tenant and account service of release 0.1 into the list `tenants`. */
function withTenantList({ guessDelaysMs, ...config }: Json): Json {
  if (config['passes'] === undefined) {
    if (guessDelaysMs !== undefined) fail('configuration', 'guessDelaysMs: move it into each of the tenants');
    return config;
  }
  const { tenant: name, ...service } = propertiesOf(config['passes']);
  const accountServices = [{ passLifeMaxMs: ACCESS_TOKEN_LIFE_MAX_MS, ...service }];
  return replaceKey(config, 'passes', { tenants: [{ name, accountServices, guessDelaysMs }] });
}

/**
 * Splits `keys` into `supportKeys` and `erasureKeys`. The people in `keys` could both look at accounts and erase
 * them.
 */
function withSeparateRights(config: Json): Json {
  const { tenants } = config;
  if (!Array.isArray(tenants)) return config;
  const migrated = tenants.map((tenant, index) => {
    const { keys } = propertiesOf(tenant);
    if (keys === undefined) return tenant;
    return replaceKey(tenant, 'keys', { supportKeys: keys, erasureKeys: keys }, `tenants.${index}.`);
  });
  return { ...config, tenants: migrated };
}

function withMinCosigners(section: Json, prefix = ''): Json {
  const { thirdParties } = section;
  if (thirdParties === undefined) return section;
  return replaceKey(section, 'thirdParties', { minCosigners: thirdParties }, prefix);
}

function withTransparency(config: Json): Json {
  const section = propertiesOf(config['transparency']);
  if (section['thirdParties'] === undefined) return config;
  return { ...config, transparency: withMinCosigners(section, 'transparency.') };
}

/**
 * Caps `catchUpIntervalMs` at its maximum, which releases 0.3 to 0.8 silently used instead of a longer interval.
 */
function withCatchUpLimit(config: Json): Json {
  const timing = propertiesOf(config['timing']);
  const { catchUpIntervalMs } = timing;
  if (typeof catchUpIntervalMs !== 'number' || catchUpIntervalMs <= CATCH_UP_INTERVAL_MAX_MS) return config;
  return { ...config, timing: { ...timing, catchUpIntervalMs: CATCH_UP_INTERVAL_MAX_MS } };
}

/**
 * Replaces a count of proxies by their addresses, which the operator must name. Trusting no address would put all
 * users under one rate limit, and trusting every address would let each user choose their own address.
 */
function withProxyList(config: Json, addresses: readonly string[] | undefined): Json {
  const listener = propertiesOf(config['public']);
  const count = listener['proxies'];
  if (typeof count !== 'number') return config;
  if (count !== 0 && addresses === undefined)
    fail(
      'configuration',
      `public.proxies is the number ${count}: pass the proxies' addresses with --proxies`,
    );
  return { ...config, public: { ...listener, proxies: count === 0 ? [] : addresses } };
}

/** @param proxies the addresses that replace a number of proxies */
export type Migration = (config: Json, proxies: readonly string[] | undefined) => Json;

export const migrateNode: Migration = (config, proxies) =>
  [withTenantList, withSeparateRights, withTransparency, withCatchUpLimit].reduce(
    (migrated, step) => step(migrated),
    withProxyList(config, proxies),
  );

export const migrateWitness: Migration = withProxyList;

export const migrateOperator: Migration = (config) => withMinCosigners(config);
