/** The API reference in the npm packages, and the manual's links into it. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { planOf } from '../../scripts/packages/packages.ts';
import { writeReference } from '../../scripts/reference/write.ts';
import { anchorsIn, linksIn, PAGES, readPage } from '../docs/pages.ts';
import { tarball } from './installed.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-reference-'));
afterAll(() => rmSync(folder, { recursive: true }));

function unpack(name: string): string {
  const into = mkdtempSync(join(folder, 'package-'));
  execFileSync('tar', ['-xzf', tarball(name), '-C', into, '--strip-components=1']);
  return into;
}

let client: string;
beforeAll(() => {
  client = unpack('@holdfast/client');
});
const referencePage = (name: string): string => readFileSync(join(client, 'api', name), 'utf8');

test.each(['@holdfast/client', '@holdfast/verify'])('every export of %s is documented', (name) => {
  expect(writeReference(planOf(name), unpack(name), mkdtempSync(join(folder, 'api-')))).toEqual([]);
});

test('the reference opens with the two objects', () => {
  const links = [...referencePage('README.md').matchAll(/\[(\w+)\]/g)].map(([, name]) => name);
  expect(links.slice(0, 4)).toEqual(['BackupAccount', 'openBackupAccount', 'Backups', 'openBackups']);
  expect(/^### (.*)$/m.exec(referencePage('client.md'))?.[1]).toBe('BackupAccount');
  expect(/^### (.*)$/m.exec(referencePage('client-history.md'))?.[1]).toBe('Backups');
});

test.each([
  ['AlertDetails', 'account/state/types.ts', 'client.md'],
  ['DataAlertDetails', 'backups/state/types.ts', 'client-history.md'],
  ['KeyLoss', 'account/results.ts', 'client.md'],
  ['DataLoss', 'account/results.ts', 'client.md'],
])('the reference prints every value of %s with its meaning', (type, file, page) => {
  const declaration = readPage(`src/client/${file}`).split(`export type ${type} =`)[1]!.split(/;\n\n/)[0]!;
  const section = referencePage(page).split(`### ${type}\n`)[1]!.split(/^### /m)[0]!;
  const values = [...declaration.matchAll(/'([a-z-]+)'/g)].map(([, value]) => `"${value}"`);
  const meanings = [...declaration.matchAll(/^ {2}\/\*\* ([\w ]+)/gm)].map(([, words]) => words!);
  expect(meanings.length).toBeGreaterThan(4);
  expect([...values, ...meanings].filter((text) => !section.includes(text))).toEqual([]);
});

test("the manual's links into the reference have targets", () => {
  const targets = PAGES.flatMap(linksIn).flatMap((link) => /(?:^|\/)api\/(.*)/.exec(link)?.[1] ?? []);
  const isDead = (target: string): boolean => {
    const [page = '', anchor] = target.split('#');
    return anchor !== undefined && !anchorsIn(referencePage(page)).includes(anchor);
  };
  expect(targets).toContain('client.md#alertdetails');
  expect(targets.filter(isDead)).toEqual([]);
});
