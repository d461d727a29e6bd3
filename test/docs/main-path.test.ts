/** The manual's entry pages stay short, readable and current. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT, readPage, sectionOf } from './pages.ts';

const INDEX = 'docs/README.md';

const pathOf = (heading: string): string[] =>
  [...sectionOf(INDEX, heading).matchAll(/^\| \[.*?\]\((.*?)\)/gm)].map(([, page]) => `docs/${page}`);
const APP_PATH = pathOf('Main path: build an app');
const ENTRY_PAGES = ['README.md', ...APP_PATH, ...pathOf('Main path: run a fleet')];

test("the app developer's path has no call of the low-level interface", () => {
  const text = APP_PATH.map(readPage).join('\n');
  expect(APP_PATH).toHaveLength(6);
  expect(text + readPage('README.md')).not.toMatch(/\b(connect|openHistory|vault)\(|\bvault\.\w+\(/);
});

test.each(ENTRY_PAGES)('the code in %s fits 80 columns', (page) => {
  const blocks = readPage(page).match(/^ *```(?!mermaid)\w+\n.*?^ *```$/gms) ?? [];
  const indented = readPage(page).match(/^ {4}.*/gm) ?? [];
  const lines = [...blocks, ...indented].flatMap((block) => block.split('\n'));
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
});

test('the home page names the current version', () => {
  const { version } = JSON.parse(readPage('package.json'));
  expect(readPage(INDEX)).toContain(`**version ${version.replace(/\.\d+$/, '')}**`);
});

test.each([1, 2, 3, 4, 5])(
  'day %i of the suggested reading order for the code has about 2,000 lines',
  (day) => {
    const rows = sectionOf('docs/understand/code.md', `Day ${day}:`).matchAll(/^\| `(.*?)` \| (.*?) \|/gm);
    const files = [...rows].flatMap(([, folder = '', names = '']) =>
      names === 'all'
        ? globSync(join(ROOT, folder, '*.ts'))
        : names.split(', ').map((name) => join(ROOT, folder, `${name.replaceAll('`', '')}.ts`)),
    );
    const lines = files.flatMap((file) => readFileSync(file, 'utf8').split('\n'));
    expect(lines.length).toBeGreaterThan(1500);
    expect(lines.length).toBeLessThan(2500);
  },
);
