/** What the generators of the Kotlin and Swift packages share. */
import type { Fields, Type } from '../../src/client/embedded/api/describe.ts';
import { API } from '../../src/client/embedded/api/index.ts';

export type NamedType = Extract<Type, { name: string }>;

/** The texts of generated files, by their paths in the repository. */
export type Generated = Readonly<Record<string, string>>;

export const typesOf = (fields: Fields): Type[] => Object.values(fields).map(({ type }) => type);

function innerTypes(type: Type): Type[] {
  if ('of' in type) return [type.of];
  if (type.kind === 'record') return typesOf(type.fields);
  if (type.kind === 'union') return Object.values(type.cases).flatMap(({ fields }) => typesOf(fields));
  return type.kind === 'callback' ? [type.takes, type.gives] : [];
}

/** All enums, records and unions of the interface, sorted by name. */
export function namedTypes(): NamedType[] {
  const methods = Object.values(API).flatMap((owner) => Object.values(owner));
  const found = new Set(methods.flatMap(({ params, result }) => [...typesOf(params), result]));
  for (const type of found) for (const inner of innerTypes(type)) found.add(inner);
  return [...found].filter((type) => 'name' in type).sort((a, b) => (a.name < b.name ? -1 : 1));
}

export const camelCase = (name: string): string =>
  name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
export const pascalCase = (name: string): string => camelCase(`-${name}`);
