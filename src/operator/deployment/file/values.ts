/** Provides the schemas of the values that several keys of the deployment file share. */
import * as v from '#protocol/schema';

/** Adds a description to a schema. Editors show it from the JSON Schema. */
export const described = <T extends v.Schema>(schema: T, description: string): T => ({
  ...schema,
  description,
});

export const matching = (pattern: RegExp, expected: string) => v.pipe(v.string(), v.regex(pattern, expected));
export const path = v.nonEmptyText(4096);
export const address = matching(/^(\[[0-9a-fA-F:]+\]|[A-Za-z0-9.-]+):[0-9]{1,5}$/, 'expected host:port');
export const extraKeys = (target: string) =>
  described(v.optional(v.looseObject({}), {}), `More keys for ${target}. They override the generated keys.`);

const NONE = 'none';

const isProtected = (url: URL | null): boolean =>
  url?.protocol === 'https:' ||
  (url?.protocol === 'http:' && ['localhost', '127.0.0.1', '[::1]'].includes(url.hostname));

/** An address that the deployment file must name or decline. Plain HTTP would show its path, which may be a secret. */
export const urlOrNone = v.pipe(
  v.nonEmptyText(2048),
  v.check((text) => text === NONE || isProtected(URL.parse(text)), `expected an https URL, or "${NONE}"`),
);

/** Returns the address in such a key, if it has one. */
export const urlIn = (value: string | undefined): string | undefined => (value === NONE ? undefined : value);
