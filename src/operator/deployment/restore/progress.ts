/** The deployment's latest restore, from which `doctor` and `deploy replace` know that one is under way. */
import { existsSync } from 'node:fs';
import { readConfiguration, writeAtomically } from '#platform/system';
import { jsonText } from '#protocol/base';
import * as v from '#protocol/schema';
import type { Deployment } from '../deployment.ts';
import { CEREMONIES } from '../layout.ts';

/** Not in restores.json, which release 0.5 reads strictly, and only pinned fleets have. */
const PROGRESS_FILE = `${CEREMONIES}/restore-progress.json`;

const progressSchema = v.object({
  snapshot: v.string(),
  /** What the operator types to go on. */
  command: v.string(),
  /** The sites that take part, the token that each must run on, and whether that imports the snapshot. */
  sites: v.array(v.object({ name: v.string(), token: v.string(), imports: v.boolean() })),
  /** The digests of the snapshots whose restore has ended. */
  finished: v.array(v.string()),
});
export type RestoreProgress = v.Output<typeof progressSchema>;

function read({ at }: Deployment): RestoreProgress | undefined {
  return existsSync(at(PROGRESS_FILE))
    ? readConfiguration(at(PROGRESS_FILE), progressSchema).value
    : undefined;
}

export function unfinishedRestore(deployment: Deployment): RestoreProgress | undefined {
  const progress = read(deployment);
  return progress?.finished.includes(progress.snapshot) ? undefined : progress;
}

export const isRestored = (deployment: Deployment, snapshot: string): boolean =>
  read(deployment)?.finished.includes(snapshot) === true;

export function saveProgress(
  deployment: Deployment,
  restore: Omit<RestoreProgress, 'finished'>,
  state: 'begun' | 'finished',
): void {
  const earlier = read(deployment)?.finished.filter((digest) => digest !== restore.snapshot) ?? [];
  const finished = state === 'finished' ? [...earlier, restore.snapshot] : earlier;
  writeAtomically(deployment.at(PROGRESS_FILE), jsonText({ ...restore, finished }), { isPublic: true });
}
