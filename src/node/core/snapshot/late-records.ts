/** Judges registrations that the old tokens certified, and that arrive after a restore (docs/spec/restore.md). */

import type { Fleet, Restored } from '#protocol/fleet';
import { accountSlots, type ProvenRegistration, type Refusal, refuse, sideOfRestore } from '#protocol/member';
import { slotId } from '#protocol/registration';
import { drillShareOf } from '#protocol/spares';
import type { Signed } from '#protocol/statements';
import { registrationOf, verifyProvenRegistration } from '#protocol/votes';
import type { Driver } from '../member/driver.ts';
import type { MemberParts } from '../member/member-parts.ts';
import { openShare } from '../member/own-shares.ts';

interface Arrival {
  readonly standing: ProvenRegistration;
  readonly copies?: readonly Signed[] | undefined;
}

/** @returns undefined if the usual rules apply */
export async function refuseLateRecord(
  parts: MemberParts,
  driver: Driver,
  { standing, copies }: Arrival,
  from: 'client' | 'peer',
): Promise<Refusal | undefined> {
  const [restored, { counters }] = [driver.restore.latest, parts.token];
  // A token in quarantine must learn all that the others have, in any order.
  if (restored === undefined || (counters.quarantined && from === 'peer')) return undefined;
  if (sideOfRestore(restored, standing) !== 'before') return undefined;
  const registration = registrationOf(standing, parts.fleet);
  if (registration.generation <= (await counters.read(registration.slot)).active) return undefined;
  verifyProvenRegistration(parts, standing);
  // Attack: the owner rotates the key here. The thief writes higher generations in the old fleet, and sends them.
  const records = await Promise.all(
    accountSlots(registration.core.place).map((one) => driver.load(slotId(one))),
  );
  if (records.some((record) => record?.standing && sideOfRestore(restored, record.standing) === 'after'))
    return refuse('stale-generation', 'the account has changed since the restore');
  if (from === 'peer' || registration.core.tombstone) return undefined;
  // Attack: with a login alone, send the record without its copies. Then neither passcode would work.
  const isUsable =
    hasCopiesFor(restored, parts.fleet, { standing, copies }) &&
    (await openShare(parts, { registration, copies }));
  return isUsable
    ? undefined
    : refuse(
        'share-refused',
        'this registration is from before a restore, and lacks copies for the tokens in force',
      );
}

/** A surviving token needs no copy itself, but the restored ones learn the record from it. */
function hasCopiesFor({ tokens }: Restored, fleet: Fleet, { standing, copies = [] }: Arrival): boolean {
  const served = tokens.filter(({ node }) => drillShareOf(fleet, node, { standing, copies })?.copies.length);
  return served.length >= Math.min(tokens.length, fleet.threshold);
}
