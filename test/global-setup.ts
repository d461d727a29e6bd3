/** What vitest does once, before and after all test files. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export default function setUp(): () => void {
  execFileSync(join(import.meta.dirname, '../scripts/build-provider'), { stdio: 'inherit' });
  // For ceremonies.ts.
  const ceremonies = mkdtempSync(join(tmpdir(), 'holdfast-ceremonies-'));
  process.env['HOLDFAST_CEREMONIES'] = ceremonies;
  return () => rmSync(ceremonies, { recursive: true });
}
