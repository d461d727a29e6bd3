/**
 * The changes that a person at this witness has approved (docs/spec/custody.md, "The gate"). `holdfast witness approve`
 * writes them while the witness runs.
 *
 *   approved/<change id>/since   the size of the log at the approval
 */

import type { Id } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { parseDecimal } from '#protocol/tlog';
import { approvalIdsIn } from '../../rules/changes.ts';
import type { Files } from '../files.ts';
import { readHead } from '../log/head.ts';

const folderOf = (change: Id): string => `approved/${change}`;

export async function approve(files: Files, change: Id): Promise<void> {
  const size = (await readHead(files))?.size ?? 0;
  await files.write(`${folderOf(change)}/since`, `${size}`);
}

/** @returns whether there was an approval */
export async function withdraw(files: Files, change: Id): Promise<boolean> {
  const approval = await files.read(`${folderOf(change)}/since`);
  await files.removeFolder(folderOf(change));
  return approval !== undefined;
}

/**
 * Tells whether a change is approved. An approval ends when an entry drops the change. (Attack: list an image
 * again after its flaw has become known.)
 * @param admitted all entries of the log
 */
export async function isApproved(
  files: Files,
  change: Id,
  admitted: readonly FleetEntry[],
): Promise<boolean> {
  const approval = await files.read(`${folderOf(change)}/since`);
  if (approval === undefined) return false;
  const newestThen = Math.max(0, parseDecimal(approval.toString(), 'an approval') - 1);
  const listed = admitted.slice(newestThen).map((entry) => approvalIdsIn(entry).includes(change));
  return !listed.some((isListed, i) => listed[i - 1] && !isListed);
}
