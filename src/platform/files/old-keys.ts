/**
 * Configuration keys of earlier releases. These wrappers read them as today's keys, so today's schemas, and
 * the manual that is made from them, know only one spelling. Errors name a key as the file spells it.
 */
import * as v from '#protocol/schema';

export type Json = Readonly<Record<string, unknown>>;
export type Path = readonly unknown[];

export const isObject = (value: unknown): value is Json =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const PROXY_COUNT_MAX = 8;

/** Today's form of a configuration, and how to translate paths in errors back. */
export interface Translated {
  readonly json: Json;
  readonly pathOf?: (path: Path) => Path;
}

export type Refuse = (path: Path, message: string) => void;

export function translating<T>(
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

export interface Listening {
  readonly public: { readonly proxies: readonly string[] };
}

export type WithProxyCount<T extends Listening> = Omit<T, 'public'> & {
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
