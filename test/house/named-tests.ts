/** Finds the tests that documents name. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const project = join(import.meta.dirname, '../..');

/** The source without comments, so that a test in a comment does not count. */
export const sourceOf = (file: string): string => {
  const path = join(project, file);
  return existsSync(path) ? readFileSync(path, 'utf8').replace(/^\s*(\/\/|\*|\/\*).*$/gm, '') : '';
};

/**
 * Whether the file has this test, and skips none of its tests.
 * @param name its title, or the titles of the describe blocks around it and its own, as vitest prints them
 */
export function hasTest(source: string, name: string): boolean {
  if (/\b(it|test|describe)(\.\w+)*\.(skip|todo)\b/.test(source)) return false;
  const has = (title: string) =>
    [`'${title.replaceAll("'", "\\'")}'`, `"${title}"`, `\`${title}\``].some((literal) => source.includes(literal));
  if (has(name)) return true;
  const ends = [...name.matchAll(/ /g)].map(({ index }) => index);
  return ends.some((end) => has(name.slice(0, end)) && hasTest(source, name.slice(end + 1)));
}
