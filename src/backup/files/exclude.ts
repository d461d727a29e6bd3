/**
 * What a person leaves out of a backup on purpose: caches, and patterns by the rules of gitignore(5). Two
 * forms keep the wider meaning that they had before: a final slash matches files too, and `**` crosses
 * folders also inside a name.
 */
import { lstatSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ignore from 'ignore';
import { fsPath } from './disk.ts';

/** Each `**` inside a name doubles the rules. Further ones count as `*`. */
const RULES_MAX = 64;
/** `ignore` remembers every path that it was asked about. */
const CACHED_PATHS_MAX = 1024;

/** Translates a pattern into rules of gitignore. */
function rulesOf(pattern: string): readonly string[] {
  const not = pattern.startsWith('!') ? '!' : '';
  const given = pattern.slice(not.length).normalize();
  const end = not && given.endsWith('/') ? '/' : '';
  const path = given.replace(/^\.?\/|\/$/g, '').replace(/\*{3,}/g, '**');
  if (path === '') return [];
  const escaped = path.replace(/^[#!]|(?<!\\) $/g, '\\$&');
  const bodies = given.slice(0, -1).includes('/')
    ? withStars(`/${escaped}`)
    : [escaped.replaceAll('**', '*')];
  return bodies.map((body) => `${not}${body}${end}`);
}

/** In gitignore `**` crosses folders only as a whole name. */
function withStars(path: string): readonly string[] {
  const parts = path.split(/(\*\*\/?)/);
  let rules = [''];
  for (const [i, part] of parts.entries()) {
    const isWhole =
      parts.slice(0, i).join('').endsWith('/') && (part === '**/' || parts.slice(i + 1).join('') === '');
    const alternatives =
      !part.startsWith('**') || isWhole ? [part] : part === '**' ? ['*', '*/**/*'] : ['', '*/**/'];
    rules = rules.flatMap((rule) => alternatives.map((method) => rule + method)).slice(0, RULES_MAX);
  }
  return rules;
}

/**
 * Returns a function that says whether the patterns leave a path out. The path of a folder may end with a
 * slash.
 */
export function matcherOf(patterns: readonly string[]): (path: string) => boolean {
  const empty = () => ignore({ ignoreCase: false, allowRelativePaths: true });
  const rules = empty().add(patterns.flatMap(rulesOf));
  let matcher = rules;
  let asked = 0;
  return (path) => {
    if (asked++ % CACHED_PATHS_MAX === 0) matcher = empty().add(rules);
    // A Mac writes "é" as two characters, and most keyboards as one.
    return matcher.ignores(path.normalize());
  };
}

/** Like `matcherOf`, but for the paths below `root`. */
export function createExcluder(root: string, patterns: readonly string[] = []): (path: string) => boolean {
  if (patterns.length === 0) return () => false;
  const matches = matcherOf(patterns);
  // Folders must be told from files only if a pattern re-includes folders.
  if (!patterns.some((pattern) => pattern.startsWith('!') && pattern.endsWith('/'))) return matches;
  return (path) => matches(isFolder(join(root, path)) ? `${path}/` : path);
}

function isFolder(path: string): boolean {
  try {
    return lstatSync(fsPath(path)).isDirectory();
  } catch {
    return false;
  }
}

export interface ExcludeOptions {
  /** Patterns relative to the folder, as exclude.ts reads them. */
  readonly exclude?: readonly string[];
  /** Leaves out what is mounted in the folder. */
  readonly oneFileSystem?: boolean;
  /** Stores what programs have marked as caches, too. */
  readonly withCaches?: boolean;
}

const CACHE_TAG = 'CACHEDIR.TAG';
const CACHE_SIGNATURE = 'Signature: 8a477f597d28d172789f06886806bc55';

/** Whether a folder is a cache that can be made again (bford.info/cachedir). */
export function isCache({ withCaches }: ExcludeOptions, folder: string, inside: readonly string[]): boolean {
  if (withCaches || !inside.includes(CACHE_TAG)) return false;
  try {
    return readFileSync(fsPath(join(folder, CACHE_TAG)), 'latin1').startsWith(CACHE_SIGNATURE);
  } catch {
    return false;
  }
}
