/**
 * Reads the chain of roots from a folder of `<version>.root.json` files (docs/spec/transparency.md, "Roots"). The
 * lowest version is the trust anchor, the others follow it by TUF's rule, and the newest is active. Witness
 * and operator use this.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readJsonLine } from '#platform/system';
import { fail, HoldfastError } from '#protocol/base';
import { openRoot, parseRoot, type Root, verifyNextRoot } from '#protocol/trust';

const FILE = /^([1-9][0-9]{0,6})\.root\.json$/;

/** The roots in ascending order of version; never empty. */
export type RootChain = readonly [Root, ...Root[]];

/** @param key the configuration key that errors name @throws `configuration` naming the file */
export function readRoots(folder: string, key: string): RootChain {
  const [first, ...later] = list(folder, key)
    .flatMap((name) => FILE.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => a - b);
  if (first === undefined) return fail('configuration', `${key}: ${folder} contains no <version>.root.json`);
  const chain: [Root, ...Root[]] = [read(folder, key, first)];
  for (const version of later) chain.push(read(folder, key, version, newestOf(chain)));
  return chain;
}

/**
 * Adds the roots that were put into the folder since it was last read.
 * @throws `configuration` naming the file that does not continue the chain
 */
export function followRoots(chain: RootChain, folder: string, key: string): RootChain {
  const version = newestOf(chain).version + 1;
  if (!existsSync(fileOf(folder, version))) return chain;
  return followRoots([...chain, read(folder, key, version, newestOf(chain))], folder, key);
}

export function newestOf(chain: RootChain): Root {
  return chain.at(-1) ?? chain[0];
}

const fileOf = (folder: string, version: number): string => join(folder, `${version}.root.json`);

function read(folder: string, key: string, version: number, before?: Root): Root {
  const file = fileOf(folder, version);
  const text = readJsonLine(file, key);
  try {
    const root = before === undefined ? openRoot(text) : verifyNextRoot(before, parseRoot(text));
    return root.version === version
      ? root
      : fail('configuration', 'it is of another version', { got: root.version });
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return fail('configuration', `${key}: ${file}: ${error.message}`, error.evidence, error);
  }
}

function list(folder: string, key: string): string[] {
  try {
    return readdirSync(folder);
  } catch (error) {
    return fail('configuration', `${key}: ${folder} cannot be read`, {
      cause: (error as NodeJS.ErrnoException).code ?? 'unknown',
    });
  }
}
