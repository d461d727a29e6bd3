/** Checks that the Kotlin and Swift packages contain the current script and types. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { generatedFiles } from '../../scripts/native/files.ts';

const ROOT = join(import.meta.dirname, '../..');

it('the generated files in native/ are up to date (if not, run `npm run native`)', () => {
  const stale = Object.entries(generatedFiles(ROOT)).filter(
    ([path, text]) => readFileSync(join(ROOT, path), 'utf8') !== text,
  );
  expect(stale.map(([path]) => path)).toEqual([]);
});
