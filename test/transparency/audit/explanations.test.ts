/** Every check has an explanation of what it means and what it does not prove. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { checkNames } from '../../../src/protocol/trust/check.ts';
import { meaningOf } from '../../../src/transparency/audit/explanations.ts';

const SRC = join(import.meta.dirname, '../../../src');
const sources = globSync(join(SRC, 'transparency/{audit,evidence,auditor,cli/audit}/**/*.ts'))
  .map((file) => readFileSync(file, 'utf8'))
  .join('\n');
/**
 * Finds the names as the sources write them: finding('name', ...), finding(`name ${...}`, ...), const name =
 * `name ${...}`.
 */
const named = [...sources.matchAll(/(?:finding\(\s*|const name = )['`]([a-z-]+)[ '`]/g)].map(
  ([, name = '']) => name,
);

it('the scan of the source code finds audit checks that need an explanation', () =>
  expect(new Set(named).size).toBeGreaterThan(12));

it.each([...new Set([...checkNames, ...named])])('the audit check %s has an explanation', (name) => {
  const { means, provesNot } = meaningOf(name)!;
  for (const sentence of [means, provesNot]) expect(sentence).toMatch(/^[A-Z].*[.]$/);
});
