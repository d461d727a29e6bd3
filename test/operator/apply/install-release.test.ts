/** How deploy/install-release.sh assembles a release from a patch, verifies it, and removes unused releases. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { saveArchive } from '../../../scripts/release/save.ts';
import { checkTree } from '../../../src/node/release/tree.ts';
import { PATCH_FILE, ReleaseArchive } from '../../../src/operator/apply/release-patch.ts';
import { parseChecksums } from '../../../src/operator/deployment/machines/checksums.ts';
import { runs } from '../../sweep.ts';
import { DEPLOY, type SmallRelease, smallRelease } from './small-releases.ts';

let folder: string;
let first: SmallRelease;
const at = (...parts: string[]) => join(folder, ...parts);
const shell = (command: string) => execFileSync('sh', ['-ec', command], { cwd: folder, encoding: 'utf8' });
const listing = () => readdirSync(at('opt')).sort();
const linked = (name = 'current') => readlinkSync(at('opt', name));
/** Any change of a file's content, mode or number of hard links shows in its ctime. */
const stateOf = (name: string) => shell(`find opt/${name}/ -type f -printf '%P %i %n %C@\\n' | sort`);

function run(commands: string, measurement = ''): { status: number | null; output: string } {
  const script = `link=${at('opt/current')} measurement=${measurement}
    . ${DEPLOY}/install-revision.sh; . ${DEPLOY}/install-release.sh; . ${DEPLOY}/install-check.sh
    lock_releases || refuse 'another installation is running'
    ${commands}`;
  const { status, stdout, stderr } = spawnSync('sh', ['-euc', script], { cwd: folder, encoding: 'utf8' });
  return { status, output: stdout + stderr };
}

function install({ measurement }: Pick<SmallRelease, 'measurement'>) {
  const result = run('prepare_release; link_release; remove_unused_releases', measurement);
  shell(`rm -f release.tar ${PATCH_FILE}`);
  return result;
}

/** @returns the paths in the patch */
async function bringPatch({ file }: SmallRelease): Promise<string[]> {
  using archive = await ReleaseArchive.open(file);
  const installed = parseChecksums(
    shell("cd opt/current && find . -type f -printf '%P\\0' | xargs -0 sha256sum --"),
  );
  cpSync(await archive.patchFor(installed), at(PATCH_FILE));
  return shell(`tar -tf ${PATCH_FILE}`).trim().split('\n');
}

async function patchTo(changes: Parameters<typeof smallRelease>[1]): Promise<SmallRelease> {
  const release = await smallRelease(folder, changes);
  await bringPatch(release);
  expect(install(release)).toEqual({ status: 0, output: '' });
  return release;
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-releases-'));
  first = await smallRelease(folder);
  cpSync(first.file, at('release.tar'));
  expect(install(first)).toEqual({ status: 0, output: '' });
});
afterEach(() => rmSync(folder, { recursive: true }));

test('a patch has only the manifest and the files that have changed', async () => {
  const next = await smallRelease(folder, { LICENSE: 'other', 'new.js': '', 'package.json': null });
  expect(await bringPatch(next)).toEqual(['manifest.json', 'LICENSE', 'new.js']);
});

test('any series of patches gives the exact release, and leaves the files of the previous one untouched', async () => {
  const paths = fc.constantFrom('LICENSE', 'package.json', '-a b', 'c/ d+.js', 'c/e/@f');
  const patch = fc.dictionary(paths, fc.constantFrom('', 'one', '#!/bin/sh', null));
  let before = first;
  for (const changes of await fc.sample(patch, { numRuns: runs(6, 100) })) {
    const state = stateOf(before.name);
    const release = await patchTo(changes);
    expect(linked()).toBe(release.name);
    checkTree(at('opt', release.name), release.manifest.files);
    expect(stateOf(before.name)).toBe(state);
    if (release.name !== before.name)
      expect(listing()).toEqual([before.name, release.name, 'current', 'current.previous'].sort());
    before = release;
  }
});

test.for([
  ['a changed file', 'echo >>LICENSE'],
  ['a missing file', 'rm LICENSE'],
  ['an added file', 'touch added.js'],
  ['an added folder', 'mkdir added'],
  ['another mode', 'chmod 0755 LICENSE'],
  ['a folder that others can write to', 'chmod 0777 src'],
  ['a folder that the services cannot read', 'chmod 0700 src'],
  ['an added link', 'ln -s LICENSE added.js'],
] as const)(
  'a release with %s is reported, left as it is, and assembled again in a new folder',
  async ([, damage]) => {
    expect(run('check_release', first.measurement).output).toBe('');
    shell(`cd opt/current && ${damage}`);
    expect(run('check_release', first.measurement).output).toContain('is damaged');
    const state = stateOf(first.name);
    await bringPatch(first);
    expect(run('prepare_release; link_release', first.measurement).status).toBe(0);
    expect(linked()).toBe(`${first.name}.2`);
    checkTree(at('opt', linked()), first.manifest.files);
    expect(stateOf(first.name)).toBe(state);
  },
);

test.for([
  ['a file of the old release changes after the patch was made', 'echo >>opt/current/package.json'],
  ['a file of the old release vanishes', 'rm opt/current/package.json'],
  [
    'the patch has a wrong file',
    `tar -xf ${PATCH_FILE} -C x && echo >>x/LICENSE && tar -czf ${PATCH_FILE} -C x manifest.json LICENSE`,
  ],
  [
    'the patch has a link',
    `tar -xf ${PATCH_FILE} -C x && ln -s ../../outside x/src && tar -czf ${PATCH_FILE} -C x manifest.json LICENSE src`,
  ],
] as const)('nothing is linked or left behind if %s', async ([, damage]) => {
  const next = await smallRelease(folder, { LICENSE: 'other' });
  await bringPatch(next);
  shell(`mkdir x outside && ${damage}`);
  expect(install(next)).toEqual({ status: 1, output: expect.stringContaining('Nothing was changed') });
  expect([listing(), linked(), readdirSync(at('outside'))]).toEqual([
    [first.name, 'current'],
    first.name,
    [],
  ]);
});

