/**
 * docs/reading.md links to the lines that keep each law. Each link names a row of scripts/mutants, and that row quotes
 * the code. So when the code moves, HOLDFAST_GOLDEN=write can find the line again.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { table } from '../../scripts/mutants/table.ts';
import { hasTest, sourceOf } from './named-tests.ts';

const ROOT = join(import.meta.dirname, '../..');
const PAGE = join(ROOT, 'docs/reading.md');
const page = readFileSync(PAGE, 'utf8');

/** A link, what the line does, the name of its mutant, and the test that catches it. */
const ENTRY = /^- (\[[^\]]+\]\([^)]+\))\n(?: {2}[^-].*\n)+ {2}- Mutant: "([^"]+)"\n {2}- Fails: `([^`]+)`,\s+"([^"]+)"$/gm;

const unwrapped = (text: string) => text.replace(/\n +/g, ' ');

function linkTo(mutantName: string): string {
  const [mutant, ...more] = table.filter(({ name }) => name === mutantName);
  if (mutant === undefined || more.length > 0) throw new Error(`expected one row in scripts/mutants with the name "${mutantName}"`);
  const { file, find } = mutant;
  const source = readFileSync(join(ROOT, file), 'utf8');
  if (!source.includes(find)) throw new Error(`expected ${file} to contain what the mutant "${mutantName}" changes: mend its row first`);
  const lineAt = (offset: number) => source.slice(0, source.indexOf(find) + offset).split('\n').length;
  const [first, last] = [lineAt(find.search(/\S/)), lineAt(find.trimEnd().length)];
  return `[${basename(file)}](../${file}#L${first}${last > first ? `-L${last}` : ''})`;
}

test('every link leads to the line that its mutant changes', () => {
  const renumbered = page.replace(ENTRY, (entry, link, mutant) => entry.replace(link, linkTo(unwrapped(mutant))));
  if (process.env['HOLDFAST_GOLDEN'] === 'write') writeFileSync(PAGE, renumbered);
  expect(readFileSync(PAGE, 'utf8'), 'to renumber: HOLDFAST_GOLDEN=write vitest run test/house/reading').toBe(renumbered);
});

test('every law has such links, and the page has no other links to lines', () => {
  const laws = page.split(/^(?=##)/m).filter((section) => section.startsWith('### Law'));
  expect(laws).toHaveLength(9);
  for (const law of laws) expect(law.match(ENTRY)?.length, law).toBeGreaterThan(1);
  expect(page.replace(ENTRY, '')).not.toMatch(/#L\d/);
});

test('the test of every line exists', () => {
  for (const [, , , file = '', title = ''] of page.matchAll(ENTRY))
    expect.soft(hasTest(sourceOf(file), unwrapped(title)), `${file}: ${title}`).toBe(true);
});
