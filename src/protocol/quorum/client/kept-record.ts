/**
 * Compares the copy of a slot's record that a device has kept with the fleet's status of that slot
 * (docs/spec/restore.md, "Devices").
 */
import { equalBytes, NO_ID } from '../../base/bytes.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import { addShares } from '../../registration/registration.ts';
import { type Signed, tryVerify } from '../../statements/signed.ts';
import { selectCopies, verifyCopy } from '../copies.ts';
import { serialOf } from '../eras.ts';
import { precedenceOf, versionOf } from '../precedence.ts';
import { registrationOf } from '../proofs.ts';
import type { ProvenRegistration } from '../record.ts';
import type { Client, Conflict } from './effects.ts';
import type { SlotStatus, Status } from './status.ts';

export interface KeptRecord extends ProvenRegistration {
  readonly copies?: readonly Signed[];
}

/** `held`: a quorum has the record or a later generation. `undecided`: no quorum agrees. */
export type Comparison = 'held' | 'undecided' | Conflict['state'];

export function compareWithKept(fleet: Fleet, kept: KeptRecord, status: SlotStatus): Comparison {
  const own = registrationOf(kept, fleet);
  const { generation, digest, core } = own;
  const { reports, registration, proof } = status;
  const quorum = (agrees: (report: Status) => boolean): boolean =>
    reports.filter(agrees).length >= fleet.quorum;
  // For a passcode, compare the serial numbers too (eras.ts). The first passcode of a new era has a higher
  // generation than all earlier ones, even those that a restore has lost.
  const follows = (later: number): boolean =>
    later > generation && (core.place.method.kind !== 'passcode' || serialOf(later) > serialOf(generation));
  // A member that has only lost the record reports no digest.
  const holds = (report: Status): boolean =>
    report.generation === generation ? [digest, NO_ID].includes(report.digest) : follows(report.generation);
  if (quorum(holds)) return 'held';
  if (!quorum((report) => !holds(report))) return 'undecided';
  if (!proof || !registration || !quorum((report) => report.digest === registration.digest)) return 'missing';
  const contest = { candidate: versionOf(kept, own), inForce: versionOf(proof, registration) };
  return precedenceOf(contest) === 'wins' ? 'missing' : 'replaced';
}

function without(copies: readonly Signed[] = [], known: readonly Signed[] = []): readonly Signed[] {
  return copies.filter((copy) => !known.some(({ bytes }) => equalBytes(bytes, copy.bytes)));
}

/**
 * Tells whether the device has copies for spares that the fleet lacks. A fleet snapshot may have been taken
 * before the record's shares were copied.
 */
export function hasFurtherCopies(fleet: Fleet, kept: KeptRecord, status: SlotStatus): boolean {
  const isSame = status.registration?.digest === registrationOf(kept, fleet).digest;
  return isSame && !status.locked && without(kept.copies, status.copies).length > 0;
}

/**
 * Adds a status's sealed shares, and its valid copies for spares, to the device's copy of the record. (Attack: a
 * coordinator shows fewer, or false ones, so that the device cannot bring the record back.)
 * @returns undefined if there are none to add
 */
export function completeKept(client: Client, kept: KeptRecord, status: SlotStatus): KeptRecord | undefined {
  const known = registrationOf(kept, client.fleet);
  if (status.registration?.digest !== known.digest) return undefined;
  const merged = addShares(known, status.registration, client.fleet);
  const valid = without(status.copies, kept.copies).filter((copy) =>
    tryVerify(() => verifyCopy(client, known, copy)),
  );
  const copies = selectCopies([...(kept.copies ?? []), ...valid]);
  if (merged === known && without(copies, kept.copies).length === 0) return undefined;
  return { ...kept, registration: merged.bytes, ...(copies.length > 0 && { copies }) };
}
