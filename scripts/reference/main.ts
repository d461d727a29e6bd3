/**
 *   npm run reference
 *
 * Writes the API reference of the libraries to docs/api, where the manual's links lead. Git ignores that folder.
 * `npm run site` does the same first.
 */
import { cpSync, mkdtempDisposableSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildPackage } from '../packages/build.ts';
import { planOf } from '../packages/packages.ts';

function copyReference(packageName: string, out: string): void {
  using built = mkdtempDisposableSync(join(tmpdir(), 'holdfast-package-'));
  buildPackage(planOf(packageName), built.path);
  cpSync(join(built.path, 'api'), out, { recursive: true });
}

export function buildReference(): void {
  const out = join(import.meta.dirname, '../../docs/api');
  rmSync(out, { recursive: true, force: true });
  copyReference('@holdfast/client', out);
  copyReference('@holdfast/verify', join(out, 'verify'));
}

if (import.meta.main) buildReference();
