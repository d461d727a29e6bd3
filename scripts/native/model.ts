/** What the generators of the Kotlin and Swift packages share. */
import type { Cases, Fields, Type } from '../../src/client/platforms/embedded/api/describe.ts';
import { API } from '../../src/client/platforms/embedded/api/index.ts';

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

/** The fields that all cases of a union have, which an app can read without telling the cases apart. */
export function sharedFields(cases: Cases): Fields {
  const [first, ...others] = Object.values(cases).map(({ fields }) => fields);
  return Object.fromEntries(
    Object.entries(first ?? {}).filter(([name, { type }]) =>
      others.every((other) => other[name]?.type === type),
    ),
  );
}

/** The parameters that an app passes. The package passes the callback for states. */
export const publicParams = (params: Fields): Fields =>
  Object.fromEntries(Object.entries(params).filter(([, { type }]) => !('isState' in type)));

/** The type of the observable state of the object that a call with these parameters creates, if that has one. */
export const stateTypeOf = (params: Fields): Type | undefined =>
  typesOf(params).flatMap((type) => (type.kind === 'callback' && type.isState ? type.takes : []))[0];

export const camelCase = (name: string): string =>
  name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
export const pascalCase = (name: string): string => camelCase(`-${name}`);
