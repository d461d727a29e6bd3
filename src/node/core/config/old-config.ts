/** The keys that a node's configuration had in earlier releases. */
import type { Translation } from '#platform/system';
import { isObject, renamedKey } from '#platform/system';

/** The longest access token lifetime that the current schema allows. Release 0.1 accepted any lifetime. */
const ACCESS_TOKEN_LIFE_MAX_MS = 30 * 86_400_000;
/** Earlier releases allowed longer catch-up intervals. Such values are reduced to this one. */
const CATCH_UP_INTERVAL_MAX_MS = 20_000;

/** Translates the old top-level keys `passes` and `guessDelaysMs` into a `tenants` list with one tenant. */
const singleTenant: Translation = (json, refuse) => {
  const { passes, guessDelaysMs, ...rest } = json;
  if (passes === undefined && guessDelaysMs === undefined) return { json };
  if (rest.tenants !== undefined)
    refuse(
      [passes === undefined ? 'guessDelaysMs' : 'passes'],
      'expected either this key or tenants, which replaces it',
    );
  if (!isObject(passes)) {
    refuse(['passes'], 'expected an object');
    return { json };
  }
  const { tenant: name, ...service } = passes;
  const tenant = {
    name,
    accountServices: [{ passLifeMaxMs: ACCESS_TOKEN_LIFE_MAX_MS, ...service }],
    guessDelaysMs,
  };
  const pathOf = (path: readonly unknown[]) => {
    const [top, , key, ...below] = path;
    if (top !== 'tenants') return path;
    if (key === 'guessDelaysMs') return [key, ...below];
    return key === 'name' ? ['passes', 'tenant'] : ['passes', ...below.slice(1)];
  };
  return { json: { ...rest, tenants: [tenant] }, pathOf };
};

/**
 * Copies the old `tenants[].keys` into both `supportKeys` and `erasureKeys`, because it granted both rights.
 */
const tenantKeys: Translation = (json, refuse) => {
  if (!Array.isArray(json.tenants)) return { json };
  const translated = new Set<unknown>();
  const tenants = json.tenants.map((tenant: unknown, index) => {
    if (!isObject(tenant) || tenant.keys === undefined) return tenant;
    const { keys, ...rest } = tenant;
    if (rest.supportKeys !== undefined || rest.erasureKeys !== undefined)
      refuse(
        ['tenants', index, 'keys'],
        'expected either this key or supportKeys and erasureKeys, which replace it',
      );
    translated.add(index);
    return { ...rest, supportKeys: keys, erasureKeys: keys };
  });
  const pathOf = (path: readonly unknown[]) =>
    path[0] === 'tenants' && translated.has(path[1])
      ? path.map((key) => (key === 'supportKeys' || key === 'erasureKeys' ? 'keys' : key))
      : path;
  return { json: { ...json, tenants }, pathOf };
};

const longCatchUpInterval: Translation = (json) => {
  const { timing } = json;
  if (!isObject(timing) || typeof timing.catchUpIntervalMs !== 'number') return { json };
  return {
    json: {
      ...json,
      timing: { ...timing, catchUpIntervalMs: Math.min(timing.catchUpIntervalMs, CATCH_UP_INTERVAL_MAX_MS) },
    },
  };
};

export const cosignerCount: Translation = renamedKey('thirdParties', 'minCosigners', 'transparency');

export const OLD_KEYS: readonly Translation[] = [
  singleTenant,
  tenantKeys,
  longCatchUpInterval,
  cosignerCount,
];
