/** These pages name sources that exist, and tests that exist and run. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { hasTest, sourceOf } from './named-tests.ts';

const project = join(import.meta.dirname, '../..');
const read = (file: string) => readFileSync(join(project, file), 'utf8');
const [attacks, laws] = [read('docs/attacks.md'), read('docs/reading.md')];
const others = [read('docs/runbooks.md'), read('docs/c2sp.md')];

interface Section {
  readonly title: string;
  /** What the attacker does, what stops it, and where to read on. */
  readonly words: readonly string[];
  readonly tests: readonly (readonly [file: string, title: string])[];
}

/** Each attack has a section with a heading of the third level. A name may continue on the next line. */
const sectionsOf = (document: string): readonly Section[] =>
  document
    .split(/^(?=##)/m)
    .filter((section) => section.startsWith('### '))
    .map((section) => {
      const [heading = '', ...paragraphs] = section.trimEnd().split('\n\n');
      const list = paragraphs.pop() ?? '';
      expect(paragraphs.pop(), heading).toBe('**Tests:**');
      return { title: heading.slice('### '.length), words: paragraphs, tests: testsOf(list) };
    });

/** @param list one item for each file, in backquotes, and for each name, in double quotes */
function testsOf(list: string): Section['tests'] {
  let file: string | undefined;
  return list
    .replace(/\n {4}(?=\S)/g, ' ')
    .split('\n')
    .flatMap((item, at, items) => {
      const path = /^- `(test\/[\w./-]+)`$/.exec(item)?.[1];
      if (path !== undefined && items[at + 1]?.startsWith('  - ')) {
        file = path;
        return [];
      }
      const title = /^ {2}- "([^"]+)"$/.exec(item)?.[1];
      if (file === undefined || title === undefined) throw new Error(`docs/attacks.md: expected a file with titles of tests, got ${item}`);
      return [[file, title] as const];
    });
}

test('every attack says what the attacker does and what stops it', () => {
  const sections = sectionsOf(attacks);
  expect(sections.length).toBeGreaterThan(35);
  for (const { title, words } of sections) {
    const [does = '', stops = ''] = words;
    expect(does.length, title).toBeGreaterThan(20);
    expect(stops, title).toMatch(/^\*\*Stopped by:\*\* .{20}/s);
  }
});

describe('these tests exist:', () => {
  test.each([attacks, laws, ...others].flatMap(sectionsOf))('$title', ({ tests }) => {
    for (const [file, title] of tests) expect(hasTest(sourceOf(file), title), `${file}: ${title}`).toBe(true);
  });
});

test('every source that the pages name exists', () => {
  for (const [, file = ''] of `${attacks}${laws}`.matchAll(/`((?:src|test)\/[\w./-]+)`/g))
    expect(existsSync(join(project, file)), file).toBe(true);
});

test('a list that names no test, or contains anything else, is refused', () => {
  expect(testsOf('- `test/a.test.ts`\n  - "holds\n    well"\n  - "ends"')).toEqual([
    ['test/a.test.ts', 'holds well'],
    ['test/a.test.ts', 'ends'],
  ]);
  for (const list of ['', '- `test/a.test.ts`', '  - "holds"', '- `test/a.test.ts`\n  - holds', '- `test/a.test.ts`\n  - "holds"\n- later'])
    expect(() => testsOf(list), list).toThrow('expected a file with titles');
});

test('a test that does not exist, is skipped, or is in a comment does not count', () => {
  expect(hasTest("it('holds', run)", 'holds')).toBe(true);
  expect(hasTest("it('holds well', run)", 'holds')).toBe(false);
  expect(hasTest("describe('a rule', () => { it('holds', run); })", 'a rule holds')).toBe(true);
  expect(hasTest("describe('a rule', () => { it('holds', run); })", 'a rule breaks')).toBe(false);
  expect(hasTest("it.skip('holds', run)", 'holds')).toBe(false);
  expect(hasTest("describe.skip('all', () => { it('holds', run); })", 'holds')).toBe(false);
  expect(hasTest("it.skipIf(absent)('holds', run)", 'holds')).toBe(true);
  expect(hasTest(sourceOf('test/nowhere.test.ts'), 'holds')).toBe(false);
});
