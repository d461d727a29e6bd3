/** What scripts/setup.sh says on hosts unlike this one. A PATH with few programs plays them, so nothing is installed. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ROOT } from '../docs/pages.ts';

interface Host {
  readonly programs: readonly string[];
  /** Shell scripts that stand in for programs. */
  readonly scripts?: Readonly<Record<string, string>>;
}

function runOn({ programs, scripts = {} }: Host, script: string, ...args: string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-setup-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const file of [script, 'scripts/lib/help.sh']) cpSync(join(ROOT, file), join(folder, file));
  for (const name of programs) symlinkSync(`/usr/bin/${name}`, join(folder, name));
  for (const [name, text] of Object.entries(scripts))
    writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return spawnSync(join(folder, script), args, { env: { PATH: folder }, encoding: 'utf8' });
}

/** @returns the messages of a set-up that must fail */
function setUpOn(host: Host): string {
  const { status, stderr } = runOn(host, 'scripts/setup.sh');
  expect(status, stderr).toBe(1);
  return stderr;
}

const bareDebian = (scripts: Host['scripts']): Host => ({
  programs: ['dirname', 'flock', 'mktemp', 'rm', 'tail', 'uname'],
  scripts: { id: 'echo 1000', 'dpkg-query': 'exit 1', ...scripts },
});

it('setup.sh refers unsupported systems to Docker Compose, before it needs a program that macOS lacks', () => {
  expect(setUpOn({ programs: ['dirname'] })).toMatch(/^setup: FAILED: .*\n.*`docker compose up`.*\n$/);
});

it('setup.sh continues to apt with a sudo that asks for a password every time', () => {
  const host = bareDebian({ sudo: '[ "$1" != -n ] && "$@"', 'apt-get': 'echo apt ran; exit 1' });
  expect(setUpOn(host)).toMatch(/sudo may ask for your password.*apt ran/s);
});

it.each([
  ['sudo is not installed', {}],
  ['sudo refused', { sudo: 'exit 1' }],
])('setup.sh says "%s", and names the command that root must run', (cause, scripts) => {
  expect(setUpOn(bareDebian(scripts))).toMatch(new RegExp(`${cause}.*\n.*as root: apt-get update`));
});

it.each([
  '.ci/nightly',
  '.ci/run',
  ...[
    'bare',
    'ceremony',
    'demo',
    'fleet',
    'image',
    'notes',
    'sanitize',
    'setup.sh',
    'test',
    'trial-release',
  ].map((name) => `scripts/${name}`),
])('%s --help needs nothing that would have to be installed', (script) => {
  const { status, stdout, stderr } = runOn({ programs: ['dirname', 'sed'] }, script, '--help');
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  expect(stdout).toMatch(/^[A-Z].+\n/);
});
