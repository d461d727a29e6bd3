/**
 * Sorts test files into the two suites of scripts/test, and finds the tools that they need. Both follow from
 * a file and from what it imports, so no list has to follow a rename.
 *
 * - A comment line `@needs NAME` asks for `scripts/setup.sh --NAME`.
 * - The quick suite has the files that need no such tool and start no program, and those marked `@suite
 *   quick`.
 * - The full suite has all others, and those marked `@suite full`.
 * - It also has those marked `@suite costly`, which take from half a minute to four minutes of CPU. On a
 *   slow machine, CI runs only one shard of them (.ci/run).
 * - A file marked `@suite vm` is in neither. A virtual machine needs a core of its own (.ci/run).
 *
 * `node test/suites.ts FILE...` prints the flags of scripts/setup.sh that these files need.
 */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { linker } from '../scripts/packages/link.ts';

const ROOT = join(import.meta.dirname, '..');
export const ALL_TESTS = 'test/**/*.test.ts';

const IMPORT = /(?<=^|'; )(?:import|export)(?! type )(?:[^;'=]* from)? '([^']+)';/gm;
const NEEDS = /^ \* @needs (.+)$/gm;
const SUITE = /^ \* @suite (quick|full|costly|vm)\b/m;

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

/** Whether a file is likely to run for minutes: it starts a fleet, or builds packages or models. */
export const isSlow = (file: string): boolean =>
  /test\/(e2e|packages|model|compat|docs)\//.test(file) || sourcesOf(file).some(({ isFleet }) => isFleet);

const SHARDS = 8;

/** @param shard any whole number, to get only one shard of the costly files */
export function filesOf(suite: string, shard?: number): string[] {
  const bySuite = Map.groupBy(globSync(ALL_TESTS, { cwd: ROOT }).sort(), suiteOf);
  const costly = suite === 'full' ? (bySuite.get('costly') ?? []) : [];
  return [
    ...(bySuite.get(suite) ?? []),
    ...costly.filter((_, index) => shard === undefined || index % SHARDS === shard % SHARDS),
  ];
}

if (import.meta.main) {
  const tools = new Set(
    process.argv
      .slice(2)
      .flatMap(sourcesOf)
      .flatMap(({ needs }) => needs),
  );
  for (const name of tools) process.stdout.write(`--${name}\n`);
}
