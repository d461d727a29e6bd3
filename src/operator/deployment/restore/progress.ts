/** The deployment's latest restore, from which `doctor` and `deploy replace` know that one is under way. */
import { existsSync } from 'node:fs';
import { readConfiguration, writeAtomically } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import * as v from '#protocol/schema';
import type { Deployment } from '../deployment.ts';
import { CEREMONIES } from '../layout.ts';
import { approvalState, revertApprovals } from '../snapshots/snapshots.ts';

/** Not in restores.json, which release 0.5 reads strictly, and only pinned fleets have. */
const PROGRESS_FILE = `${CEREMONIES}/restore-progress.json`;

const progressSchema = v.object({
  /** `sent`: the log may have the approval, or a node the snapshot. */
  state: v.picklist(['planned', 'sent', 'finished', 'abandoned']),
  snapshot: v.string(),
  /** What the operator types to go on. */
  command: v.string(),
  /** The sites that take part, the token that each must run on, and whether that imports the snapshot. */
  sites: v.array(v.object({ name: v.string(), token: v.string(), imports: v.boolean() })),
  /** The approvals of a pinned fleet before this restore. */
  before: v.object({ inForce: v.int(0), isReadmitting: v.boolean() }),
  /** The digests of the snapshots whose restore has ended. */
  finished: v.array(v.string()),
});
export type RestoreProgress = v.Output<typeof progressSchema>;

export function latestRestore({ at }: Deployment): RestoreProgress | undefined {
  return existsSync(at(PROGRESS_FILE))
    ? readConfiguration(at(PROGRESS_FILE), progressSchema).value
    : undefined;
}

function save({ at }: Deployment, progress: RestoreProgress): void {
  writeAtomically(at(PROGRESS_FILE), jsonText(progress), { isPublic: true });
}

export function unfinishedRestore(deployment: Deployment): RestoreProgress | undefined {
  const progress = latestRestore(deployment);
  return progress?.state === 'planned' || progress?.state === 'sent' ? progress : undefined;
}

export const isRestored = (deployment: Deployment, snapshot: string): boolean =>
  latestRestore(deployment)?.finished.includes(snapshot) === true &&
  unfinishedRestore(deployment)?.snapshot !== snapshot;

export function saveProgress(
  deployment: Deployment,
  restore: Omit<RestoreProgress, 'finished' | 'before'>,
): void {
  const begun = unfinishedRestore(deployment);
  const finished = new Set(latestRestore(deployment)?.finished);
  if (restore.state === 'finished') finished.add(restore.snapshot);
  save(deployment, {
    ...restore,
    // Planning it again takes nothing back that was sent.
    state: restore.state === 'planned' && begun ? begun.state : restore.state,
    before: begun?.before ?? approvalState(deployment),
    finished: [...finished],
  });
}

/** It can be repeated. @throws `not-allowed` unless the restore of this snapshot is only planned */
export function abandonRestore(deployment: Deployment, snapshot: string): void {
  const progress = latestRestore(deployment);
  if (progress?.snapshot !== snapshot || progress.state === 'finished')
    return fail('not-allowed', 'no restore of this snapshot is under way');
  if (progress.state === 'sent')
    fail(
      'not-allowed',
      `this restore has reached the log or the nodes: finish it with "${progress.command}"`,
    );
  revertApprovals(deployment, progress.before);
  save(deployment, { ...progress, state: 'abandoned' });
}
