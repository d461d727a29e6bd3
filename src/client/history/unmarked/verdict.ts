/**
 * The rules that decide whether a new snapshot without marks descends from an earlier one
 * (README.md of this folder, "Lineage").
 */
import type { Source } from '../device-state.ts';
import { type Change, type Difference, haveSame, isMutable, keptBytesOf } from './difference.ts';

/**
 * How a new snapshot relates to an earlier one. `continues`: it descends from it. `resembles`: it becomes the
 * default in its place, but a prune keeps both. `differs`: the two conflict.
 */
export type Verdict = 'continues' | 'resembles' | 'differs';

/**
 * The size from which a database counts as large. One day's messages never change nearly every chunk of such
 * a database.
 */
export const LARGE_DATABASE_BYTES = 256 << 10;
const NEARLY_ALL = 0.9;

/** A source, compared with the new snapshot. */
export interface Origin {
  readonly source: Source;
  readonly difference: Difference;
  /** The source's id, and the ids of its ancestors. */
  readonly ancestors: ReadonlySet<string>;
  had(name: string): boolean;
  isPending(name: string): boolean;
}

/** What the device has had before the new snapshot. */
export interface Past {
  readonly origins: readonly Origin[];
  /**
   * True if the device has backed up, but its last snapshot is pruned or damaged. Nothing then tells what it
   * had besides the origins.
   */
  readonly hadUnknownData: boolean;
  /** True if the device may have gone back to an earlier snapshot, which no longer opens. */
  readonly hasRestoredLostAncestor: boolean;
  /** Tells whether an earlier backup has kept a copy of this item that the device may never have used. */
  hasDoubtfulCopy(name: string): boolean;
}

const VERDICTS: readonly Verdict[] = ['continues', 'resembles', 'differs'];
export const best = (all: readonly Verdict[]): Verdict =>
  VERDICTS.find((verdict) => all.includes(verdict)) ?? 'differs';
export const worst = (all: readonly Verdict[]): Verdict =>
  [...VERDICTS].reverse().find((verdict) => all.includes(verdict)) ?? 'continues';

export const losesMost = ({ keptPart }: Difference): boolean => keptPart < 0.5;
const hasShrunk = (change: Change): boolean => keptBytesOf(change) < change.before.bytes;

/**
 * Tells whether a large database shares almost no chunks with its earlier state: it is another one, or was
 * encrypted anew.
 */
const isRewritten = ({ before, sharedBytes }: Change): boolean =>
  before.inPlace && before.bytes >= LARGE_DATABASE_BYTES && sharedBytes < (1 - NEARLY_ALL) * before.bytes;

/** Tells whether a database is gone, or has been recreated. */
const isReset = (change: Change): boolean =>
  change.before.inPlace &&
  (2 * keptBytesOf(change) < change.before.bytes || (change.sharedBytes === 0 && hasShrunk(change)));

/**
 * Tells whether a database is so small that a new one would share most pages with it, because they are empty.
 */
const isSmallDatabase = ({ before }: Change): boolean =>
  before.inPlace && before.bytes < LARGE_DATABASE_BYTES;

/**
 * Tells whether a changed item could be a new one of the same name, or one that a restore has half written.
 */
const mayBeNew = (change: Change): boolean =>
  !change.before.inPlace || isSmallDatabase(change) || isRewritten(change) || hasShrunk(change);

/**
 * Returns the restores that still await an item. The state may outlive the data, so such an item was not
 * deleted.
 */
function restoresAwaiting(name: string, all: readonly Origin[]): Origin[] {
  const isRestored = all.some((origin) => hasRestored(origin, name));
  return all.filter(
    ({ source, difference, isPending }) =>
      isPending(name) ||
      (source.wholeRestore === 'begun' && !isRestored && difference.manifest.items.has(name)),
  );
}

export const isAwaited = (name: string, { origins }: Past): boolean =>
  restoresAwaiting(name, origins).length > 0 || origins.some(({ source }) => source.unfinishedOpens);

/** Whether the device is known to have the copy that the new snapshot keeps of an unreadable item. */
export function isKnownCopy(name: string, past: Past): boolean {
  if (past.hadUnknownData || past.hasRestoredLostAncestor || past.hasDoubtfulCopy(name)) return false;
  const agrees = ({ had, difference }: Origin): boolean => had(name) && !difference.changes.has(name);
  if (past.origins.some((origin) => origin.source.isAfterRestores && agrees(origin))) return true;
  // Ignore a snapshot from which the device only read a few other items: it says nothing about this one.
  const relevant = past.origins.filter(
    ({ source, had }) => !source.ranges || (source.isNew && (source.wholeRestore || had(name))),
  );
  return relevant.length > 0 && relevant.every(agrees);
}

