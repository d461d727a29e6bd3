/** The SDK and the pages use nothing that only Node 26 has. `tsc -p tsconfig.portable.json` checks the rest. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');
const DISPOSAL = /^ *(await )?using \w+ =|Symbol\.(asyncD|d)ispose|DisposableStack|mkdtempDisposable/m;

// Node's types declare these whatever the library, and a lowered `using` still needs the symbols.
test('portable code has no `using`, and no symbol for it', () => {
  const listing = ['-p', join(ROOT, 'tsconfig.portable.json'), '--listFilesOnly'];
  const files = execFileSync(join(ROOT, 'node_modules/.bin/tsc'), listing, { encoding: 'utf8' })
    .split('\n')
    .filter((file) => file.startsWith(join(ROOT, 'src')));
  expect(files).toContain(join(ROOT, 'src/client/index.ts'));
  expect(files.filter((file) => DISPOSAL.test(readFileSync(file, 'utf8')))).toEqual([]);
});
