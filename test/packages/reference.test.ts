/**
 * Checks that docs/api matches what TypeDoc generates from the declarations, and that every public export is
 * documented.
 * @needs packages
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { writeReference } from '../../scripts/packages/reference.ts';

const KEPT = join(import.meta.dirname, '../../docs/api');

it('docs/api is as `npm run reference` writes it, and every public export is documented', () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-reference-'));
  try {
    expect(writeReference(folder)).toBe('');
    const texts = (from: string) =>
      Object.fromEntries(readdirSync(from).map((name) => [name, readFileSync(join(from, name), 'utf8')]));
    expect(texts(folder)).toEqual(texts(KEPT));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