const hasRestored = ({ source, had }: Origin, name: string): boolean =>
  source.ranges !== undefined && had(name);

/**
 * Judges a missing item that restores may await. Only an unfinished whole restore keeps the backup from
 * becoming the default, and only if no other snapshot has brought the item.
 */
function judgeGone(name: string, all: readonly Origin[]): Verdict {
  const judge = (restore: Origin): Verdict =>
    restore.source.wholeRestore === 'begun' &&
    !all.some((other) => other !== restore && hasRestored(other, name))
      ? 'differs'
      : 'resembles';
  return worst(restoresAwaiting(name, all).map(judge));
}

/**
 * Tells whether the app may have deleted the item to make room for the restore of a snapshot that lacks it,
 * finished or not.
 */
const isDisplacedByRestore = (name: string, all: readonly Origin[]): boolean =>
  all.some(
    ({ source, difference }) => source.wholeRestore !== undefined && !difference.manifest.items.has(name),
  );

/**
 * Tells whether the device had another item of this name before the restore. The person may have deleted that
 * one, and never used the restored one.
 */
const hadOtherContent = (name: string, { difference }: Origin, all: readonly Origin[]): boolean =>
  all.some(
    (other) =>
      !other.source.isNew &&
      other.had(name) &&
      !haveSame(name, difference.manifest, other.difference.manifest),
  );

/**
 * Judges whether the app made this change to the origin's item, and not to another item of the same name that
 * it had.
 */
function judgeChange(name: string, origin: Origin, all: readonly Origin[]): Verdict {
  const change = origin.difference.changes.get(name);
  if (!origin.had(name)) return 'differs';
  if (change === undefined) return 'continues';
  const { isNew, id, isAfterRestores, unfinishedOpens = 0 } = origin.source;
  if (change.after === undefined) {
    const mayBeAwaited = unfinishedOpens > 0 && !all.some((other) => hasRestored(other, name));
    const isInDoubt =
      mayBeAwaited ||
      (!isAfterRestores && isDisplacedByRestore(name, all)) ||
      (isNew && hadOtherContent(name, origin, all));
    return worst([judgeGone(name, all), isInDoubt ? 'resembles' : 'continues']);
  }
  const inDoubt = hasShrunk(change) ? 'differs' : 'resembles';
  const verdicts = all.map((other): Verdict => {
    const competes = (isNew || other.source.isNew) && other.had(name) && !other.ancestors.has(id);
    if (!competes || haveSame(name, origin.difference.manifest, other.difference.manifest))
      return 'continues';
    const lead =
      change.sharedBytes - (other.difference.changes.get(name)?.sharedBytes ?? Number.POSITIVE_INFINITY);
    const isLater = origin.ancestors.has(other.source.id);
    const isAncestorRestored = isLater && other.source.isNew;
    // The person may have gone back to the restored ancestor. Shared chunks do not rule that out: SQLite can
    // have the same header on two days.
    if (isAncestorRestored && !isNew && !isAfterRestores) return 'resembles';
    if (lead > 0 || (lead === 0 && isLater && isAfterRestores)) return 'continues';
    if (isAncestorRestored) return 'resembles';
    return lead === 0 ? inDoubt : 'differs';
  });
  // Do not assume descent if a restored database was rewritten or reset: the app may have read it only to
  // show it.
  if (isNew && (isRewritten(change) || isReset(change))) verdicts.push(inDoubt);
  // Do not assume descent after an interrupted restore: the app may have deleted its own item to make room
  // for that restore.
  const isRestoreInterrupted =
    restoresAwaiting(name, all).length > 0 || (unfinishedOpens > 0 && change.before.inPlace);
  if (isRestoreInterrupted && mayBeNew(change)) verdicts.push('resembles');
  // Do not assume descent if a small database has shrunk, because not every interruption leaves a trace in
  // the state.
  if (isSmallDatabase(change) && hasShrunk(change)) verdicts.push('resembles');
  return worst(verdicts);
}

