/** The names that programs can use in a checkout, and the frozen list of each release. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { jsonShapes, routeNames, sdkNames, withProject } from './compiled.ts';
import { type Language, nativeNames } from './native-declarations.ts';
import type { Expand } from './types.ts';

export type Section =
  | 'command'
  | 'exit'
  | 'metric'
  | 'config'
  | 'api'
  | 'route'
  | 'json'
  | 'sdk'
  | 'entry'
  | 'embedded'
  | Language;
export type Names = Readonly<Record<Section, readonly string[]>>;

/** @param expand which of the SDK's types to describe */
export function namesIn(root: string, expand: Expand): Names {
  const program = join(import.meta.dirname, 'loaded-program.ts');
  const loaded = JSON.parse(
    execFileSync(process.execPath, [program, root], { encoding: 'utf8', maxBuffer: 1 << 26 }),
  );
  return withProject(root, (project) => ({
    ...loaded,
    route: routeNames(project),
    json: [...jsonShapes(project, root)].flatMap(([place, lines]) =>
      [...lines].map((line) => `${place} ${line}`),
    ),
    sdk: [...sdkNames(project, root, expand)],
    kotlin: nativeNames(root, 'kotlin'),
    swift: nativeNames(root, 'swift'),
  }));
}

export const listFile = (version: string): string => join(import.meta.dirname, `${version}.txt`);

/** One name on each line, after the name of its section. */
export function formatNames(names: Names): string {
  const lines = Object.entries(names).flatMap(([section, all]) => all.map((name) => `${section} ${name}\n`));
  return [...new Set(lines)].sort().join('');
}

export function frozenNames(version: string, section: Section): string[] {
  const lines = readFileSync(listFile(version), 'utf8').split('\n');
  return lines.filter((line) => line.startsWith(`${section} `)).map((line) => line.slice(section.length + 1));
}
