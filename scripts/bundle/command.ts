/** Prints the path of the command `holdfast`, bundled from today's sources. With HOLDFAST_SOURCES=1 it prints the source. */
import { lutimesSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { bundleOf, readSources } from './programs.ts';

export async function bundledCommand(): Promise<string> {
  if (process.env['HOLDFAST_SOURCES'] === '1') return join(import.meta.dirname, '../../src/cli/main.ts');
  const readAt = new Date();
  const main = join(await bundleOf(readSources(['src'])), 'src/cli/main.js');
  linkAsLatest(main, readAt);
  return main;
}

/** Tells `bin/holdfast` of the bundle. The link has the time of the sources, so that a later edit shows. */
function linkAsLatest(main: string, readAt: Date): void {
  const link = join(import.meta.dirname, '../../.cache/command.js');
  const unfinished = `${link}.${process.pid}`;
  symlinkSync(main, unfinished);
  lutimesSync(unfinished, readAt, readAt);
  renameSync(unfinished, link);
}

if (import.meta.main) console.log(await bundledCommand());
