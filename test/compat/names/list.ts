/** The names that programs can use in a checkout. */
import { execFileSync } from 'node:child_process';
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
