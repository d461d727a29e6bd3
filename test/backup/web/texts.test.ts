/** The web client takes all its words from texts.ts, so that another language needs no other change. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseSync } from '@swc/core';
import { expect, test } from 'vitest';

const WEB = join(import.meta.dirname, '../../../src/backup/web');
/** Matches text that looks like English: two words, or one capitalised word. */
const ENGLISH = /[A-Za-z]{2} [A-Za-z]{2}|^\s*[A-Z][a-z]+[.:!?]?\s*$/;
/** The modules with the CLI's sentences. */
const WORDING = /\/device\/format(-history)?\.ts$/;
/** A backup's record stores this in place of a folder's name. */
const STORED = ['(chosen files)'];

/** The members of a syntax node that matter here. */
interface Node {
  readonly type?: string;
  readonly value?: string;
  readonly raw?: string;
  readonly name?: Node;
  readonly callee?: Node;
  readonly source?: Node;
}

/** Skips strings that users never see: CSS classes, and plain `Error`s, which are for developers. */
const isHidden = ({ type, name, callee }: Node): boolean =>
  (type === 'JSXAttribute' && name?.value === 'class') ||
  (type === 'NewExpression' && callee?.value === 'Error');

function wordsIn(node: Node): string[] {
  const { type, raw = '', value = raw, source } = node;
  if (isHidden(node)) return [];
  if (type === 'ImportDeclaration') return source?.value?.match(WORDING) ? [source.value] : [];
  if (type === 'JSXText') return /[A-Za-z]/.test(value) ? [value.trim()] : [];
  if (type === 'StringLiteral' || type === 'TemplateElement')
    return ENGLISH.test(value) && !STORED.includes(value) ? [value] : [];
  return Object.values(node).flatMap((child) => (child && typeof child === 'object' ? wordsIn(child) : []));
}

const wordsOf = (code: string, tsx = true): string[] =>
  wordsIn(parseSync(code, { syntax: 'typescript', tsx }));

test("only the web client's text files have English, and no file imports the CLI's sentences", () => {
  const files = globSync('**/*.{ts,tsx}', { cwd: WEB }).filter((file) => !file.startsWith('texts'));
  expect(files).toContain('app.tsx');
  const found = files.flatMap((file) =>
    wordsOf(readFileSync(join(WEB, file), 'utf8'), file.endsWith('x')).map((words) => `${file}: ${words}`),
  );
  expect(found).toEqual([]);
});

test.each([
  '<p>or</p>',
  '<img alt="Logo" />',
  "throw new UserError('try again')",
  'say(`try again`)',
  "import { methodName } from '../../device/format.ts'",
])('`wordsOf` finds the English in %s', (code) => {
  expect(wordsOf(code)).toHaveLength(1);
});
