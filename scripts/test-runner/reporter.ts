/** A reporter for vitest that saves the result of each test file as soon as the file ends. */
import { globSync } from 'node:fs';
import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node';
import { type FileResult, saveResult } from './results.ts';
import { currentRevision } from './revision.ts';
import { type RunSettings, readRunSettings, temporaryFolderOf } from './run-settings.ts';

export default class ResultsReporter implements Reporter {
  readonly #settings = readRunSettings() as RunSettings;
  /** How many unhandled errors the run had when a file began. */
  readonly #errorsBefore = new Map<string, number>();
  #vitest!: Vitest;
  #hasCodeChanged = false;

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestModuleQueued({ moduleId }: TestModule): void {
    this.#errorsBefore.set(moduleId, this.#errorSources().length);
  }

  /** vitest prints the errors only at the end of a run, which may be hours away, or never come. */
  onTestCaseResult(test: TestCase): void {
    if (this.#settings.revision === undefined) return;
    for (const { stack, message } of test.result().errors ?? [])
      this.#vitest.logger.error(
        `FAIL ${test.module.relativeModuleId} > ${test.fullName}\n${stack ?? message}`,
      );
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
    } else {
      // An error that names no file may come from any that was running.
      const sources = this.#errorSources().slice(this.#errorsBefore.get(module.moduleId));
      this.#save(module, sources.includes(module.moduleId) || sources.includes(undefined));
    }
  }

  /** A file can still raise an error, or remove its folders, after its last test. */
  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const module of modules) {
      const file = module.relativeModuleId;
      const left = globSync('holdfast-*', { cwd: temporaryFolderOf(this.#settings, file) });
      if (left.length > 0)
        this.#vitest.logger.error(`FAIL ${file} left temporary files behind: ${left.join(', ')}`);
      if (left.length > 0 || this.#errorSources().includes(module.moduleId)) this.#save(module, true);
    }
  }

  /** @returns the test file of each unhandled error so far */
  #errorSources(): (string | undefined)[] {
    const errors = this.#vitest.state.getUnhandledErrors() as { VITEST_TEST_PATH?: string }[];
    return errors.map((error) => error.VITEST_TEST_PATH);
  }

  #save(module: TestModule, hasOtherFault: boolean): void {
    const { resultsFolder, runsLongTests } = this.#settings;
    const file = module.relativeModuleId;
    const byState = Object.groupBy(module.children.allTests(), (test) => test.result().state);
    const { passed = [], failed = [], skipped = [], pending = [] } = byState;
    const failsOtherwise = module.state() === 'failed' || pending.length > 0 || hasOtherFault;
    const result: FileResult = {
      passed: passed.length,
      failed: Math.max(failed.length, Number(failsOtherwise)),
      skipped: skipped.length,
      missed: skipped.filter(({ tags }) => runsLongTests || !tags.includes('long')).map(describeSkip),
    };
    saveResult(resultsFolder, file, result);
  }
}

function describeSkip(test: TestCase): string {
  const result = test.result();
  const reason = result.state === 'skipped' ? result.note : undefined;
  return reason === undefined ? `"${test.fullName}"` : `"${test.fullName}" (${reason})`;
}
