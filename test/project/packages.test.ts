/** What comes from the registry is what was chosen: its bytes, its licence, and what it may run. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const read = (file: string) => readFileSync(join(import.meta.dirname, '../..', file), 'utf8');
interface Locked {
  readonly dev?: true;
  /** It is inside of another package, which has the digest. */
  readonly inBundle?: true;
  readonly integrity?: string;
  readonly license?: string;
  readonly hasInstallScript?: true;
}
const { packages } = JSON.parse(read('package-lock.json')) as { packages: Record<string, Locked> };
const all = Object.entries(packages).filter(([path]) => path !== '');

test('every package is pinned to one version, and to its digest', () => {
  const { dependencies, devDependencies, optionalDependencies } = JSON.parse(read('package.json')) as Record<
    string,
    Record<string, string>
  >;
  // SQLite's package numbers the builds of each version.
  for (const [name, version] of Object.entries({
    ...dependencies,
    ...devDependencies,
    ...optionalDependencies,
  }))
    expect(version, name).toMatch(/^\d+\.\d+\.\d+(-build\d+)?$/);
  for (const [path, { integrity, inBundle }] of all)
    if (!inBundle) expect(integrity, path).toMatch(/^sha512-/);
});

test('no package runs a script when it is installed; those that have one are known', () => {
  expect(read('.npmrc')).toMatch(/^ignore-scripts=true$/m);
  const eager = all
    .filter(([, { hasInstallScript }]) => hasInstallScript)
    .map(([path]) => path.replace('node_modules/', ''));
  // scripts/setup.sh builds pkcs11js itself. The other two run without their scripts.
  expect(eager).toEqual(['@swc/core', 'esbuild', 'pkcs11js']);
});

test('the licences of everything in a release require only attribution', () => {
  const permissive = new Set([
    'MIT',
    'ISC',
    'Apache-2.0',
    'BSD-2-Clause',
    'BSD-3-Clause',
    '0BSD',
    '(MIT OR Apache-2.0)',
    // For the web client's font, which is served with its licence.
    'OFL-1.1',
  ]);
  for (const [path, { dev, license = 'none' }] of all)
    if (!dev) expect([...permissive], path).toContain(license);
});

test('every stage of the image begins with a base that is pinned to its digest', () => {
  const recipe = read('Dockerfile');
  expect(recipe).toMatch(/^ARG BASE=\S+@sha256:[0-9a-f]{64}$/m);
  expect(recipe).not.toMatch(/^(FROM (?!\$\{BASE\})|ADD )/m);
});
