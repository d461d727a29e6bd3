/** docs/reference is what TypeDoc makes of the declarations, and every public export is documented. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { writeReference } from '../../scripts/packages/reference.ts';

const KEPT = join(import.meta.dirname, '../../docs/reference');

/** Needs node_modules/.package-tools, which `scripts/setup.sh --packages` installs. */
it('docs/reference is as `npm run reference` writes it, and every public export is documented', () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-reference-'));
  try {
    expect(writeReference(folder)).toBe('');
    const texts = (from: string) => Object.fromEntries(readdirSync(from).map((name) => [name, readFileSync(join(from, name), 'utf8')]));
    expect(texts(folder)).toEqual(texts(KEPT));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

it('every public function and method has an example that calls it', () => {
  // A section ends at the next heading of its own level or a higher one.
  const section = /^(#+) (\w+)\(\)\n((?:(?!#).*\n|\1#.*\n)*)/gm;
  const functions = readdirSync(KEPT)
    .flatMap((file) => [...readFileSync(join(KEPT, file), 'utf8').matchAll(section)])
    .map(([, , name = '', text = '']) => ({ name, text }))
    .filter(({ text }) => !text.includes('> `protected`'));
  expect(functions.map(({ name }) => name)).toEqual(expect.arrayContaining(['cancel', 'parseBundle']));
  const exampleIn = (text: string) => /^#+ Example\n\n```ts\n(.*?)^```/ms.exec(text)?.[1] ?? '';
  expect(functions.filter(({ name, text }) => !exampleIn(text).includes(`${name}(`)).map(({ name }) => name)).toEqual([]);
});
