/** The methods that a checkout's embedded script answers, and the callbacks that it asks of its host. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { EmbeddedHost, scriptOf } from '../embedded/host.ts';

function methodsOf(prototype: object): string[] {
  if (prototype === Object.prototype) return [];
  return [...Object.getOwnPropertyNames(prototype), ...methodsOf(Object.getPrototypeOf(prototype))];
}

/** The script has no list of its methods, so this calls each name of the SDK. */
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

function callbacks(root: string): string[] {
  return globSync(join(root, 'src/client/embedded/**/*.ts'))
    .flatMap((file) => [...readFileSync(file, 'utf8').matchAll(/\b(?:ask|request)(?:<.+>)?\('(\w+)'/g)])
    .map(([, name]) => `callback ${name}`);
}

export const embeddedNames = async (root: string): Promise<string[]> => [
  ...(await methods(root)),
  ...callbacks(root),
];
