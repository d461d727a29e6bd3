/** Reads and changes single keys of a deployment file, which may be incomplete. The file's comments are preserved. */

import { statSync } from 'node:fs';
import { readText, writeAtomically } from '#platform/system';
import { fail, propertiesOf } from '#protocol/base';
import { FILL_IN } from '../../ceremony/plans/parameters.ts';
import { DeploymentDocument } from './document.ts';

/**
 * Reads one string from a deployment file.
 * @param key such as `people.operator.key`
 * @throws `configuration` if it is not filled in
 */
export function readKey(file: string, key: string): string {
  const content = new DeploymentDocument(file, readText(file)).content();
  const value = key.split('.').reduce((parent, name) => propertiesOf(parent)[name], content);
  return typeof value === 'string' && !value.startsWith(FILL_IN)
    ? value
    : fail('configuration', `${file}: ${key}: not filled in yet`);
}

export function writeKeys(file: string, values: Readonly<Record<string, string | readonly string[]>>): void {
  const document = new DeploymentDocument(file, readText(file)).yaml;
  for (const [key, value] of Object.entries(values)) document.setIn(key.split('.'), value);
  // Keep the file's mode, because `webhook` and `alerts` are secrets.
  writeAtomically(file, document.toString({ lineWidth: 0 }), { access: statSync(file) });
}
