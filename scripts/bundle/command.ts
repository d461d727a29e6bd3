/** Prints the path of the command `holdfast`, bundled from today's sources. With HOLDFAST_SOURCES=1 it prints the source. */
import { join } from 'node:path';
import { bundleOf, readSources } from './programs.ts';

export async function bundledCommand(): Promise<string> {
  if (process.env['HOLDFAST_SOURCES'] === '1') return join(import.meta.dirname, '../../src/cli/main.ts');
  return join(await bundleOf(readSources(['src'])), 'src/cli/main.js');
}

if (import.meta.main) console.log(await bundledCommand());
