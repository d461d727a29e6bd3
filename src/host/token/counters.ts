/** Opens the counters of a token, whether they are in its pages or on disk. */
import { fail } from '../../protocol/base/errors.ts';
import type { Bank } from './bank/bank.ts';
import { openBank } from './bank/open.ts';
import type { Claim } from './bank/owner.ts';
import type { Shelf } from './bank/shelf.ts';
import { openDisk } from './tree/disk.ts';
import { inspectSummit, openTree } from './tree/open.ts';

/** The place of counters that are outside of the token. */
export interface Outside {
  readonly folder: string;
  /** Whether the node may begin with no counters, in quarantine, if the folder has lost them. */
  readonly heal: boolean;
}

/**
 * @param outside moves counters that are still in the token to this folder
 * @throws `configuration` if the counters are outside, and `outside` is not given; otherwise as `openBank` and
 *   `openTree`
 */
export function openCounters(shelf: Shelf, outside: Outside | undefined, claim: Claim): Bank {
  if (outside === undefined) {
    if (inspectSummit(shelf) !== undefined)
      fail('configuration', 'countersDir: the counters of this token are outside of it. Name their folder again');
    return openBank(shelf, claim);
  }
  const disk = openDisk(outside.folder);
  try {
    return openTree(shelf, disk, { ...claim, heal: outside.heal });
  } catch (error) {
    disk.close();
    throw error;
  }
}
