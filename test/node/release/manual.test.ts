/** An operator's host may have no checkout and no network, so a release has the pages that it cites. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CORE_FILE } from '../../../src/node/release/core-files.ts';
import { builtRelease } from '../../built-release.ts';
import { missingPages } from '../../cited-pages.ts';
import { temporary } from './small.ts';

const folder = temporary('holdfast-release-manual-');
const release = join(folder, 'release');

beforeAll(() => {
  mkdirSync(release);
  execFileSync('tar', ['-xf', builtRelease(folder), '-C', release]);
}, 900_000);
afterAll(() => rmSync(folder, { recursive: true }));

test('a release includes the manual pages that it cites, and its help says where they are', () => {
  expect(missingPages(release)).toEqual([]);
  const help = execFileSync(join(release, 'bin/holdfast'), ['--help'], { encoding: 'utf8' });
  expect(help).toContain(`  ${join(release, 'docs')}\n`);
});

test("the CLI's package in a release also includes the manual pages that it cites", () => {
  execFileSync('sh', ['-c', 'tar -xzf "$0"/share/packages/holdfast-[0-9]*.tgz', release], { cwd: folder });
  expect(missingPages(join(folder, 'package'))).toEqual([]);
});

test('no manual page is among the files that the core can load', () => {
  const coreFiles = readFileSync(join(release, CORE_FILE), 'utf8');
  expect(coreFiles).toContain(' src/cli/main.js\n');
  expect(coreFiles).not.toContain(' docs/');
});
