/** "Hold a ceremony" in docs/reference/manual-operation.md names the plans that exist, and its commands work. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { CEREMONY_KINDS } from '../../../src/operator/ceremony/plans/kinds.ts';
import { MAIN } from '../../cli/holdfast.ts';
import { readPage } from '../../docs/pages.ts';
import { exampleParameters } from './prompter.ts';

const LONG_MS = 400_000;
const sections = readPage('docs/reference/manual-operation.md').split(/^## /m);
const text = sections.find((section) => section.startsWith('Hold a ceremony')) ?? '';
const folder = mkdtempSync(join(tmpdir(), 'holdfast-ceremony-document-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Runs the document's only command that begins with these words, as a person types it. */
function typed(command: string): Promise<{ failed: boolean; out: string }> {
  const lines = text.split('\n').filter((line) => line.startsWith(`    holdfast ceremony ${command} `));
  expect(lines, command).toHaveLength(1);
  const [, rest = ''] = /^ +holdfast (.*)$/.exec(lines[0] ?? '') ?? [];
  return new Promise((resolve) => {
    execFile(
      'bash',
      ['-c', `'${process.execPath}' '${MAIN}' ${rest}`],
      { cwd: folder, maxBuffer: 1 << 26 },
      (error, out) => resolve({ failed: error !== null, out }),
    );
  });
}

test('the ceremony documentation names every existing plan, and no other', () => {
  const [plans = ''] = text.split('\n### Roles');
  const named = [...plans.matchAll(/^- `([a-z-]+)`: /gm)].map(([, name]) => name);
  expect(named.toSorted()).toEqual(CEREMONY_KINDS.map(({ name }) => name).toSorted());
});

test('the commands in the ceremony documentation work in order, and refuse parameters that nobody filled in', {
  timeout: LONG_MS,
}, async () => {
  expect((await typed('key')).out).toMatch(/^[A-Za-z0-9_-]{43,}\n$/);
  expect((await typed('plan')).failed).toBe(false);
  expect((await typed('dry-run')).failed).toBe(true);
  writeFileSync(join(folder, 'parameters.json'), JSON.stringify(exampleParameters('first-fleet')));
  expect((await typed('script')).failed).toBe(false);
  expect(readFileSync(join(folder, 'script.html'), 'utf8')).toContain('<h3>Who is here</h3>');
});
