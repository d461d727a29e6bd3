/** Reads and writes the links between the folders of successive fleets (docs/operate/new-fleet.md). */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import { readConfiguration, writeAtomically } from '#platform/system';
import { id } from '#protocol/api';
import { fail, jsonText } from '#protocol/base';
import * as v from '#protocol/schema';
import type { Deployment } from '../deployment.ts';
import { readDeployment } from '../file/read.ts';
import { CEREMONIES, OPERATOR, withDeploymentLock } from '../layout.ts';

/**
 * The file that names a fleet's successor. It is stored beside the transcripts, so that the operator's backups of
 * them include it.
 */
export const SUCCESSOR_FILE = `${CEREMONIES}/successor.json`;
const successorSchema = v.strictObject({
  file: v.string(),
  fleet: id,
  /** Whether the earlier fleet's nodes have reported that they know the successor. Only then do profiles list it. */
  isKnown: v.boolean(),
});
type Successor = v.Output<typeof successorSchema>;

export const isSameFile = (a: string, b: string): boolean =>
  existsSync(a) && existsSync(b) && realpathSync(a) === realpathSync(b);

/**
 * Follows the `succeeds` keys, and returns the earlier deployments, oldest first.
 * @throws `configuration`
 */
export function predecessorsOf(deployment: Deployment): Deployment[] {
  const found: Deployment[] = [];
  let current = deployment;
  while (current.succeeds !== undefined) {
    const file = current.at(current.succeeds);
    if (!existsSync(file))
      fail(
        'configuration',
        `${current.file}: succeeds: there is no ${file}. Keep the folder of an earlier fleet, also when it is retired`,
      );
    if ([deployment, ...found].some(({ folder }) => isSameFile(folder, dirname(file))))
      fail('configuration', `${current.file}: succeeds: each fleet needs a folder of its own`);
    current = readDeployment(file);
    found.unshift(current);
  }
  return found;
}

/**
 * Returns the first logged deployment, whose folder has `roots` and `operator`. One log lists all fleets, so later
 * deployments have neither folder.
 */
export const publisherOf = (deployment: Deployment): Deployment =>
  predecessorsOf(deployment).find(({ level }) => level === 'logged') ?? deployment;

export const isPublished = (deployment: Deployment): boolean =>
  existsSync(publisherOf(deployment).at(`${OPERATOR}/state/bundle.json`));

/**
 * Runs an action under the lock of the lineage's first deployment, because a command also writes to the other
 * folders.
 */
export const withLineageLock = <T>(deployment: Deployment, run: () => Promise<T>): Promise<T> =>
  withDeploymentLock(predecessorsOf(deployment)[0] ?? deployment, run);

export function readSuccessor({ at }: Deployment): Successor | undefined {
  if (!existsSync(at(SUCCESSOR_FILE))) return undefined;
  const link = readConfiguration(at(SUCCESSOR_FILE), successorSchema).value;
  return { ...link, file: at(link.file) };
}

export function saveSuccessor({ at, folder }: Deployment, link: Successor): void {
  const file = relative(folder, link.file);
  writeAtomically(at(SUCCESSOR_FILE), jsonText({ ...link, file }), { isPublic: true });
}
