/** Prints the path of the command `holdfast`, bundled from today's sources. With HOLDFAST_SOURCES=1 it prints the source. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { Script } from 'node:vm';
import { bundleOf, readSources } from './programs.ts';

/** Compiles all functions once. A fleet's programs start together and never exit, so none would leave a cache for the others. */
function writeCodeCache(filename: string): void {
  const cache = `${filename}.complete`;
  if (existsSync(cache)) return;
  setFlagsFromString('--no-lazy');
  const script = new Script(readFileSync(filename, 'latin1'), { filename });
  // V8 refuses a cache that was saved under other flags.
  setFlagsFromString('--lazy');
  writeFileSync(`${cache}.${process.pid}`, script.createCachedData());
  renameSync(`${cache}.${process.pid}`, cache);
}

export async function bundledCommand(): Promise<string> {
  if (process.env['HOLDFAST_SOURCES'] === '1') return join(import.meta.dirname, '../../src/cli/main.ts');
  const folder = join(await bundleOf(readSources(['src'])), 'src/cli');
  writeCodeCache(join(folder, 'program.js'));
  return join(folder, 'main.js');
}

if (import.meta.main) console.log(await bundledCommand());
