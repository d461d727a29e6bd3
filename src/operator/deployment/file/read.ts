/** Reads and validates the deployment file. An error lists all problems, each with its line. */
import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { adviceFor, findOldKeys, readText } from '#platform/system';
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';
import { FILL_IN } from '../../ceremony/plans/parameters.ts';
import { type Deployment, deploymentOf } from '../deployment.ts';
import { FLEET_VIEW_FILE } from '../layout.ts';
import { DeploymentDocument } from './document.ts';
import { OLD_DEPLOYMENT_KEYS } from './old-keys.ts';
import { placeholdersIn, unfilledIn } from './placeholders.ts';
import type { Problem } from './problems.ts';
import { problemsOf } from './rules.ts';
import { deploymentSchema } from './schema.ts';

export const DEPLOYMENT_FILE = 'holdfast.yaml';
const CHARACTERS_MAX = 100_000;
const IS_PLACEHOLDER =
  'this looks like a placeholder, so fill it in. If it is the real value, write !!str before it';

/**
 * Reads a deployment file, and fills in its defaults.
 * @throws `configuration` naming the file, and the line and key of each problem
 */
export function readDeployment(file: string): Deployment {
  if (!existsSync(file) && existsSync(join(dirname(file), FLEET_VIEW_FILE)))
    fail(
      'configuration',
      `this is an admin's folder, which has no ${DEPLOYMENT_FILE}. The operator runs this command in the deployment's folder`,
    );
  const text = readText(file);
  if (text.length > CHARACTERS_MAX)
    fail(
      'configuration',
      `${file} has more than ${CHARACTERS_MAX} characters: it cannot be a deployment file`,
    );
  const document = new DeploymentDocument(file, text);
  const refuseAny = (problems: readonly Problem[]): void => {
    if (problems.length > 0) document.refuse(problems);
  };
  refuseAny(document.emptyValues());

  const content = document.content();
  const oldKeys = findOldKeys(content, OLD_DEPLOYMENT_KEYS);
  refuseAny(oldKeys.map((key) => ({ path: key.path, message: adviceFor(key, file) })));
  refuseAny(unfilledProblems(document, content));
  const placeholders = placeholdersIn(content, dirname(file), document.taggedStrings());
  refuseAny(placeholders.map((path) => ({ path, message: IS_PLACEHOLDER })));

  const read = v.examine(deploymentSchema, content);
  if (!read.success) return document.refuse(read.issues.map((issue) => v.explain(issue)));
  const deployment = deploymentOf(read.output, resolve(file));
  refuseAny(problemsOf(read.output, deployment));
  return deployment;
}

/** Reports each `FILL IN` in one line. A new file has so many that a line for each would be truncated. */
function unfilledProblems(document: DeploymentDocument, content: unknown): Problem[] {
  const [first, ...others] = unfilledIn(content);
  if (first === undefined) return [];
  const lines = new Set([first, ...others].map((path) => document.lineOf(path)));
  const all = others.length > 0 ? `. Lines with ${FILL_IN}: ${[...lines].join(', ')}` : '';
  return [{ path: first, message: `not filled in yet${all}` }];
}

/** Returns the option that names this deployment file in a command, with a space before it. The default needs none. */
export function fileOption({ file }: Pick<Deployment, 'file'>): string {
  const path = relative('.', file);
  return path === DEPLOYMENT_FILE ? '' : ` --file ${path}`;
}
