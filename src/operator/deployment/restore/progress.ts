/** Stores the progress of the latest restore, from which `doctor` and `deploy replace` know that one is under way. */
import { existsSync } from 'node:fs';
import { readConfiguration, writeAtomically } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import * as v from '#protocol/schema';
import type { Deployment } from '../deployment.ts';
import { CEREMONIES } from '../layout.ts';
import { approvalState, revertApprovals } from '../snapshots/snapshots.ts';

/**
 * The file with the progress. It is not part of restores.json, because release 0.5 refuses unknown keys
 * there, and only pinned fleets have that file.
 */
const PROGRESS_FILE = `${CEREMONIES}/restore-progress.json`;

const progressSchema = v.object({
  /** `sent` means that the approval may have reached the log, or the snapshot a node. */
  state: v.picklist(['planned', 'sent', 'finished', 'abandoned']),
  snapshot: v.string(),
  /** The command line with which the operator continues the restore. */
  command: v.string(),
  /** The sites that take part, each with the token that it must run on, and whether it imports the snapshot. */
  sites: v.array(v.object({ name: v.string(), token: v.string(), imports: v.boolean() })),
  /** The state of a pinned fleet's approvals before this restore. */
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
    // Planning an unfinished restore again must not reset its state from `sent`.
    state: restore.state === 'planned' && begun ? begun.state : restore.state,
    before: begun?.before ?? approvalState(deployment),
    finished: [...finished],
  });
}

/**
 * Abandons a planned restore, and reverts its approvals. It is safe to repeat.
 * @throws `not-allowed` unless the restore of this snapshot is only planned
 */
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
