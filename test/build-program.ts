/** Makes the tests start bundles of the command and of their own programs. HOLDFAST_SOURCES=1 turns this off. */
import type { Plugin } from 'vitest/config';
import { bundleOf, digestOf, linked, readSources, redirect, urlOf } from '../scripts/bundle/programs.ts';

export async function bundledProgram(): Promise<Plugin[]> {
  if (process.env['HOLDFAST_SOURCES'] === '1') return [];
  const sources = readSources(['src', 'test', 'scripts/torture']);
  // vitest caches a transformed file by its own text, so that must not name the folder.
  process.env['HOLDFAST_BUNDLE'] = urlOf(await bundleOf(sources));
  const redirected = (text: string, path: string) =>
    sources.has(path) ? redirect(linked(text, path), path, 'process.env.HOLDFAST_BUNDLE') : undefined;
  // It also caches by the names of plugins. A link changes with an entry point, and not with its importer.
  const entryPoints = [...sources].filter(([path]) =>
    /\/exports\/|\/index\.ts$|\/src\/client\/\w+\.ts$/.test(path),
  );
  return [{ name: `start-bundles-${digestOf(entryPoints)}`, enforce: 'pre', transform: redirected }];
}
