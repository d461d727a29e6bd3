/** Finishes or undoes what an interrupted call has left on the device. Every call begins with this. */
import { STAGING } from '../../history/files/restore-files.ts';
import type { Call } from '../call.ts';
import { afterCommit } from '../state/record.ts';
import { settleDelivered } from './delivered.ts';
import { removeTree } from './text-files.ts';

export function settleCommit(call: Call): Promise<void> {
  return call.update((record) => {
    const { commit } = record;
    if (commit === undefined) return {};
    const isRenamed = commit.staged === undefined || call.files.find(commit.staged) === undefined;
    return isRenamed ? afterCommit(record, commit) : { commit: undefined };
  });
}

/** Removes copies and downloads that no restore will use. */
export function removeLeftovers({ files, layout, record }: Call): void {
  const entries = files.find(layout.temporary) ? files.list(layout.temporary) : [];
  for (const entry of entries) if (entry !== record.chosen) removeTree(files, `${layout.temporary}/${entry}`);
}

export function removePartialFiles({ files, layout, record }: Call): void {
  if (record.awaited.length === 0) removeTree(files, layout.pathOf(STAGING));
}

export async function settle(call: Call): Promise<void> {
  // Settle the commit before removing leftovers: the staged file is what tells whether it happened.
  await settleCommit(call);
  removeLeftovers(call);
  await settleDelivered(call);
  if (call.account.state.canBackUp) await call.update(({ sinceMs = call.clock() }) => ({ sinceMs }), true);
}
