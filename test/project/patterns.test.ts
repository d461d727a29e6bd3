/** A pattern in a tool's configuration that matches no file would switch its check off without a word. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SUITE_GLOBS } from '../suites.ts';

const root = join(import.meta.dirname, '../..');
const readJson = (name: string) => JSON.parse(readFileSync(join(root, name), 'utf8'));
const { AREAS } = await import(join(root, 'scripts/mutants/areas.mjs'));

/** Splits `a/{b,c}` into `a/b` and `a/c`, because one alternative that matches would hide the others. */
function alternativesOf(pattern: string): string[] {
  const [braces, names] = /\{([^}]*)\}/.exec(pattern) ?? [];
  return braces
    ? names!.split(',').flatMap((name) => alternativesOf(pattern.replace(braces, name)))
    : [pattern];
}

test.each<[string, string[]]>([
  ['test/suites.ts', SUITE_GLOBS],
  ['knip.json', readJson('knip.json').entry],
  [
    'biome.json',
    readJson('biome.json').overrides.flatMap(({ includes }: { includes: string[] }) => includes),
  ],
  ['scripts/mutants/areas.mjs', Object.values<object>(AREAS).flatMap((area) => Object.values(area).flat())],
])('each pattern of %s matches a file', (_, patterns) => {
  const all = patterns.flatMap((pattern) => alternativesOf(pattern.replace(/^!/, '')));
  expect(all.filter((pattern) => globSync(pattern, { cwd: root }).length === 0)).toEqual([]);
});
