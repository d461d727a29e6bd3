/** Reads and validates the deployment file. An error lists all problems, each with its line. */
import { relative, resolve } from 'node:path';
import { type Document, isNode, LineCounter, parseDocument } from 'yaml';
import { adviceFor, findOldKeys, readText } from '#platform/system';
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';
import { FILL_IN } from '../../ceremony/plans/parameters.ts';
import { type Deployment, deploymentOf } from '../deployment.ts';
import { OLD_DEPLOYMENT_KEYS } from './old-keys.ts';
import type { Problem } from './problems.ts';
import { problemsOf } from './rules.ts';
import { deploymentSchema } from './schema.ts';

export const DEPLOYMENT_FILE = 'holdfast.yaml';
const CHARACTERS_MAX = 100_000;
/** Matches a no-break or invisible space outside a comment. Text copied from a web page often has one. */
const ODD_SPACE = /^[^#\n]*?(?! )[\p{Zs}\u200b\u2060\ufeff]/mu;

/**
 * Reads a deployment file, and fills in its defaults.
 * @throws `configuration` naming the file, and the line and key of each problem
 */
export function readDeployment(file: string): Deployment {
  const text = readText(file);
  if (text.length > CHARACTERS_MAX)
    fail(
      'configuration',
      `${file} has more than ${CHARACTERS_MAX} characters: it cannot be a deployment file`,
    );
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { lineCounter, prettyErrors: false });
  const where = (offset: number): string => `${file}:${lineCounter.linePos(offset).line}`;
  const odd = ODD_SPACE.exec(text);
  const hint = odd
    ? `\n${where(odd.index)}: this line has a no-break or invisible space, which YAML takes for a letter: type it again`
    : '';
  const [broken] = document.errors;
  if (broken !== undefined) fail('configuration', `${where(broken.pos[0])}: ${broken.message}${hint}`);
  const refuse = (problems: readonly Problem[]): never => {
    const lines = problems.map(
      ({ path, message }) =>
        `${where(offsetOf(document, path))}: ${path.join('.') || 'the file'}: ${message}`,
    );
    return fail('configuration', [...new Set(lines)].join('\n') + hint);
  };
  const value = contentOf(document, file);
  const old = findOldKeys(value, OLD_DEPLOYMENT_KEYS);
  if (old.length > 0) refuse(old.map((key) => ({ path: key.path, message: adviceFor(key, file) })));
  const open = placeholdersIn(value, []);
  const [first] = open;
  if (first !== undefined) {
    // Report all placeholders in one line. A new file has so many that a line for each would be truncated.
    const lines = new Set(open.map(({ path }) => lineCounter.linePos(offsetOf(document, path)).line));
    const all = open.length > 1 ? `. Lines with ${FILL_IN}: ${[...lines].join(', ')}` : '';
    refuse([{ ...first, message: `${first.message}${all}` }]);
  }
  const read = v.examine(deploymentSchema, value);
  if (!read.success) return refuse(read.issues.map((issue) => v.explain(issue)));
  const deployment = deploymentOf(read.output, resolve(file));
  const problems = problemsOf(read.output, deployment);
  return problems.length > 0 ? refuse(problems) : deployment;
}

function contentOf(document: Document, file: string): unknown {
  try {
    // The round trip through JSON refuses a YAML alias that contains itself.
    return JSON.parse(JSON.stringify(document.toJS()));
  } catch (error) {
    return fail('configuration', `${file}: ${(error as Error).message.split('\n')[0]}`, {}, error);
  }
}

/** Returns the offset of the value at `path`, or of its nearest parent if the value is missing. */
function offsetOf(document: Document, path: Problem['path']): number {
  const node = document.getIn(path, true);
  if (isNode(node)) return node.range?.[0] ?? 0;
  return path.length === 0 ? 0 : offsetOf(document, path.slice(0, -1));
}

function placeholdersIn(value: unknown, path: Problem['path']): Problem[] {
  if (typeof value === 'string')
    return value.startsWith(FILL_IN) ? [{ path, message: 'not filled in yet' }] : [];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => placeholdersIn(inner, [...path, key]));
}

/** Returns the option that names this deployment file in a command, with a space before it. The default needs none. */
export function fileOption({ file }: Pick<Deployment, 'file'>): string {
  const path = relative('.', file);
  return path === DEPLOYMENT_FILE ? '' : ` --file ${path}`;
}
