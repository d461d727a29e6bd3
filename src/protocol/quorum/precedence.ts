/**
 * Says which of two records of a slot wins (docs/spec/restore.md, "Which record wins"). Nodes, returning nodes and
 * devices all use this rule.
 */

import type { Fleet } from '../fleet/fleet.ts';
import { isRemoval, type Registration } from '../registration/registration.ts';
import { registrationOf } from './proofs.ts';
import type { Proof } from './record.ts';
import { type Certificate, isByLaterTokens, type SiteToken, sideOfRestore } from './restore-order.ts';

export interface RecordVersion extends Certificate {
  readonly generation: number;
  readonly isPasscode: boolean;
  /**
   * Whether the record is a removal, or is locked. Never true for `key-history`, which is not a recovery
   * method.
   */
  readonly isClosed: boolean;
}

export interface Contest {
  readonly candidate: RecordVersion;
  /** Absent if the slot is empty. */
  readonly inForce: RecordVersion | undefined;
  /** The latest restore. If it is absent, the candidate is treated as older than the restore. */
  readonly restore?: { readonly tokens: readonly SiteToken[] } | undefined;
  /** The records in all slots of the account. */
  readonly account?: readonly RecordVersion[];
  /**
   * The records in `account` that the other nodes have too. Only for a returning node, which may not know of
   * the restore.
   */
  readonly agreed?: readonly Certificate[];
  /** Set once the waiting time after the restore is over, so that the owner may be using the restored key. */
  readonly isHoldOver?: boolean;
}

/** What becomes of the candidate. */
export type Precedence = 'wins' | 'outdated' | 'overruled' | 'too-late';

export function precedenceOf(contest: Contest): Precedence {
  const { candidate, inForce, restore, account = [], agreed = [], isHoldOver = false } = contest;
  // Compare the voters' incarnations first, because they show the order in time. Generations do not: a
  // restored fleet reuses them.
  const current = inForce === undefined ? agreed : [inForce, ...agreed];
  if (current.some((record) => isByLaterTokens(record, candidate))) return 'overruled';
  if (candidate.generation <= (inForce?.generation ?? 0)) return 'outdated';

  if (restore !== undefined) {
    if (sideOfRestore(restore, candidate) !== 'before') return 'wins';
    // Refuse a record from before the restore if the account has one from after it. (Attack: the owner
    // rotates the key. The thief writes higher generations in the old fleet, and sends them.)
    if (account.some((record) => sideOfRestore(restore, record) === 'after')) return 'overruled';
  }
  // Recovering a key changes no record, so only the elapsed time (`isHoldOver`) tells that the key may be in
  // use again.
  if (!isHoldOver || !candidate.isClosed || inForce === undefined || inForce.isClosed) return 'wins';
  const hasPasscode = account.some(({ isPasscode, isClosed }) => isPasscode && !isClosed);
  return candidate.isPasscode || !hasPasscode ? 'too-late' : 'wins';
}

export function versionOf(
  { votes }: Certificate,
  registration: Registration,
  isLocked = false,
): RecordVersion {
  const { generation, core } = registration;
  const { kind } = core.place.method;
  const isClosed = kind !== 'key-history' && (isLocked || isRemoval(registration));
  return { votes, generation, isPasscode: kind === 'passcode', isClosed };
}

/** @returns undefined if the slot has no registration */
export function storedVersion(fleet: Fleet, proof: Proof | undefined): RecordVersion | undefined {
  const proven = proof?.activeRegistration;
  return proven && versionOf(proven, registrationOf(proven, fleet), proof.lock !== undefined);
}

/**
 * Returns the version of a record of which only the token's counters are known.
 * @returns undefined for an empty slot
 */
export function countedVersion(generation: number, isClosed = false): RecordVersion | undefined {
  return generation === 0 ? undefined : { votes: [], generation, isPasscode: false, isClosed };
}