/**
 * Lists the restored items that the app does not seem to use. The SDK does not see where an app puts an item.
 * If most of those that are new to the device are missing from its backup, the app has only shown them, or
 * put them into another folder.
 */
function unusedItemsOf({ difference, had }: Origin, { origins, hadUnknownData }: Past): string[] {
  const { manifest, changes } = difference;
  // Treat all changed items as unused. The device's own database, with other messages, could be mistaken for
  // the restored one after a day of use.
  if (hadUnknownData) return [...changes.keys()].filter(had);
  const older = origins.filter(({ source }) => !source.isNew);
  const gained = [...manifest.items.keys()].filter(
    (name) => had(name) && !older.some((origin) => origin.had(name)),
  );
  const missing = gained.filter((name) => {
    const change = changes.get(name);
    if (change === undefined) return false;
    // An item with mostly other content counts as missing too, because two devices can give one name to
    // different items.
    return change.after === undefined || (older.length > 0 && 2 * change.sharedBytes <= change.before.bytes);
  });
  return 2 * missing.length > gained.length ? missing : [];
}

const hasUnusedItem = ({ changes }: Difference, past: Past): boolean =>
  past.origins
    .filter(({ source }) => source.isNew)
    .some((origin) => unusedItemsOf(origin, past).some((name) => changes.has(name)));

const isUseInDoubt = (difference: Difference, past: Past): boolean =>
  hasUnusedItem(difference, past) ||
  (past.hasRestoredLostAncestor && difference.changes.size > 0) ||
  [...difference.changes.keys()].some(past.hasDoubtfulCopy);

/**
 * Judges an earlier snapshot by the device's sources: each of its items must be unchanged, or have been on
 * this device.
 */
export function judgeBySources(earlier: Difference, past: Past): Verdict {
  if (losesMost(earlier)) return 'differs';
  const { origins } = past;
  const judgeItem = (name: string): Verdict =>
    best(
      origins
        .filter(({ difference }) => haveSame(name, difference.manifest, earlier.manifest))
        .map((origin) => judgeChange(name, origin, origins)),
    );
  const isInDoubt = isUseInDoubt(earlier, past) || [...earlier.changes.values()].some(isReset);
  const atMost = isInDoubt ? 'resembles' : 'continues';
  return worst([...[...earlier.changes.keys()].map(judgeItem), atMost]);
}

/**
 * Tells whether a later backup may still descend from this source, as when a restore finishes or a memory
 * card is put back.
 */
export const staysSource = (origin: Origin, past: Past): boolean =>
  !isUseInDoubt(origin.difference, past) &&
  [...origin.difference.changes].every(([name, change]) => {
    const isLost =
      isReset(change) || (isMutable(change.before) && 2 * keptBytesOf(change) < change.before.bytes);
    return !origin.had(name) || (!isLost && judgeChange(name, origin, past.origins) === 'continues');
  });

/**
 * Tells whether an item's content has changed under the same version. Equal versions promise equal content,
 * so the earlier copy was wrong. A thief may have made it.
 */
const isRepaired = ({ before, after }: Change): boolean =>
  !isMutable(before) && before.version === after?.version && before.fingerprint === after?.fingerprint;

/**
 * Judges an earlier snapshot by whether all its changed items have only grown. This is for a device that got
 * its data in another way, such as from the former phone.
 */
export function judgeByLikeness(earlier: Difference): Verdict {
  const hasGrown = (change: Change): boolean =>
    !hasShrunk(change) && (2 * change.sharedBytes > change.before.bytes || isRepaired(change));
  return [...earlier.changes.values()].every(hasGrown) ? 'resembles' : 'differs';
}

/** Judges the most similar snapshot by content alone. This serves a device that has no saved state. */
export function judgeByContent(earlier: Difference): Verdict {
  if (losesMost(earlier)) return 'differs';
  const verdicts = [...earlier.changes.values()].map((change): Verdict => {
    const { before, after } = change;
    if (!before.inPlace) return 'continues';
    // A smaller database with mostly the same pages is a former phone's earlier state. VACUUM would have
    // moved the pages.
    if (after && after.bytes < NEARLY_ALL * before.bytes && 2 * change.sharedBytes > after.bytes)
      return 'differs';
    return hasShrunk(change) || isRewritten(change) ? 'resembles' : 'continues';
  });
  return worst([...verdicts, earlier.keptPart < NEARLY_ALL ? 'resembles' : 'continues']);
}
