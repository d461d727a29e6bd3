/**
 * Configuration keys of earlier releases. These wrappers read them as today's keys, so today's schemas, and
 * the manual that is made from them, know only one spelling. Errors name a key as the file spells it.
 */
import * as v from '#protocol/schema';

type Json = Readonly<Record<string, unknown>>;
type Path = readonly unknown[];

export const isObject = (value: unknown): value is Json =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const PROXY_COUNT_MAX = 8;

/** Today's form of a configuration, and how to translate paths in errors back. */
interface Translated {
  readonly json: Json;
  readonly pathOf?: (path: Path) => Path;
}

type Refuse = (path: Path, message: string) => void;

/** Translates one outdated form of a configuration into the current one. */
export type Translation = (json: Json, refuse: Refuse) => Translated;

/** @param section the object that has the key, unless that is the file itself */
export function renamedKey(oldKey: string, key: string, section?: string): Translation {
  const parents = section === undefined ? [] : [section];
  return (json, refuse) => {
    const owner = section === undefined ? json : json[section];
    if (!isObject(owner) || owner[oldKey] === undefined) return { json };
    const { [oldKey]: value, ...rest } = owner;
    if (rest[key] !== undefined)
      refuse([...parents, oldKey], `expected either this key or ${key}, which replaces it`);
    const renamed = { ...rest, [key]: value };
    const isBelowKey = (path: Path) => [...parents, key].every((name, depth) => path[depth] === name);
    return {
      json: section === undefined ? renamed : { ...json, [section]: renamed },
      pathOf: (path) => (isBelowKey(path) ? path.with(parents.length, oldKey) : path),
    };
  };
}

/** Makes a schema accept one earlier spelling. */
export function translating<T>(schema: v.Schema<T>, translate: Translation): v.Schema<T> {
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

interface Listening {
  readonly public: { readonly proxies: readonly string[] };
}

type WithProxyCount<T extends Listening> = Omit<T, 'public'> & {
  public: Omit<T['public'], 'proxies'> & { proxies: readonly string[] | number };
};

/**
 * Accepts the old form of `public.proxies`: the number of proxies in front of a node or a witness. It stays a
 * number, because no list of addresses is equivalent.
 */
function withProxyCount<T extends Listening>(schema: v.Schema<T>): v.Schema<WithProxyCount<T>> {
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

/** Makes the schema of a service's configuration accept what earlier releases did. The last translation runs first. */
export function withOldKeys<T extends Listening>(
  schema: v.Schema<T>,
  translations: readonly Translation[] = [],
): v.Schema<WithProxyCount<T>> {
  return withProxyCount(translations.reduce(translating<T>, schema));
}
