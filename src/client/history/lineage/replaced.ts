/**
 * Links the data that a restore has replaced into the lineage (docs/spec/history.md, "Replaced data"). Its
 * snapshot descends from nothing, so it hides no backup. The links take effect once the device backs up the
 * restored data.
 */
import { DAY_MS } from '#protocol/base';
import type { Catalogue } from '../catalogue.ts';
import { union } from '../device-state.ts';
import { isSameDevice, lineageOf } from '../entry.ts';
import type { Lineage } from '../format/record.ts';
import { PIN_DAYS } from '../prune/pins.ts';
import { nameRivals } from './links.ts';

/**
 * Finds another device's backup from which only this data descends. For example, the person may have restored a
 * lost tablet's backup, and then gone back to their own data.
 */
function originOf({ entries, ancestry }: Catalogue, replaced: Lineage): string[] {
  const own = ancestry.withAncestors(replaced.continues);
  const origin = entries.find((entry) => {
    const lineage = lineageOf(entry);
    return (
      own.has(entry.id) && lineage !== undefined && !lineage.replaced && !isSameDevice(lineage, replaced)
    );
  });
  const ofOthers = ancestry.withAncestors(ancestry.heads.filter((id) => !own.has(id)));
  return origin && !ofOthers.has(origin.id) ? [origin.id] : [];
}

/**
 * Turns an ordinary lineage into that of replaced data.
 * @param mark the mark (lineage marker) of the snapshot that has replaced the data
 * @param restoredFrom set if the data had itself been restored, and never backed up. That snapshot may be another
 *   device's last backup, which must stay available for a restore.
 */
export function asReplaced(
  catalogue: Catalogue,
  lineage: Lineage,
  mark: string | undefined,
  restoredFrom: string | undefined,
): Lineage {
  const foreign = catalogue.claimedAncestry.withAncestors(restoredFrom ? [restoredFrom] : []);
  const ended = lineage.continues.filter((id) => catalogue.ancestry.heads.includes(id) && !foreign.has(id));
  const kept = ended.length > 0 ? originOf(catalogue, lineage) : [];
  const ids = ended.filter((id) => !kept.includes(id));
  // Do not protect a device's backup that was merely restored. Protection would hide it until the person gives up
  // its files.
  const needsProtection = (id: string): boolean =>
    id !== restoredFrom || !catalogue.backups.some((backup) => backup.id === id);
  return {
    ...lineage,
    held: union(lineage.held?.filter(needsProtection) ?? [], kept),
    onOffer: union(lineage.onOffer ?? [], kept),
    continues: [],
    rivals: nameRivals(catalogue, new Set()),
    replaced: { ids, ...(mark && { mark }) },
  };
}

/**
 * Lists the snapshots of replaced data that a new backup descends from, with the device's earlier backups that they
 * supersede.
 */
export function replacedBefore(
  { entries, ancestry, keys }: Catalogue,
  next: { readonly marks: readonly string[]; readonly device: string },
  nowMs: number,
): string[] {
  return entries.flatMap((entry) => {
    const { replaced, device, held = [], continues } = lineageOf(entry) ?? {};
    // Skip a snapshot of replaced data that names ancestors: it is forged, and release 0.8 would follow those
    // links.
    if (replaced === undefined || continues?.length || !ancestry.heads.includes(entry.id)) return [];
    const isOwn = device === next.device && (!replaced.mark || next.marks.includes(replaced.mark));
    // Follow the links only under the current key. (Attack: a thief names another device's backup there.)
    if (isOwn && keys.isCurrent(entry.id)) return [entry.id, ...replaced.ids];
    // The snapshot's device may never back up again, so after `PIN_DAYS` any other device's backup lets it expire.
    const isOld = nowMs - (entry.record?.content.timeMs ?? nowMs) > PIN_DAYS * DAY_MS;
    return isOld && held.length === 0 ? [entry.id] : [];
  });
}
