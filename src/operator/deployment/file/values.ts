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

const secretUrl = v.pipe(
  v.nonEmptyText(2048),
  v.check((text) => isProtected(URL.parse(text)), 'expected an https URL'),
);

/** A service that the deployment file must name or decline. Plain HTTP would show its URL, which is a secret. */
export const serviceOrNone = v.union(
  [v.literal(NONE), secretUrl, v.strictObject({ url: secretUrl, caFile: v.optional(path) })],
  `expected an https URL, "${NONE}", or the keys "url" and "caFile"`,
);

interface Service {
  readonly url: string;
  /** The authority of the service's certificate, if that is a private one. */
  readonly caFile?: string | undefined;
}

/** Returns the service in such a key, if it names one. */
export function serviceIn(value: string | Service | undefined): Service | undefined {
  if (value === NONE) return undefined;
  return typeof value === 'string' ? { url: value } : value;
}
