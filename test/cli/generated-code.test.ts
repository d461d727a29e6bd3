/**
 * Tests that the CLI generates no code at run time, because the measurement of a release covers only its
 * files.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

test('the CLI reads its configuration without generating code at run time', () => {
  const trap =
    'data:text/javascript,globalThis.Function = new Proxy(Function, { construct: () => process.exit(77) })';
  const args = ['--import', trap, 'src/cli/main.ts', 'operator', 'publish', '--config', 'package.json'];
  const { stderr } = spawnSync(process.execPath, args, {
    cwd: join(import.meta.dirname, '../..'),
    encoding: 'utf8',
  });
  expect(stderr).toMatch(/^error: configuration: package.json: the file: Unrecognized keys/);
});
