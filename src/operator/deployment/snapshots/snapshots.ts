/** Stores which spares open the latest snapshot, and the approved restores and readmissions of a pinned fleet. */
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { readConfiguration, writeAtomically } from '#platform/system';
import { jsonText, toHex } from '#protocol/base';
import { type FleetEntry, makeEntry } from '#protocol/fleet';
import type { FleetSnapshot } from '#protocol/fleet-snapshots';
import * as v from '#protocol/schema';
import {
  pinnedEntryFor,
  type ReadmissionPlan,
  type RestorePlan,
  raisedAbove,
  readmissionPlan,
} from '../../fleet-snapshots/proposal.ts';
import { fleetsOf } from '../../publish/draft.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import type { Deployment } from '../deployment.ts';
import { CEREMONIES } from '../layout.ts';
import { signedRoots } from '../logged/roots.ts';

/** The file with the sealing keys of the spares that open the latest snapshot. */
const SNAPSHOT_SPARES = `${CEREMONIES}/snapshot-spares.json`;

/**
 * Records which spares can decrypt a new snapshot. A snapshot without records, as from spares that were readmitted
 * with empty stores, is ignored, because it replaces no earlier one.
 */
export function recordSnapshot({ at }: Deployment, { parts, recipients }: FleetSnapshot): void {
  if (parts.every(({ records }) => records === 0)) return;
  writeAtomically(at(SNAPSHOT_SPARES), jsonText(recipients.map(({ to }) => toHex(to))), { isPublic: true });
}

/** Whether the node's current spare opens the latest snapshot, so that a restore does not need its active token. */
export function hasSnapshotFor({ at }: Deployment, ceremonies: CeremonyHistory, node: string): boolean {
  const spare = ceremonies.successionOf(node)?.incarnations[ceremonies.tokensOf(node).replaced + 1];
  if (spare === undefined || !existsSync(at(SNAPSHOT_SPARES))) return false;
  return readConfiguration(at(SNAPSHOT_SPARES), v.array(v.string())).value.includes(toHex(spare.sealingKey));
}

export const isPinned = (deployment: Deployment): boolean => signedRoots(deployment).length === 0;

/**
 * The file with a pinned fleet's approved restores and readmissions. It is stored beside the transcripts, so that
 * the operator's backups of them include it.
 */
const RESTORES = `${CEREMONIES}/restores.json`;
const restoresSchema = v.strictObject({
  plans: v.array(readmissionPlan),
  isReadmitting: v.boolean(),
  /**
   * The number of active plans, if the later ones were abandoned. Abandoned plans stay in the list, because a token
   * may have used their readmission numbers.
   */
  inForce: v.optional(v.int(0)),
});
type Restores = v.Output<typeof restoresSchema>;

function readRestores({ at }: Deployment): Restores {
  return existsSync(at(RESTORES))
    ? readConfiguration(at(RESTORES), restoresSchema).value
    : { plans: [], isReadmitting: false };
}

function saveRestores({ at }: Deployment, restores: Restores): void {
  writeAtomically(at(RESTORES), jsonText(restores), { isPublic: true });
}

/** Returns the entry number of the last of these plans, or 0 if there is none. */
const numberOf = (first: FleetEntry, plans: readonly ReadmissionPlan[]): number =>
  Math.max(...plans.reduce(pinnedEntryFor, first).fleets.map(({ readmitted }) => readmitted?.entry ?? 0));

/**
 * Whether a plan repeats the last one. It is then not approved again, because each new approval reduces the users'
 * remaining guesses.
 */
function isRepeated(
  { plans, inForce }: Restores,
  first: FleetEntry,
  { above = 0, ...plan }: ReadmissionPlan,
): boolean {
  const { above: _, ...last } = { ...plans.at(-1) };
  // Allow `above` to have risen to the last plan's own number, because the nodes may report that number by now.
  return inForce === undefined && isDeepStrictEqual(last, plan) && above <= numberOf(first, plans);
}

/**
 * Approves a restore of a pinned fleet, unless it repeats the last one.
 * @param first the entry from the fleet's ceremony
 */
export function approvePinnedRestore(deployment: Deployment, first: FleetEntry, plan: RestorePlan): void {
  const restores = readRestores(deployment);
  if (!isRepeated(restores, first, plan))
    saveRestores(deployment, { plans: [...restores.plans, plan], isReadmitting: true });
}

export function approvePinnedReadmission(
  deployment: Deployment,
  first: FleetEntry,
  plan: ReadmissionPlan,
): void {
  // Drop abandoned restores from the list, so that this plan does not activate them.
  const { plans, inForce } = readRestores(deployment);
  saveRestores(deployment, {
    plans: [...plans.slice(0, inForce), raisedAbove(plan, numberOf(first, plans))],
    isReadmitting: true,
  });
}

/** Returns the number of the latest readmission or restore that this folder has approved. */
export const latestApproval = (deployment: Deployment, first: FleetEntry): number =>
  numberOf(first, readRestores(deployment).plans);

/** Whether the current restore was approved before with another set of sites. */
export function hasChangedApproval(deployment: Deployment): boolean {
  const { plans, isReadmitting } = readRestores(deployment);
  const snapshot = plans.at(-1)?.restore?.snapshot;
  return isReadmitting && plans.filter(({ restore }) => restore?.snapshot === snapshot).length > 1;
}

interface ApprovalState {
  readonly inForce: number;
  readonly isReadmitting: boolean;
}

export function approvalState(deployment: Deployment): ApprovalState {
  const { plans, inForce = plans.length, isReadmitting } = readRestores(deployment);
  return { inForce, isReadmitting };
}

export function revertApprovals(deployment: Deployment, before: ApprovalState): void {
  const { plans } = readRestores(deployment);
  if (plans.length > before.inForce) saveRestores(deployment, { plans, ...before });
}

export function endPinnedReadmission(deployment: Deployment): void {
  saveRestores(deployment, { ...readRestores(deployment), isReadmitting: false });
}

/** Builds the entry for the nodes of a pinned fleet, with its approvals. Clients keep the ceremony's entry. */
export function pinnedEntryOf(deployment: Deployment, ceremonies: CeremonyHistory): FleetEntry {
  const { plans, inForce = plans.length, isReadmitting } = readRestores(deployment);
  const entry = plans.slice(0, inForce).reduce(pinnedEntryFor, ceremonies.entry);
  if (inForce === 0 || isReadmitting) return entry;
  const fleets = fleetsOf(entry).map(({ readmitted: _, absent: __, ...fleet }) => fleet);
  return makeEntry({ ...JSON.parse(entry.line), fleets });
}
