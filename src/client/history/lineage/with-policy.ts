/** Builds the lineage of a snapshot that `Backups` makes, which knows more about the data than a history does. */

import type { Catalogue } from '../catalogue.ts';
import { union } from '../device-state.ts';
import { type Entry, isSameDevice, lineageOf, lineagesOf } from '../entry.ts';
import { clampTime, type DataChange, dayOf, type Lineage } from '../format/record.ts';
import type { BackupPolicy } from '../writer/policy.ts';
import type { Base } from './base.ts';
import { hasSameItems } from './contents.ts';
import type { Contents } from './descent.ts';
import { ancestorsOf, type IsKnown, lineageByMarks } from './marks.ts';
import { asReplaced, replacedBefore } from './replaced.ts';

interface Draft extends Contents {
  readonly marks: readonly string[];
  readonly device: string;
  readonly installation: string;
  readonly isKnown: IsKnown;
  readonly replaces: readonly string[];
  readonly parent: Base | undefined;
  /** The snapshots to protect because this backup found data missing. */
  readonly holds: readonly string[];
  readonly damage: number;
  readonly nowMs: number;
}

function lastChangeOf({ change, database, mainName }: BackupPolicy, draft: Draft): DataChange {
  const { parent, manifest, marks, nowMs } = draft;
  // Without a parent, only the database can show that nothing has changed.
  const isSame = (): boolean =>
    parent ? hasSameItems(parent.manifest, manifest, mainName) : database !== undefined;
  return change && isSame() ? change : { timeMs: clampTime(nowMs), mark: marks[marks.length - 1] as string };
}

/** Lists the protected snapshots that are a device's backup without an alert, as after a cancelled restore. */
function offeredAmong(
  held: readonly string[],
  inherited: readonly Lineage[],
  policy: BackupPolicy,
  { holds }: Draft,
): string[] {
  const cancelled = [...policy.onOffer, ...inherited.flatMap(({ onOffer = [] }) => onOffer)];
  // Such a snapshot may have been restored since, and the database may have been lost after that.
  return held.filter((id) => cancelled.includes(id) && !policy.held.includes(id) && !holds.includes(id));
}

/**
 * Lists the replaced data that this backup descends from, with the backups that it ends. If the person has cancelled
 * the restore, the device's last snapshot keeps its earlier backup on offer, even if the replaced data was uploaded later.
 */
function endedByRestore(catalogue: Catalogue, draft: Draft): string[] {
  const [ofParent] = lineagesOf(catalogue, draft.parent ? [draft.parent.id] : []);
  const offered = ofParent?.device === draft.device ? (ofParent.onOffer ?? []) : [];
  return replacedBefore(catalogue, draft, draft.nowMs).filter((id) => !offered.includes(id));
}

/**
 * Lists the ancestors that the parent keeps listed as a device's backup, although their own device has since made a
 * descendant. That later backup is listed instead, and has their files.
 */
function continuedElsewhere(catalogue: Catalogue, { parent, marks }: Draft): string[] {
  const { entries, ancestry, keys } = catalogue;
  const { onOffer = [] } = lineagesOf(catalogue, parent ? [parent.id] : [])[0] ?? {};
  if (onOffer.length === 0) return [];
  const heads = entries.filter(
    ({ id, status }) => status === 'ok' && keys.isCurrent(id) && ancestry.heads.includes(id),
  );
  const isContinued = (offered: Entry): boolean =>
    heads.some(
      (head) =>
        head !== offered &&
        isSameDevice(lineageOf(head), lineageOf(offered)) &&
        ancestry.withAncestors([head.id]).has(offered.id),
    );
  return ancestorsOf(catalogue, marks)
    .filter((ancestor) => onOffer.includes(ancestor.id) && isContinued(ancestor))
    .map(({ id }) => id);
}

/** Data that the person has emptied does not count, because its newest state may be the one that they want. */
function isEmptySinceSetup(
  catalogue: Catalogue,
  { hasRows, otherDatabases }: BackupPolicy,
  { manifest, parent }: Draft,
): boolean {
  if (hasRows || manifest.items.size > 1 + otherDatabases.length) return false;
  return parent === undefined || lineagesOf(catalogue, [parent.id])[0]?.isEmpty === true;
}

export function dayCountOf({ entries }: Catalogue, parent: Base | undefined, nowMs: number): number {
  const before = entries.find(({ id }) => id === parent?.id)?.record?.content;
  if (before === undefined) return 0;
  const count = (before.lineage?.dayCount ?? 0) + Number(dayOf(before.timeMs) !== dayOf(clampTime(nowMs)));
  // A thief may have chosen the parent's number.
  return Math.min(count, Number.MAX_SAFE_INTEGER - 1);
}

export function lineageWithPolicy(catalogue: Catalogue, policy: BackupPolicy, draft: Draft): Lineage {
  const { marks, parent, holds, nowMs, device, installation, damage } = draft;
  const { replacedBy, database, otherDatabases, databaseKey, appVersion } = policy;
  const ended = replacedBy
    ? []
    : [...endedByRestore(catalogue, draft), ...continuedElsewhere(catalogue, draft)];
  const replaces = union(draft.replaces, ended);
  const byMarks = lineageByMarks(catalogue, {
    ...draft,
    replaces,
    // Skipped items do not block `replaces`, because `Backups` merges no snapshots.
    hasSkipped: false,
    isExact: true,
    restoredFrom: policy.restoredFrom,
    holds: [...holds, ...policy.held, ...policy.onOffer],
  });
  const { held = [] } = byMarks;
  const others = catalogue.ancestry.heads.filter((id) => !held.includes(id));
  const changes = new Set(lineagesOf(catalogue, others).map(({ change }) => change?.mark));
  const sources = [parent?.id ?? '', ...replaces.filter((id) => catalogue.keys.isCurrent(id))];
  const skippedFiles = policy.countSkipped?.(draft.skipped);
  const lineage = {
    ...byMarks,
    onOffer: offeredAmong(held, lineagesOf(catalogue, sources), policy, draft),
    change: lastChangeOf(policy, draft),
    includes: marks.filter((mark) => changes.has(mark)),
    // JSON cannot hold `Infinity`.
    keepDays: Math.min(policy.keepDays, Number.MAX_SAFE_INTEGER),
    dayCount: dayCountOf(catalogue, parent, nowMs),
    sweptDays: draft.sweptDays ?? 0,
    ...(database && { database }),
    ...(otherDatabases.length > 0 && { otherDatabases }),
    ...(databaseKey && { databaseKey }),
    ...(isEmptySinceSetup(catalogue, policy, draft) && { isEmpty: true }),
    ...(draft.vanished.carried.length > 0 && { vanishedFiles: draft.vanished.carried.length }),
    ...(damage > 0 && { isCorrupt: true, damage }),
    ...(skippedFiles && { skippedFiles }),
    ...(installation !== device && { installation }),
    ...(appVersion && { appVersion }),
  };
  return replacedBy ? asReplaced(catalogue, lineage, replacedBy.mark, policy.restoredFrom) : lineage;
}