test('an archive of another release is refused, unless the folder names no release', async () => {
  const [next, other] = [await smallRelease(folder, { a: '' }), await smallRelease(folder, { b: '' })];
  expect(install(next).output).toContain('release.tar is missing');
  cpSync(other.file, at('release.tar'));
  expect(install(next).output).toContain('release.tar is not the signed release');
  cpSync(other.file, at('release.tar'));
  expect(install({ measurement: '' }).status).toBe(0);
  expect(linked()).toBe(other.name);
});

test('a link that was turned by hand is reported, and the previous release is used again without its archive', async () => {
  const next = await patchTo({ LICENSE: 'other' });
  expect(run('check_release', first.measurement).output).toContain('does not lead to this release');
  expect(install(first).status).toBe(0);
  expect([linked(), linked('current.previous')]).toEqual([first.name, next.name]);
});

test('a release stays while a process or a link uses it, and a folder of somebody else always', async () => {
  const sleeper = spawn('sleep', ['600'], { cwd: at('opt', first.name) });
  onTestFinished(() => void sleeper.kill());
  const second = await patchTo({ LICENSE: '2' });
  shell(`mkdir opt/0.8.0 opt/release.new && ln -s ${second.name} opt/another-fleet`);
  const [third, fourth, fifth] = [
    await patchTo({ LICENSE: '3' }),
    await patchTo({ LICENSE: '4' }),
    await patchTo({}),
  ];
  const others = ['0.8.0', 'another-fleet', 'current', 'current.previous'];
  expect(fifth.name).toBe(first.name);
  expect(listing()).not.toContain(third.name);
  const [sixth, seventh] = [await patchTo({ LICENSE: '6' }), await patchTo({ LICENSE: '7' })];
  expect(listing()).not.toContain(fourth.name);
  expect(listing()).toEqual([first.name, second.name, sixth.name, seventh.name, ...others].sort());
  sleeper.kill();
  await once(sleeper, 'exit');
  run('remove_unused_releases');
  expect(listing()).not.toContain(first.name);
});

test('a release stays while its program runs from another working directory', async () => {
  const name = 'a'.repeat(64);
  await patchTo({ LICENSE: '2' });
  shell(`mkdir opt/${name} && cp "$(command -v sleep)" opt/${name}`);
  const sleeper = spawn(at('opt', name, 'sleep'), ['600'], { cwd: '/' });
  onTestFinished(() => void sleeper.kill());
  run('remove_unused_releases');
  expect(listing()).toContain(name);
});

test('of the folders that release 0.9 has left, the newest is kept as the previous release', async () => {
  const [older, { name: newer, file }] = ['a'.repeat(64), await smallRelease(folder, {}, '0.9.0')];
  shell(`cd opt && mkdir ${older} ${older}.new ${newer} ${newer}.new && tar -xf ${file} -C ${newer}`);
  shell(`touch -d 2020-01-01 opt/${older}`);
  run('remove_unused_releases');
  expect(listing()).toEqual([first.name, newer, 'current', 'current.previous']);
});

test('a copy or a file whose name only resembles those of the installers stays', async () => {
  await patchTo({ LICENSE: '2' });
  const names = ['0.1.0-202701100107', 'backup-202701100107', '0.2.0.new', 'node.json.new'];
  for (const name of names) shell(`cp -r opt/${first.name} opt/${name}`);
  expect(run('remove_unused_releases').status).toBe(0);
  expect(listing()).toEqual(expect.arrayContaining(names));
});

test('a unit that runs another release than the linked one is reported', async () => {
  const next = await patchTo({ LICENSE: '2' });
  const name = 'a'.repeat(64);
  shell(`mkdir opt/${name} && cp "$(command -v sleep)" opt/${name}`);
  const sleeper = spawn(at('opt', name, 'sleep'), ['600']);
  onTestFinished(() => void sleeper.kill());
  const { output } = run(`systemctl() { echo ${sleeper.pid}; }; check_release core`, next.measurement);
  expect(output).toBe(`core runs ${at('opt', name)}
`);
});

test('a second installer is refused while the first runs', () => {
  expect(run(`flock -n ${at('opt')} true`).status).toBe(1);
});

test('a file that cannot be written completely leaves its earlier version', () => {
  shell('mkdir etc && echo old >etc/file && head -c 9000 /dev/zero >large');
  expect(run('ulimit -f 1; put large etc/file').status).toBe(1);
  expect([readdirSync(at('etc')), readFileSync(at('etc/file'), 'utf8')]).toEqual([['file'], 'old\n']);
});

test('building a patch with the same version leaves the running release, and building again adds no file', async () => {
  const out = at('vault');
  mkdirSync(out);
  const running = await saveArchive(first.root, first.manifest, out);
  const next = await smallRelease(folder, { LICENSE: 'other' });
  const saved = await saveArchive(next.root, next.manifest, out);
  expect(await saveArchive(next.root, next.manifest, out)).toBe(saved);
  expect(await saveArchive(first.root, first.manifest, out)).toBe(running);
  expect(readdirSync(out).sort()).toEqual([basename(saved), 'holdfast-0.1.0-linux-x64.tar']);
  expect([running, saved].map((file) => readFileSync(file))).toEqual(
    [first, next].map(({ file }) => readFileSync(file)),
  );
});
