/** The program behind scripts/test. It runs in the project's root, with node_modules/.bin on the PATH. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { checkFrom, runChecks } from './checks.ts';
import { parseOptions } from './options.ts';
import { readResult, whyNotPassed } from './results.ts';
import { currentRevision } from './revision.ts';
import { runVitest, type VitestRun } from './run.ts';
import { allTestFiles, filesOf, ROOT, saveCpuTimes, tableErrors } from './suites.ts';
import { type Outcome, printSummary } from './summary.ts';
import { installTools } from './tools.ts';

const RESULTS = join(ROOT, '.cache/test-results');

const options = parseOptions(process.argv.slice(2));
if (options.isLong) process.env['HOLDFAST_LONG'] = '1';
const revision = options.resumes ? currentRevision() : undefined;

const interruption = new AbortController();
const { signal } = interruption;
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => interruption.abort());

function selectFiles(): string[] {
  const { suites, vitestArguments } = options;
  const files = suites.length === 0 ? allTestFiles() : filesOf(suites);
  if (vitestArguments.length === 0) return files;
  const { stdout } = spawnSync('vitest', ['list', '--filesOnly', '--no-color', ...vitestArguments], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const matching = stdout.split('\n');
  return files.filter((file) => matching.includes(file));
}

function makeResultsFolder(): string {
  mkdirSync(RESULTS, { recursive: true });
  if (revision === undefined) return mkdtempSync(join(RESULTS, 'run-'));
  const folder = join(RESULTS, options.isLong ? `${revision}-long` : revision);
  mkdirSync(folder, { recursive: true });
  return folder;
}

async function runFiles(files: readonly string[], resultsFolder: string): Promise<VitestRun[]> {
  const { isLong, resumes, vitestArguments } = options;
  const settings = { resultsFolder, revision, runsLongTests: isLong || resumes };
  const vmFiles = filesOf(['vm']);
  const batches = [
    { files: files.filter((file) => !vmFiles.includes(file)), args: [] },
    // Without KVM a virtual machine needs a core for itself.
    { files: files.filter((file) => vmFiles.includes(file)), args: ['--no-file-parallelism'] },
  ];
  const runs: VitestRun[] = [];
  for (const batch of batches)
    if (batch.files.length > 0)
      runs.push(
        await runVitest({ ...settings, files: batch.files }, [...batch.args, ...vitestArguments], signal),
      );
  return runs;
}

async function run(files: readonly string[], resultsFolder: string): Promise<Omit<Outcome, 'results'>> {
  const pending = files.filter((file) => whyNotPassed(readResult(resultsFolder, file)) !== undefined);
  if (options.resumes)
    console.log(`${pending.length} of ${files.length} files have yet to pass on ${revision}.`);
  const checking = options.runsChecks ? runChecks(signal) : [];
  // With --all, the files that do not need a missing tool are still worth their run. The others skip tests.
  const hasTools = await installTools(pending, options.isStrict && !options.resumes, signal);
  const runs = hasTools ? await runFiles(pending, resultsFolder) : [];
  const checks = [...(await checking), ...runs.map(({ leftovers }) => leftovers)];
  if (!hasTools) checks.push(checkFrom('the tools are installed', ['See the messages of the set-up above.']));
  if (options.suites.length > 0 || options.runsChecks)
    checks.push(checkFrom('every test file has a suite', tableErrors()));
  if (signal.aborted) console.log('The run was interrupted.');
  return {
    checks: signal.aborted ? [] : checks,
    hasSucceeded: !signal.aborted && runs.every(({ hasSucceeded }) => hasSucceeded),
  };
}

const files = selectFiles();
if (files.length === 0) console.log('No test file matches these arguments. See scripts/test --help.');
const resultsFolder = makeResultsFolder();
const ending = options.onlyReports ? { checks: [], hasSucceeded: true } : await run(files, resultsFolder);
const results = new Map(files.map((file) => [file, readResult(resultsFolder, file)]));
if (!options.resumes) rmSync(resultsFolder, { recursive: true });

if (options.savesCpuTimes)
  saveCpuTimes((file) => {
    const result = results.get(file);
    return whyNotPassed(result) === undefined ? result?.cpuSeconds : undefined;
  });
process.exitCode = printSummary({ ...ending, results }, options.isStrict, revision) === 0 ? 0 : 1;
