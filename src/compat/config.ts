/**
 * Configuration keys of earlier releases. These wrappers read them as today's keys, so today's schemas, and
 * the manual that is made from them, know only one spelling. Errors name a key as the file spells it.
 */
import * as v from '../protocol/base/schema.ts';

type Json = Readonly<Record<string, unknown>>;
type Path = readonly unknown[];

const isObject = (value: unknown): value is Json =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** The longest that today's schema allows. Release 0.1 took passes of any lifetime. */
const PASS_LIFE_MAX_MS = 30 * 86_400_000;
/** Longer intervals were allowed once. They now mean the longest. */
const CATCH_UP_INTERVAL_MAX_MS = 20_000;
const PROXY_COUNT_MAX = 8;

/** Today's form of a configuration, and how to translate paths in errors back. */
interface Translated {
  readonly json: Json;
  readonly pathOf?: (path: Path) => Path;
}

type Refuse = (path: Path, message: string) => void;

function translating<T>(
  schema: v.Schema<T>,
  translate: (json: Json, refuse: Refuse) => Translated,
): v.Schema<T> {
  return v.pipe(
    v.unknown(),
    v.rawTransform(({ dataset, addIssue, NEVER }) => {
      const input = dataset.value;
      const refuse: Refuse = (keys, message) => {
        const [first, ...rest] = keys.map(
          (key) => ({ type: 'unknown', origin: 'value', input, key, value: input }) as const,
        );
        addIssue({ message, path: first && [first, ...rest] });
      };
      const { json, pathOf = (path: Path) => path } = isObject(input)
        ? translate(input, refuse)
        : { json: input };
      if (dataset.issues !== undefined) return NEVER;
      const read = v.examine(schema, json);
      if (read.success) return read.output;
      for (const { path, message } of read.issues.map(v.explain)) refuse(pathOf(path), message);
      return NEVER;
    }),
  );
}

/** `passes` and `guessDelaysMs` describe a node's only tenant. */
function singleTenant(json: Json, refuse: Refuse): Translated {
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
  const tenant = { name, accountServices: [{ passLifeMaxMs: PASS_LIFE_MAX_MS, ...service }], guessDelaysMs };
  const pathOf = (path: Path): Path => {
    const [top, , key, ...below] = path;
    if (top !== 'tenants') return path;
    if (key === 'guessDelaysMs') return [key, ...below];
    return key === 'name' ? ['passes', 'tenant'] : ['passes', ...below.slice(1)];
  };
  return { json: { ...rest, tenants: [tenant] }, pathOf };
}

/** The people in `tenants[].keys` had both rights that now have a list each. */
function tenantKeys(json: Json, refuse: Refuse): Translated {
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
  const pathOf = (path: Path): Path =>
    path[0] === 'tenants' && translated.has(path[1])
      ? path.map((key) => (key === 'supportKeys' || key === 'erasureKeys' ? 'keys' : key))
      : path;
  return { json: { ...json, tenants }, pathOf };
}

function longCatchUpInterval(json: Json): Translated {
  const { timing } = json;
  if (!isObject(timing) || typeof timing.catchUpIntervalMs !== 'number') return { json };
  return {
    json: {
      ...json,
      timing: { ...timing, catchUpIntervalMs: Math.min(timing.catchUpIntervalMs, CATCH_UP_INTERVAL_MAX_MS) },
    },
  };
}

interface Listening {
  readonly public: { readonly proxies: readonly string[] };
}

type WithProxyCount<T extends Listening> = Omit<T, 'public'> & {
  public: Omit<T['public'], 'proxies'> & { proxies: readonly string[] | number };
};

/**
 * `public.proxies` was the number of proxies in front of a node or a witness. No list of addresses says the
 * same.
 */
export function withProxyCount<T extends Listening>(schema: v.Schema<T>): v.Schema<WithProxyCount<T>> {
  return v.lazy((input): v.Schema<WithProxyCount<T>> => {
    const listener = isObject(input) && isObject(input.public) ? input.public : {};
    const count = v.examine(v.int(0, PROXY_COUNT_MAX), listener.proxies);
    if (!count.success) return schema as v.Schema<WithProxyCount<T>>;
    return v.pipe(
      translating(schema, (json) => ({ json: { ...json, public: { ...listener, proxies: [] } } })),
      v.transform(
        (read) => ({ ...read, public: { ...read.public, proxies: count.output || [] } }) as WithProxyCount<T>,
      ),
    );
  });
}

export function withOldNodeKeys<T extends Listening>(schema: v.Schema<T>): v.Schema<WithProxyCount<T>> {
  return withProxyCount([singleTenant, tenantKeys, longCatchUpInterval].reduce(translating<T>, schema));
}
