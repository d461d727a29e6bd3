/** Decides what a key that the person has typed or recovered is to this device. Pure. */
import type { AccountReading } from '../../vault/reading/reading.ts';
import { activeKeyIn, type KeyList, keeperOf, lastKeyIn, ownerKeyOf } from '../device/key-list.ts';
import type { KeyListing } from './key-listing.ts';
import { confirms } from './key-rules.ts';

/**
 * `own`: the device's key. `confirmed`: the fleet's current key. `storage` and `fleet`: a key in use, with this keeper,
 * that only the storage shows. `earlier`: it only opens backups. `unknown`: nothing was made with it.
 */
export type Verdict = 'own' | 'confirmed' | 'storage' | 'fleet' | 'earlier' | 'unknown';

interface Evidence {
  /** The device's keys, with what the storage and the fleet have shown applied. */
  readonly keys: KeyList;
  readonly listing: KeyListing;
  readonly hasFleet: boolean;
  /** The fleet's reading, if it has answered. */
  readonly fleet: AccountReading | undefined;
}

/** Collects what the device and the storage know against a key. */
function standingOf(key: string, { keys, listing }: Evidence) {
  const known = keys.find((stored) => stored.key === key);
  const keeper = known && keeperOf(known);
  const listed = listing.of(key);
  // The person can return to a key that this device has left. The key that abandons it may be a thief's.
  const isAbandoned = keeper !== 'storage' && lastKeyIn(keys)?.abandoned?.includes(listed.keyId) === true;
  const isEnded = (listed.marker ?? known?.endedBy) !== undefined || known?.isExposed === true;
  return { ...listed, keeper, isAbandoned, isEnded };
}

type Standing = ReturnType<typeof standingOf>;

/** Judges a key that was made without a fleet, and never deposited. */
function judgeUndeposited({ keys, fleet }: Evidence): Verdict {
  const own = activeKeyIn(keys);
  const hasFleetsKey = own !== undefined && keeperOf(own) === 'fleet' && !own.endedBy && confirms(fleet, own);
  return hasFleetsKey ? 'earlier' : 'storage';
}

/** Judges the key that the fleet has. No fleet revives a key that has ended without it. */
function judgeFleetsKey({ keyId, keeper, isEnded, isAbandoned }: Standing, { keys }: Evidence): Verdict {
  const isReplaced = activeKeyIn(keys)?.replaces?.includes(keyId);
  return isAbandoned || isReplaced || (keeper === 'storage' && isEnded) ? 'earlier' : 'confirmed';
}

function judgeByObjects(standing: Standing, { hasFleet, fleet }: Evidence): Verdict {
  const { keeper, isEnded, isAbandoned, hasObjects, hasNote } = standing;
  // Only the fleet brings back a key that it has had. A thief with that key can make the storage show anything.
  if (isEnded || isAbandoned || (hasFleet && keeper === 'fleet')) return 'earlier';
  if (fleet !== undefined && (hasObjects || !fleet.isEmpty)) return 'earlier';
  if (!hasObjects) return 'unknown';
  return hasFleet || hasNote || keeper === 'fleet' ? 'fleet' : 'storage';
}

export function judgeKey(key: string, evidence: Evidence): Verdict {
  const { keys, fleet } = evidence;
  const own = activeKeyIn(keys);
  if (own?.key === key && own.endedBy === undefined) return 'own';
  const standing = standingOf(key, evidence);
  const { hasRecord, hasNote, keeper, isEnded, isAbandoned } = standing;
  if (confirms(fleet, { key }) || (hasNote && fleet?.owner === ownerKeyOf(key)))
    return judgeFleetsKey(standing, evidence);
  if (hasRecord && !hasNote && keeper !== 'fleet' && !isEnded && !isAbandoned)
    return judgeUndeposited(evidence);
  return judgeByObjects(standing, evidence);
}
