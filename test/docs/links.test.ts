/** The links in the manual lead to files and headings that exist. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { missingPages } from '../cited-pages.ts';
import { PAGES, ROOT, readPage } from './pages.ts';

/** The anchor that GitHub and GitLab make of a heading. */
const anchorOf = (heading: string): string =>
  heading
    .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\- _]/gu, '')
    .replaceAll(' ', '-');

const prose = (page: string): string => readPage(page).replace(/```.*?```/gs, '');

function resolves(page: string, link: string): boolean {
  const [file = '', anchor] = link.split('#');
  const target = file === '' ? page : join(dirname(page), file);
  if (!existsSync(join(ROOT, target))) return false;
  if (anchor === undefined) return true;
  return [...prose(target).matchAll(/^#+ (.*)$/gm)].some(([, heading = '']) => anchorOf(heading) === anchor);
}

test.each(PAGES)('every link in %s has an existing target', (page) => {
  const links = [...prose(page).matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link);
  expect(links.filter((link) => !/^https?:/.test(link) && !resolves(page, link))).toEqual([]);
});

test('every page that the code cites exists', () => {
  expect(missingPages(ROOT)).toEqual([]);
});
