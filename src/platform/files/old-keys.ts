/**
 * Recognises the configuration keys of earlier releases, so that an error can say what replaces them.
 * src/operator/migration rewrites such files.
 */
import { propertiesOf } from '#protocol/base';

export interface OldKey {
  /** The key's path, with `*` for each item of a list. */
  readonly path: string;
  readonly successor: string;
  /** For a key that still exists: whether this value has an old form. */
  readonly isOld?: (value: unknown) => boolean;
}

export interface FoundKey {
  readonly path: readonly string[];
  readonly successor: string;
}

export const PROXY_COUNT: OldKey = {
  path: 'public.proxies',
  successor: "a list of the proxies' addresses",
  isOld: (value) => typeof value === 'number',
};

/** Finds the paths of all obsolete keys in a parsed configuration file. */
export function findOldKeys(content: unknown, oldKeys: readonly OldKey[]): FoundKey[] {
  return oldKeys.flatMap(({ path, successor, isOld = () => true }) =>
    valuesAt(content, path.split('.'), [])
      .filter(({ value }) => isOld(value))
      .map((found) => ({ path: found.path, successor })),
  );
}

function valuesAt(
  value: unknown,
  [name, ...below]: readonly string[],
  path: readonly string[],
): { readonly path: readonly string[]; readonly value: unknown }[] {
  if (name === undefined) return [{ path, value }];
  return Object.entries(propertiesOf(value))
    .filter(([key]) => name === '*' || key === name)
    .flatMap(([key, inner]) => valuesAt(inner, below, [...path, key]));
}

/** The message for an old key in this file. */
export const adviceFor = ({ successor }: FoundKey, file: string): string =>
  `replaced by ${successor}. Run: holdfast migrate-config ${file}`;
