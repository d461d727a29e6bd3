/** The program behind scripts/test. It runs in the project's root, with node_modules/.bin on the PATH. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { filesOf, SUITES } from '../../test/suites.ts';
import { type CheckResult, checkFrom, readChecks, runChecks, saveChecks } from './checks.ts';
import { parseOptions } from './options.ts';
import { RESULTS, readResult, whyNotPassed } from './results.ts';
import { currentRevision } from './revision.ts';
import { runVitest } from './run.ts';
import { type Outcome, printSummary } from './summary.ts';
import { installTools } from './tools.ts';

const options = parseOptions(process.argv.slice(2));
if (options.isLong) process.env['HOLDFAST_LONG'] = '1';
// Results that are kept must not come from the release of another commit.
if (options.resumes) delete process.env['HOLDFAST_BUILT_RELEASE'];
const revision = options.resumes ? currentRevision() : undefined;
const suiteFiles = filesOf(options.suites.length === 0 ? SUITES : options.suites);

const interruption = new AbortController();
const { signal } = interruption;
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => interruption.abort());

/** @returns those that vitest's arguments choose */
function selectFiles(files: readonly string[]): readonly string[] {
  const { vitestArguments } = options;
  if (vitestArguments.length === 0) return files;
  const { stdout } = spawnSync('vitest', ['list', '--filesOnly', '--no-color', ...vitestArguments], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  // A line is "[SUITE] FILE".
  const matching = stdout.split('\n').map((line) => line.split(' ').at(-1));
  return files.filter((file) => matching.includes(file));
}

function makeResultsFolder(): string {
  mkdirSync(RESULTS, { recursive: true });
  if (revision === undefined) return mkdtempSync(join(RESULTS, 'run-'));
  const folder = join(RESULTS, options.isLong ? `${revision}-long` : revision);
  mkdirSync(folder, { recursive: true });
  return folder;
}

async function runFiles(files: readonly string[], resultsFolder: string): Promise<boolean> {
  if (files.length === 0) return true;
  const { isLong, resumes } = options;
  // The files are those of the shard already.
  const vitestArguments = options.vitestArguments.filter(
    (word, i, all) => !word.startsWith('--shard') && all[i - 1] !== '--shard',
  );
  const settings = { files, resultsFolder, revision, runsLongTests: isLong || resumes };
  return runVitest(settings, vitestArguments, signal);
}

const includesChecks = (files: readonly string[]): boolean =>
  options.runsChecks && files.length === suiteFiles.length;

async function runAndSaveChecks(resultsFolder: string): Promise<CheckResult[]> {
  const checks = await runChecks(signal);
  if (options.resumes && !signal.aborted && currentRevision() === revision) saveChecks(resultsFolder, checks);
  return checks;
}

function report(files: readonly string[], resultsFolder: string): Omit<Outcome, 'results'> {
  return { checks: includesChecks(files) ? readChecks(resultsFolder) : [], hasSucceeded: true };
}

async function run(files: readonly string[], resultsFolder: string): Promise<Omit<Outcome, 'results'>> {
  const pending = files.filter((file) => whyNotPassed(readResult(resultsFolder, file)) !== undefined);
  if (options.resumes)
    console.log(`${pending.length} of ${files.length} files have yet to pass on ${revision}.`);
  const checking = includesChecks(files) ? runAndSaveChecks(resultsFolder) : [];
  // With --all, the files that do not need a missing tool are still worth their run.
  const hasTools = await installTools(pending, options.isStrict && !options.resumes, signal);
  const hasSucceeded = (hasTools || options.resumes) && (await runFiles(pending, resultsFolder));
  const checks: CheckResult[] = await checking;
  if (!hasTools) checks.push(checkFrom('the tools are installed', ['See the messages of the set-up above.']));
  if (signal.aborted) console.log('The run was interrupted.');
  return {
    checks: signal.aborted ? [] : checks,
    hasSucceeded: !signal.aborted && hasSucceeded,
  };
}

const files = selectFiles(suiteFiles);
if (files.length === 0) console.log('No test file matches these arguments. See scripts/test --help.');
const resultsFolder = makeResultsFolder();
const ending = options.onlyReports ? report(files, resultsFolder) : await run(files, resultsFolder);
const results = new Map(files.map((file) => [file, readResult(resultsFolder, file)]));
if (!options.resumes) rmSync(resultsFolder, { recursive: true });

process.exitCode = printSummary({ ...ending, results }, options.isStrict, revision) === 0 ? 0 : 1;
