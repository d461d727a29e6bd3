/** A reporter for vitest that saves the result of each test file as soon as the file ends. */
import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node';
import { cpuSecondsOf } from './cgroups.ts';
import { type FileResult, saveResult } from './results.ts';
import { currentRevision } from './revision.ts';
import { type RunSettings, readRunSettings } from './run-settings.ts';

export default class ResultsReporter implements Reporter {
  readonly #settings = readRunSettings() as RunSettings;
  #vitest!: Vitest;
  #hasCodeChanged = false;

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestModuleEnd(module: TestModule): void {
    const { revision } = this.#settings;
    if (this.#hasCodeChanged) return;
    this.#hasCodeChanged = revision !== undefined && revision !== currentRevision();
    if (this.#hasCodeChanged) {
      this.#vitest.logger.error(
        'The checkout has changed, so the run stops. Let it run in a clone of its own.',
      );
      void this.#vitest.cancelCurrentRun('test-failure');
    } else this.#save(module);
  }

  /** An unhandled error can arrive after its file has ended. */
  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const module of modules) if (this.#hasUnhandledError(module)) this.#save(module);
  }

  #hasUnhandledError({ moduleId }: TestModule): boolean {
    const errors = this.#vitest.state.getUnhandledErrors() as { VITEST_TEST_PATH?: string }[];
    return errors.some((error) => error.VITEST_TEST_PATH === moduleId);
  }

  #save(module: TestModule): void {
    const { resultsFolder, runsLongTests, cgroup } = this.#settings;
    const file = module.relativeModuleId;
    const byState = Object.groupBy(module.children.allTests(), (test) => test.result().state);
    const { passed = [], failed = [], skipped = [], pending = [] } = byState;
    const failsOtherwise =
      module.state() === 'failed' || pending.length > 0 || this.#hasUnhandledError(module);
    const result: FileResult = {
      passed: passed.length,
      failed: Math.max(failed.length, Number(failsOtherwise)),
      skipped: skipped.length,
      missed: skipped.filter(({ tags }) => runsLongTests || !tags.includes('long')).map(describeSkip),
      cpuSeconds: cgroup === undefined ? undefined : cpuSecondsOf(cgroup, file),
    };
    saveResult(resultsFolder, file, result);
  }
}

function describeSkip(test: TestCase): string {
  const result = test.result();
  const reason = result.state === 'skipped' ? result.note : undefined;
  return reason === undefined ? `"${test.fullName}"` : `"${test.fullName}" (${reason})`;
}
