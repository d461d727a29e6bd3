/** The flags of scripts/test, which its first comment describes. */
import type { Suite } from '../../test/suites.ts';

export interface Options {
  /** Empty for all test files. */
  readonly suites: readonly Suite[];
  /** Unless vitest's arguments leave files out. */
  readonly runsChecks: boolean;
  /** Whether a missing tool, a skipped test and a file that did not run are failures. */
  readonly isStrict: boolean;
  /** Whether results are kept, and files that have passed are left out. */
  readonly resumes: boolean;
  readonly onlyReports: boolean;
  readonly isLong: boolean;
  readonly vitestArguments: readonly string[];
}

const SUITE_FLAGS = new Map<string, readonly Suite[]>([
  ['--quick', ['quick']],
  ['--full', ['full']],
  ['--nightly', ['nightly']],
  ['--vm', ['vm']],
  ['--ci', ['quick', 'full']],
]);
const OTHER_FLAGS = ['--all', '--status', '--long'];

export function parseOptions(args: readonly string[]): Options {
  const vitestArguments = args.filter((word) => !SUITE_FLAGS.has(word) && !OTHER_FLAGS.includes(word));
  const suites: readonly Suite[] =
    args.length === 0 ? ['quick'] : args.flatMap((word) => SUITE_FLAGS.get(word) ?? []);
  const onlyReports = args.includes('--status');
  const resumes = onlyReports || args.includes('--all');
  return {
    suites,
    runsChecks: suites.includes('quick') || (resumes && suites.length === 0),
    isStrict: resumes || args.includes('--ci'),
    resumes,
    onlyReports,
    isLong: args.includes('--long') || process.env['HOLDFAST_LONG'] === '1',
    vitestArguments,
  };
}
