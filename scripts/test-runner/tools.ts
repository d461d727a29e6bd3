/**
 * Installs the tools that test files need. A comment line `@needs NAME` asks for `scripts/setup.sh --NAME`. It
 * stands in the test, or in the helper that starts the tool. `@needs build` asks for a release of the last
 * commit, which the tests then find in HOLDFAST_BUILT_RELEASE.
 */
import { existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { succeeds } from './child.ts';
import { currentCommit, currentRevision } from './revision.ts';
import { ROOT } from './root.ts';

const RELATIVE_IMPORT = /^(?:import|export)(?! type )(?:[^;'=]* from)? '(\.[^']+\.ts)';/gm;
const NEEDS = /^ \* @needs (.+)$/gm;

function toolsOf(testFiles: readonly string[]): string[] {
  const tools = new Set<string>();
  const files = new Set(testFiles);
  for (const file of files) {
    // vitest reports a missing file, with its importer.
    if (file.startsWith('src/') || !existsSync(join(ROOT, file))) continue;
    const text = readFileSync(join(ROOT, file), 'utf8');
    for (const [, path = ''] of text.matchAll(RELATIVE_IMPORT)) files.add(join(dirname(file), path));
    for (const [, names = ''] of text.matchAll(NEEDS)) for (const name of names.split(/,? /)) tools.add(name);
  }
  return [...tools].sort();
}

/** Keeps the build for the next run on this commit. */
async function buildRelease(signal: AbortSignal): Promise<boolean> {
  if (currentRevision() !== currentCommit())
    console.log('warning: tests of the release see the last commit, without the uncommitted changes');
  // In a long run, the tests of the guides type the command that builds it.
  if (process.env['HOLDFAST_BUILT_RELEASE'] !== undefined || process.env['HOLDFAST_LONG'] === '1')
    return true;
  const folder = join(ROOT, '.cache/built-release');
  const commit = currentCommit();
  const stamp = join(folder, `${commit}.done`);
  if (!existsSync(stamp)) {
    rmSync(folder, { recursive: true, force: true });
    const build = [join(ROOT, 'scripts/release/main.ts'), '--commit', commit, '--out', folder];
    if (!(await succeeds(process.execPath, build, signal))) return false;
    writeFileSync(stamp, '');
  }
  const [archive = ''] = globSync('*.tar', { cwd: folder });
  process.env['HOLDFAST_BUILT_RELEASE'] = join(folder, archive);
  return true;
}

/** @param needsAll whether it is a failure if an optional tool cannot be had */
export async function installTools(
  files: readonly string[],
  needsAll: boolean,
  signal: AbortSignal,
): Promise<boolean> {
  const tools = toolsOf(files);
  const flags = tools.filter((name) => name !== 'build').map((name) => `--${name}`);
  const jobs: Promise<boolean>[] = [];
  if (flags.length > 0)
    jobs.push(succeeds(join(ROOT, 'scripts/setup.sh'), needsAll ? ['--strict', ...flags] : flags, signal));
  if (tools.includes('build')) jobs.push(buildRelease(signal));
  return (await Promise.all(jobs)).every(Boolean);
}
