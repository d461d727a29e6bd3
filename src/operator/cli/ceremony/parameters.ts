/**
 * Reads the parameters of a ceremony from their file. `{"file": PATH}` stands for the text of another file,
 * such as a fleet entry or a vkey. The path is relative to the folder of the parameters. The plan and the
 * transcript hold the text itself.
 */
import { dirname, resolve } from 'node:path';
import { readJson, readText } from '#platform/system';
import { systemClock } from '#protocol/base';
import { DEVELOPMENT_FLEET } from '../../ceremony/development/plan.ts';
import { chooseParameters } from '../../ceremony/development/run.ts';
import { kindOf } from '../../ceremony/plans/kinds.ts';
import { exampleOf } from '../../ceremony/plans/templates.ts';

export interface ParameterOptions {
  readonly nodes?: number;
  readonly parameters?: string;
}

/**
 * Returns the parameters from the file. Without a file it returns an example, whose private keys nobody
 * holds.
 */
export async function parametersFor(name: string, { nodes, parameters }: ParameterOptions): Promise<unknown> {
  if (parameters !== undefined) return readParametersFile(parameters);
  if (name === DEVELOPMENT_FLEET) return chooseParameters(nodes);
  return exampleOf(
    kindOf(name).attended?.template?.({ nodes: nodes ?? 3, softhsm: true, nowMs: systemClock() }),
  );
}

/** @throws `configuration` naming the file that cannot be read */
export function readParametersFile(file: string): unknown {
  return inlineFiles(readJson(file), dirname(file));
}

function inlineFiles(value: unknown, folder: string): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((one) => inlineFiles(one, folder));
  const members = Object.entries(value);
  const [only] = members;
  if (members.length === 1 && only?.[0] === 'file') return readText(resolve(folder, String(only[1]))).trim();
  return Object.fromEntries(members.map(([name, one]) => [name, inlineFiles(one, folder)]));
}
