/**
 * Sorts test files into the two suites of scripts/test, and finds the tools that they need. Both follow from
 * a file and from what it imports, so no list has to follow a rename.
 *
 * - A comment line `@needs NAME` asks for `scripts/setup.sh --NAME`.
 * - The quick suite has the files that need no such tool and start no program, and those marked `@suite
 *   quick`.
 * - The full suite has all others, and those marked `@suite full`.
 * - It also has those marked `@suite costly`, which take from half a minute to two minutes of CPU. They start first.
 * - A file marked `@suite alone` is in neither. It needs a core of its own (.ci/run).
 * - Nor is one marked `@suite nightly`: a long scenario on real parts that the full suite runs too (.ci/nightly).
 *
 * `node test/suites.ts FILE...` prints the flags of scripts/setup.sh that these files need.
 */
import { hash } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { linker } from '../scripts/packages/link.ts';

const ROOT = join(import.meta.dirname, '..');
export const ALL_TESTS = 'test/**/*.test.ts';

const IMPORT = /(?<=^|'; )(?:import|export)(?! type )(?:[^;'=]* from)? '([^']+)';/gm;
const NEEDS = /^ \* @needs (.+)$/gm;
const SUITE = /^ \* @suite (quick|full|costly|alone|nightly)\b/m;

interface Source {
  /** The files of the project that it loads. */
  readonly imports: readonly string[];
  readonly needs: readonly string[];
  readonly suite: string | undefined;
  readonly startsPrograms: boolean;
  readonly isFleet: boolean;
}

const link = linker(ROOT);
const sources = new Map<string, Source>();

function read(file: string): Source {
  const text = link(readFileSync(file, 'utf8'), file);
  const names = [...text.matchAll(IMPORT)].map(([, name = '']) => name);
  return {
    imports: names.filter((name) => /^\..*\.tsx?$/.test(name)).map((name) => join(dirname(file), name)),
    needs: [...text.matchAll(NEEDS)].flatMap(([, tools = '']) => tools.split(/,? /)),
    suite: SUITE.exec(text)?.[1],
    startsPrograms: text.includes("from 'node:child_process'"),
    isFleet: text.includes('class TestFleet'),
  };
}

/** A file, and every file of the project that it loads. */
function sourcesOf(file: string): Source[] {
  const files = new Set([resolve(ROOT, file)]);
  for (const one of files) {
    if (!sources.has(one)) sources.set(one, read(one));
    for (const imported of sources.get(one)!.imports) files.add(imported);
  }
  return [...files].map((one) => sources.get(one)!);
}

function suiteOf(file: string): string {
  const all = sourcesOf(file);
  const isHeavy = all.some(({ needs, startsPrograms }) => needs.length > 0 || startsPrograms);
  return all[0]!.suite ?? (isHeavy ? 'full' : 'quick');
}

/** Estimates how long a file runs: 2 if it is costly, follows a guide or installs packages, 1 if it is slow, and else 0. */
export function lengthOf(file: string): number {
  if (/costly|nightly/.test(suiteOf(file)) || /test\/(packages|docs)\//.test(file)) return 2;
  const hasFleet = sourcesOf(file).some(({ isFleet }) => isFleet);
  return Number(hasFleet || /test\/(e2e|model|compat|simulation)\//.test(file));
}

/**
 * The order for a run that may meet its deadline. First come the promises to users, and a file for each real tool. Then
 * come the short files, and last the long ones. The seed shuffles each group, so that no file is always left out.
 */
export function byPriority(files: readonly string[], seed: number): string[] {
  const keyOf = (file: string) => hash('sha256', `${seed} ${relative(ROOT, resolve(ROOT, file))}`);
  const shortFirst = files
    .map((file) => ({ file, isLong: lengthOf(file) > 0, key: keyOf(file) }))
    .sort((one, other) => Number(one.isLong) - Number(other.isLong) || one.key.localeCompare(other.key))
    .map(({ file }) => file);
  const first = new Set(shortFirst.filter((file) => file.includes('test/compat/')));
  const tools = new Set([...first].flatMap(toolsOf));
  for (const file of shortFirst)
    for (const tool of toolsOf(file).filter((one) => !tools.has(one))) {
      first.add(file);
      tools.add(tool);
    }
  return [...new Set([...first, ...shortFirst])];
}

export function toolsOf(file: string): string[] {
  return sourcesOf(file).flatMap(({ needs }) => needs);
}

export function filesOf(suite: string): string[] {
  return globSync(ALL_TESTS, { cwd: ROOT })
    .filter((file) => suiteOf(file).replace('costly', 'full') === suite)
    .sort();
}

if (import.meta.main) {
  const tools = new Set(process.argv.slice(2).flatMap(toolsOf));
  for (const name of tools) process.stdout.write(`--${name}\n`);
}
