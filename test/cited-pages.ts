/** Finds the pages of the manual that a program's messages, comments and units cite. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';

/** Not the end of another site's address. */
const CITED = /(?<![\w/-])docs\/[\w/-]+\.(?:md|json)/g;

/** @param root a checkout, a release or an installed package @returns the cited pages that it lacks */
export function missingPages(root: string): string[] {
  const files = globSync(['src/**/*.{js,ts,tsx}', 'deploy/**/*.*'], { cwd: root, withFileTypes: true });
  const cited = files
    .filter((file) => file.isFile())
    .flatMap(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8').match(CITED) ?? []);
  expect(cited).toContain('docs/troubleshooting.md');
  return [...new Set(cited)].filter((page) => !existsSync(join(root, page)));
}
