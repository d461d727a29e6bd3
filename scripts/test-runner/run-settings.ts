/** What scripts/test tells vitest's configuration, reporter and workers. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface RunSettings {
  readonly files: readonly string[];
  readonly resultsFolder: string;
  /** Whether the tests with the tag `long` run too. */
  readonly runsLongTests: boolean;
  /** The code for which the results are kept. Undefined if they serve only this run. */
  readonly revision: string | undefined;
  readonly temporaryFolder: string;
  readonly cgroup: string | undefined;
}

/** Names a file with the settings, because the list of files is too long to pass to every program. */
export const SETTINGS_VARIABLE = 'HOLDFAST_TEST_RUN';

/** @returns undefined if vitest was started by hand */
export function readRunSettings(): RunSettings | undefined {
  const file = process.env[SETTINGS_VARIABLE];
  return file === undefined ? undefined : (JSON.parse(readFileSync(file, 'utf8')) as RunSettings);
}

/** The TMPDIR of a test file. Its name is short, because the path of a socket can have only 107 bytes. */
export function temporaryFolderOf({ temporaryFolder, files }: RunSettings, file: string): string {
  return join(temporaryFolder, String(files.indexOf(file)));
}
