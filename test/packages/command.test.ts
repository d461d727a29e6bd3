/**
 * The package `holdfast`, installed without install scripts. What a person does needs neither a compiler nor a security
 * module. With its addons compiled, it also does everything that an operator does.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, globSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { requireLayout } from '../../src/cli/dev/layout.ts';
import { install, pack } from './installed.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-command-'));
const project = join(folder, 'project');
const installed = join(project, 'node_modules/holdfast');
const run = (...words: readonly string[]) =>
  execFileSync(join(project, 'node_modules/.bin/holdfast'), words, { cwd: project, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });

beforeAll(() => install([pack('holdfast', folder)], project));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it('the package runs as a command', () => {
  expect(run('key64', 'generate')).toMatch(/^([0-9a-f]{4}-){15}[0-9a-f]{4}\n$/);
  expect(run('backup', '--help')).toContain('--to');
});

it('a folder with the name of another command needs no addon', () => {
  expect(run('backup', 'dev', '--help')).toContain('--to');
});

it('a command that needs a missing addon says how to compile it', () => {
  expect(() => run('dev', 'up')).toThrow(/error: configuration: the addon pkcs11.node is not compiled.*holdfast\/scripts\/build-provider/);
});

describe('with its addons compiled, the package', () => {
  beforeAll(() => {
    // `npm rebuild` would download the headers of Node, and compile the same file.
    const addon = 'node_modules/pkcs11js/build/Release/pkcs11.node';
    cpSync(join(import.meta.dirname, '../..', addon), join(project, addon));
    execFileSync(join(installed, 'scripts/build-provider'));
    run('dev', 'up', '--nodes', '3');
  });
  afterAll(() => void run('dev', 'down'));

  it('keeps a fleet in the current folder, where an upgrade leaves it alone', () => {
    expect(existsSync(join(project, '.holdfast/root.json'))).toBe(true);
  });

  it('serves the web client', async () => {
    const { vaultPage } = requireLayout(join(project, '.holdfast'));
    expect((await fetch(`${vaultPage}/vault.js`)).status).toBe(200);
  });

  it('publishes evidence with the page that verifies it', () => {
    run('operator', 'evidence', '--publish', 'evidence');
    expect(globSync('evidence/**/verify.html', { cwd: project })).not.toEqual([]);
  });

  it('tells its own digest, with which every ceremony begins', () => {
    expect(run('ceremony', 'words')).toMatch(/[0-9a-f]{64}/);
  });
});
