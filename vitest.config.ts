import { statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { readRunSettings } from './scripts/test-runner/run-settings.ts';
import { bundledProgram } from './test/build-program.ts';
import { QUICK_START } from './test/quick-start.ts';
import { filesOf, SUITES, type Suite } from './test/suites.ts';

const long = process.env['HOLDFAST_LONG'] === '1';
const run = readRunSettings();

// Tests start hundreds of programs, which would spend half of their start compiling.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, 'node_modules/.cache/node');

/** The files of these folders run whole fleets or simulate long histories. */
const SLOW_FOLDERS = /\/test\/(smoke|native|docs|e2e|compat|account|simulation|client\/backup)/;

/** Starts the slow folders first, and large files before small ones. A long file that starts last leaves cores idle. */
class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isSlow = ({ moduleId }: TestSpecification): number => Number(SLOW_FOLDERS.test(moduleId));
    const sizeOf = ({ moduleId }: TestSpecification): number => statSync(moduleId).size;
    return files.toSorted((a, b) => isSlow(b) - isSlow(a) || sizeOf(b) - sizeOf(a));
  }
}

function projectOf(name: Suite): TestProjectInlineConfiguration {
  const include = filesOf([name]).filter((file) => run?.files.includes(file) ?? true);
  if (name !== 'vm') return { test: { name, include } };
  // Without KVM a virtual machine needs a core for itself, so these files run one at a time, after the others.
  return { test: { name, include, maxWorkers: 1, sequence: { groupOrder: 1 } } };
}

export default defineConfig({
  plugins: await bundledProgram(),
  test: {
    projects: SUITES.map(projectOf),
    tags: [{ name: 'long', description: 'runs only with --all or --long' }],
    // A filter, because `runIf` and `skipIf` would override the tag's own `skip`.
    ...(!(run?.runsLongTests ?? long) && { tagsFilter: ['!long'] }),
    globalSetup: 'test/global-setup.ts',
    setupFiles: ['scripts/test-runner/isolate-file.ts', 'test/ports.ts', 'test/seed.ts'],
    // Worker threads of one process share one loaded PKCS#11 module, and with it SoftHSM's one configuration:
    // every test file needs a process of its own.
    pool: 'forks',
    execArgv: [...QUICK_START],
    isolate: true,
    // The longest tests wait half of their time, for programs that they started or for a delay to pass.
    maxWorkers: 2 * availableParallelism(),
    passWithNoTests: false,
    // For what hangs, not for what is slow: the machine may be busy with other work.
    testTimeout: long ? 1_800_000 : 900_000,
    hookTimeout: 900_000,
    // Most polls ask a fleet. At the default of 50 ms they would keep a core busy while they wait.
    expect: { poll: { timeout: 60_000, interval: 250 } },
    sequence: { sequencer: SlowFirst },
  },
});
