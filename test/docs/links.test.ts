/** The links in the manual lead to files and headings that exist. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { missingPages } from '../cited-pages.ts';
import { anchorsIn, linksIn, PAGES, ROOT, readPage } from './pages.ts';

function resolves(page: string, link: string): boolean {
  const [file = '', anchor] = link.split('#');
  const target = file === '' ? page : join(dirname(page), file);
  // That folder is not committed. test/packages/reference.test.ts checks the links into it.
  if (target.startsWith('docs/api/')) return true;
  if (!existsSync(join(ROOT, target))) return false;
  if (anchor === undefined) return true;
  return anchorsIn(readPage(target)).includes(anchor);
}

test.each(PAGES)('every link in %s has an existing target', (page) => {
  expect(linksIn(page).filter((link) => !/^https?:/.test(link) && !resolves(page, link))).toEqual([]);
});

test('every page that the code cites exists', () => {
  expect(missingPages(ROOT)).toEqual([]);
});
