/** The methods that a checkout's embedded script answers, and the callbacks that it asks of its host. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Fields, Type } from '../../../src/client/embedded/api/describe.ts';
import type * as Api from '../../../src/client/embedded/api/index.ts';
import { EmbeddedHost, scriptOf } from '../embedded/host.ts';

function methodsOf(prototype: object): string[] {
  if (prototype === Object.prototype) return [];
  return [...Object.getOwnPropertyNames(prototype), ...methodsOf(Object.getPrototypeOf(prototype))];
}

/** The script has no list of its methods without a handle, so this calls each name of the SDK. */
async function methods(root: string): Promise<string[]> {
  const sdk = await import(join(root, 'src/client/index.ts'));
  const host = new EmbeddedHost(await scriptOf(root), {});
  const refusalOf = async (name: string) => (await host.call(name)).error?.message.replace(`"${name}"`, '');
  const unknown = await refusalOf('noSuchMethod');
  const known: string[] = [];
  for (const name of [...Object.keys(sdk), ...methodsOf(sdk.Vault.prototype)])
    if ((await refusalOf(name)) !== unknown) known.push(`method ${name}`);
  return known;
}

function namesOfType(type: Type, path: string): string[] {
  if (type.kind === 'optional' || type.kind === 'nullable') return namesOfType(type.of, path);
  if ('of' in type) return namesOfType(type.of, `${path}[${type.kind}]`);
  if (type.kind === 'enum') return type.values.map((value) => `${path}: '${value}'`);
  if (type.kind === 'record') return namesOfFields(type.fields, path);
  if (type.kind === 'union')
    return Object.entries(type.cases).flatMap(([kind, { fields }]) =>
      namesOfFields(fields, `${path}<${kind}>`),
    );
  if (type.kind === 'callback')
    return [...namesOfType(type.takes, `${path}(0)`), ...namesOfType(type.gives, `${path}()`)];
  return type.kind === 'void' ? [] : [`${path}: ${type.kind}`];
}

const namesOfFields = (fields: Fields, path: string): string[] => [
  `${path}: object`,
  ...Object.entries(fields).flatMap(([name, { type }]) => namesOfType(type, `${path}.${name}`)),
];

/** With the JSON of their parameters and results. */
async function methodsOfHandles(root: string): Promise<string[]> {
  const { API }: typeof Api = await import(join(root, 'src/client/embedded/api/index.ts'));
  return Object.entries(API).flatMap(([owner, all]) =>
    Object.entries(all).flatMap(([name, { params, result }]) => [
      ...namesOfFields(params, `method ${owner}.${name}(0)`),
      ...namesOfType(result, `method ${owner}.${name}()`),
    ]),
  );
}

function callbacks(root: string): string[] {
  return globSync(join(root, 'src/client/embedded/**/*.ts'))
    .flatMap((file) => [...readFileSync(file, 'utf8').matchAll(/\b(?:ask|request)(?:<.+>)?\('(\w+)'/g)])
    .map(([, name]) => `callback ${name}`);
}

export const embeddedNames = async (root: string): Promise<string[]> => [
  ...(await methods(root)),
  ...(await methodsOfHandles(root)),
  ...callbacks(root),
];
