import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { readRunSettings } from './scripts/test-runner/run-settings.ts';
import { ALL_TESTS, ROOT, readTable } from './scripts/test-runner/suites.ts';
import { bundledProgram } from './test/build-program.ts';
import { QUICK_START } from './test/quick-start.ts';

const long = process.env['HOLDFAST_LONG'] === '1';
const run = readRunSettings();

// Tests start hundreds of programs, which would spend half of their start compiling.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, 'node_modules/.cache/node');

/** A long file that starts last would leave the other cores idle. */
class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const seconds = new Map(readTable().map(({ file, cpuSeconds }) => [join(ROOT, file), cpuSeconds]));
    // A file that has not been measured may be long.
    const costOf = ({ moduleId }: TestSpecification): number =>
      seconds.get(moduleId) ?? Number.MAX_SAFE_INTEGER;
    return files.toSorted((a, b) => costOf(b) - costOf(a));
  }
}

export default defineConfig({
  plugins: await bundledProgram(),
  test: {
    include: [...(run?.files ?? [ALL_TESTS])],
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
    fileParallelism: true,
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
