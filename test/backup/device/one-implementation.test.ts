/**
 * Tests that the CLI and the web client leave the account to `Vault`, so that a fix there reaches all three.
 */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const BACKUP = join(import.meta.dirname, '../../../src/backup');
const LOW_LEVEL = /\b(Vault|Passkey)Client\b|\bclientOf\b[^;]*from '#client\/internal'/;

test('only the code for fleets of release 0.1 uses the low-level client', () => {
  const files = globSync('{cli,device,web}/**/*.{ts,tsx}', { cwd: BACKUP });
  const users = files.filter((file) => LOW_LEVEL.test(readFileSync(join(BACKUP, file), 'utf8')));
  expect(new Set(users.map(dirname))).toEqual(new Set(['device/v1']));
});
