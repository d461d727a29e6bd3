/**
 * Says which of two records of a slot wins (docs/spec/restore.md, "Which record wins"). Nodes, returning nodes and
 * devices all ask here.
 */

import { isRemoval, type Registration } from '../registration/registration.ts';
import { type Certificate, isByLaterTokens, type SiteToken, sideOfRestore } from './restore-order.ts';

export interface RecordVersion extends Certificate {
  readonly generation: number;
  readonly deletesAccount: boolean;
}

export interface Contest {
  readonly candidate: RecordVersion;
  /** Absent if the slot is empty. */
  readonly inForce: RecordVersion | undefined;
  /** The latest restore. Without it, the candidate counts as from before. */
  readonly restore?: { readonly tokens: readonly SiteToken[] } | undefined;
  /** The records in all slots of the account. */
  readonly account?: readonly Certificate[];
  /** Only at a returning node, which may not know the restore: those of them that the other nodes have too. */
  readonly agreed?: readonly Certificate[];
  /** Set if the owner may rely on the restored key by now. */
  readonly isHoldOver?: boolean;
}

/** What becomes of the candidate. */
export type Precedence = 'wins' | 'outdated' | 'overruled' | 'too-late';

export function precedenceOf(contest: Contest): Precedence {
  const { candidate, inForce, restore, account = [], agreed = [], isHoldOver = false } = contest;
  // Tokens follow each other in time. Generations do not, because a restored fleet uses them again.
  const current = inForce === undefined ? agreed : [inForce, ...agreed];
  if (current.some((record) => isByLaterTokens(record, candidate))) return 'overruled';
  if (candidate.generation <= (inForce?.generation ?? 0)) return 'outdated';

  if (restore !== undefined) {
    if (sideOfRestore(restore, candidate) !== 'before') return 'wins';
    // Attack: the owner rotates the key. The thief writes higher generations in the old fleet, and sends them.
    if (account.some((record) => sideOfRestore(restore, record) === 'after')) return 'overruled';
  }
  // Recovering a key changes nothing in its account, so only the time tells that it may be in use again.
  const deletesKey = candidate.deletesAccount && inForce !== undefined && !inForce.deletesAccount;
  return deletesKey && isHoldOver ? 'too-late' : 'wins';
}

export function versionOf({ votes }: Certificate, registration: Registration): RecordVersion {
  const { generation, core } = registration;
  return {
    votes,
    generation,
    deletesAccount: core.place.method.kind === 'passcode' && isRemoval(registration),
  };
}

/** For a record of which only a token's counters are known. @returns undefined for an empty slot */
export function countedVersion(generation: number): RecordVersion | undefined {
  return generation === 0 ? undefined : { votes: [], generation, deletesAccount: false };
}
