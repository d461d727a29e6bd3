import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

test.each(['bench', 'fuzz', 'mutants', 'torture'])('npm run %s -- --help says how to call it, and starts nothing', (name) => {
  const script = join(import.meta.dirname, '../../scripts', name, 'main.ts');
  const printed = execFileSync(process.execPath, [script, '--help'], { encoding: 'utf8' });
  expect(printed).toContain(`npm run ${name} -- [`);
  expect(printed).not.toContain('import');
});
