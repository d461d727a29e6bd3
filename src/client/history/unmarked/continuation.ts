/** Finds out which snapshots a new one without marks descends from, and whether it becomes the default. */
import type { Catalogue, Entry } from '../catalogue.ts';
import type { Activity, Source } from '../device-state.ts';
import { foldersOf, type Manifest } from '../format/manifest.ts';
import type { Lineage } from '../format/record.ts';
import { hasHalfOf } from '../lineage/ancestry.ts';
import { nameAncestors, nameRivals } from '../lineage/links.ts';
import type { Setup } from '../session.ts';
import { type Difference, differenceOf } from './difference.ts';
import { doubtfulCopiesOf, itemsOfSource, judgedSource, mayAwaitItems, pendingItemsOf } from './sources.ts';
import {
  best,
  isAwaited,
  isKnownCopy,
  judgeByContent,
  judgeByLikeness,
  judgeBySources,
  type Origin,
  type Past,
  staysSource,
  type Verdict,
  worst,
} from './verdict.ts';

/**
 * The most heads (snapshots without a descendant) that a backup is compared with, and the most ancestors that
 * it records in `standIns`.
 */
const LIMITS = { compared: 12, standIns: 3 };

/** A snapshot that is about to be published. */
export interface Candidate {
  readonly manifest: Manifest;
  readonly items: number;
  readonly bytes: number;
  readonly device: string;
  /** Items that are absent because they could not be read. The person has not deleted them. */
  readonly leftOut: ReadonlySet<string>;
  /** All unreadable items: those in `leftOut`, and those that keep their last copy. */
  readonly unreadable: ReadonlySet<string>;
  readonly replaces: readonly string[];
  readonly sources: readonly Source[];
}

const isLeftOut = ({ leftOut }: Candidate, name: string): boolean =>
  [name, ...foldersOf(name)].some((path) => leftOut.has(path));

export interface SnapshotSuccession {
  readonly lineage: Lineage;
  /** The device's sources that remain besides the new snapshot. */
  readonly sources: readonly Source[];
  /** The snapshots that become sources if the new snapshot's record is damaged, newest first. */
  readonly standIns: readonly string[];
  /**
   * Items that a restore has not downloaded yet, and of which the new snapshot has only the last copy. The
   * device may still lack them.
   */
  readonly awaited: ReadonlySet<string>;
  /**
   * Items of which the new snapshot has only a last copy, and which the device may have with other content or
   * not at all.
   */
  readonly doubtful: ReadonlySet<string>;
}

/** Reads a snapshot's manifest, or returns undefined if that is damaged. */
export type ReadManifest = (entry: Entry) => Promise<Manifest | undefined>;

export const deviceOf = (setup: Setup, activity: Activity): string => setup.device ?? activity.device;

const entryWith = (digest: string, entries: readonly Entry[]): Entry | undefined =>
  entries.find(({ status, record }) => status === 'ok' && record?.digest === digest);

/** Returns the device's sources that the storage still has, the latest first. */
export async function readSources(
  setup: Setup,
  { entries }: Catalogue,
  known?: readonly Source[],
): Promise<Source[]> {
  const { own } = await setup.state.read();
  const statusOf = (id: string): Entry['status'] | undefined =>
    entries.find((entry) => entry.id === id)?.status;
  const sources = (known ?? (await setup.activity.read()).sources).flatMap((source) => {
    const standIns = statusOf(source.id) === undefined ? [] : (source.standIns ?? []);
    const id = [source.id, ...standIns].find((one) => statusOf(one) === 'ok');
    return id === undefined ? [] : [{ ...source, id }];
  });
  // Release 0.5 remembered only the device's last record, so use that as a source.
  const last = entryWith(own, entries);
  if (last !== undefined && last.record?.content.lineage === undefined)
    sources.push({ id: last.id, isNew: false });
  return sources.reverse();
}

class Comparisons {
  readonly #catalogue: Catalogue;
  readonly #next: Candidate;
  readonly #read: ReadManifest;
  readonly #differences = new Map<string, Difference | undefined>();

  constructor(catalogue: Catalogue, next: Candidate, read: ReadManifest) {
    this.#catalogue = catalogue;
    this.#next = next;
    this.#read = read;
  }

  entryOf(id: string): Entry | undefined {
    return this.#catalogue.entries.find((entry) => entry.id === id && entry.status === 'ok');
  }

  /** Tells from the records alone whether the new snapshot is large enough to descend from this one. */
  mayContinue(id: string): boolean {
    const record = this.entryOf(id)?.record;
    return record !== undefined && hasHalfOf(this.#next, record.content);
  }

  /**
   * Tells whether the new snapshot, whose parent was once the default, becomes the default again. It does if
   * the present default has an earlier key, or was chosen only by its size.
   */
  takesBack(defaultId: string, parentId: string): boolean {
    const holder = this.entryOf(defaultId)?.record?.content;
    const parent = this.entryOf(parentId)?.record?.content;
    if (holder === undefined || parent === undefined || parent.lineage?.isDefault === false) return false;
    // Replace a default under an earlier key, provided that the parent has an earlier key too. (Attack: just
    // after a rotation, the thief makes a snapshot that no backup of the owner descends from.)
    if (!this.#catalogue.keys.isCurrent(defaultId)) return !this.#catalogue.keys.isCurrent(parentId);
    // A snapshot of release 0.5 became the default by its size alone, so one that is as large takes over.
    return holder.lineage === undefined && parent.lineage !== undefined && this.#next.bytes >= holder.bytes;
  }

  async with(id: string): Promise<Difference | undefined> {
    const entry = this.entryOf(id);
    if (entry !== undefined && !this.#differences.has(id)) {
      const manifest = await this.#read(entry);
      this.#differences.set(id, manifest && differenceOf(manifest, this.#next.manifest));
    }
    return this.#differences.get(id);
  }

  /**
   * Compares the new snapshot with this one, or with its nearest readable ancestor if its manifest does not
   * open.
   */
  async withNearest(id: string): Promise<Difference | undefined> {
    for (const ancestor of this.#catalogue.ancestry.withAncestors([id])) {
      const difference = await this.with(ancestor);
      if (difference !== undefined) return difference;
    }
    return undefined;
  }

  /** Whether a restore may await items whose names are unknown, because its snapshot is pruned or damaged. */
  async #awaitsUnknownItems(): Promise<boolean> {
    for (const { id } of this.#next.sources.filter(mayAwaitItems)) if (!(await this.with(id))) return true;
    return false;
  }

  /**
   * Returns a test for the items whose last copy is in doubt. If the copy's snapshot is damaged, all items
   * are in doubt. If its record never arrived, none is.
   */
  async #doubtfulCopies(): Promise<Past['hasDoubtfulCopy']> {
    const { sources } = this.#next;
    const found: Past['hasDoubtfulCopy'][] = [];
    for (const source of sources) {
      if (source.doubtfulCopies === undefined || !this.#catalogue.records.has(source.id)) continue;
      const difference = await this.with(source.id);
      found.push(difference ? doubtfulCopiesOf(source, sources, difference.manifest) : () => true);
    }
    return (name) => found.some((has) => has(name));
  }

  /**
   * Tells whether the new snapshot may lack items of this one that the person did not delete. It does not
   * read this snapshot's manifest.
   */
  async mayLack(id: string): Promise<boolean> {
    const { items = 0, bytes = 0 } = this.entryOf(id)?.record?.content ?? {};
    const isSmaller = this.#next.items < items || this.#next.bytes < bytes;
    return this.#next.leftOut.size > 0 || (isSmaller && (await this.#awaitsUnknownItems()));
  }

  /**
   * Compares the new snapshot with each source, and sums up what the device has had before.
   * @param own the digest of the device's last record, or empty
   */
  async pastOf(sources: readonly Source[], own: string): Promise<Past> {
    const origins: Origin[] = [];
    const isAnyPending = await this.#awaitsUnknownItems();
    for (const source of sources) {
      const difference = await (source.ranges ? this.with(source.id) : this.withNearest(source.id));
      if (difference === undefined) continue;
      const has = itemsOfSource(source, difference.manifest);
      const ancestors = this.#catalogue.ancestry.withAncestors([source.id]);
      origins.push({
        source,
        difference,
        ancestors,
        had: (name) => has(name) && !isLeftOut(this.#next, name),
        isPending: isAnyPending ? () => true : pendingItemsOf(source, difference.manifest),
      });
    }
    return {
      origins,
      hadUnknownData: own !== '' && !(await this.#opensLast(own)),
      hasRestoredLostAncestor: await this.#hasRestoredLostAncestor(origins),
      hasDoubtfulCopy: await this.#doubtfulCopies(),
    };
  }

  async #hasRestoredLostAncestor(origins: readonly Origin[]): Promise<boolean> {
    const { sources } = this.#next;
    for (const [at, { id, wholeRestore }] of sources.entries()) {
      const cameBefore = ({ source }: Origin): boolean =>
        source.isNew
          ? sources.slice(0, at).some((other) => other.isNew && other.id === source.id)
          : !source.isAfterRestores;
      const hasGoneBack = origins.some((origin) => origin.ancestors.has(id) && cameBefore(origin));
      if (wholeRestore && hasGoneBack && !(await this.with(id))) return true;
    }
    return false;
  }

  /** Whether the device's last snapshot opens. An interrupted backup may have made one after `own`. */
  async #opensLast(own: string): Promise<boolean> {
    const tried = this.#next.sources.filter(({ ranges }) => ranges === undefined).slice(-1)[0];
    for (const last of [tried, entryWith(own, this.#catalogue.entries)])
      if (last !== undefined && (await this.with(last.id))) return true;
    return false;
  }

  /**
   * Finds the head that is most like the new snapshot, or an ancestor of it: a former phone still has what
   * the head has overwritten.
   */
  async closest(heads: readonly string[]): Promise<string | undefined> {
    let found: { id: string; difference: Difference } | undefined;
    const consider = async (id: string, isHead: boolean): Promise<void> => {
      const difference = await this.withNearest(id);
      if (difference === undefined) return;
      const lead = (what: 'sharedMutableBytes' | 'sharedBytes'): number =>
        difference[what] - (found?.difference[what] ?? -1);
      if ((lead('sharedMutableBytes') || (isHead ? lead('sharedBytes') : 0)) > 0) found = { id, difference };
    };
    for (const id of heads) await consider(id, true);
    if (found === undefined || found.difference.changes.size === 0) return found?.id;
    const ancestors = this.#catalogue.ancestry.continuedBy(found.id).filter((id) => this.entryOf(id));
    for (const id of [...ancestors.slice(0, 1), ...ancestors.slice(-1)]) await consider(id, false);
    return found.id;
  }
}

export async function findSnapshotSuccession(
  setup: Setup,
  catalogue: Catalogue,
  next: Candidate,
  read: ReadManifest,
): Promise<SnapshotSuccession> {
  const { ancestry } = catalogue;
  const compare = new Comparisons(catalogue, next, read);
  const sources = await readSources(setup, catalogue, next.sources);
  const { own } = await setup.state.read();
  const hasBackedUp = own !== '';
  const past = await compare.pastOf(sources, own);
  const defaultId = ancestry.defaultId ?? ancestry.heads[0];
  const heads = ancestry.heads.filter(
    (id, at) => (at < LIMITS.compared || id === defaultId) && compare.mayContinue(id),
  );
  const closest = setup.hasState || hasBackedUp ? undefined : await compare.closest(heads);

  async function judge(id: string): Promise<Verdict> {
    if (!compare.mayContinue(id)) return 'differs';
    const difference = await compare.withNearest(id);
    const source = sources.find((known) => known.id === id);
    const isOwn = sources.some((known) => known.id === id && known.ranges === undefined);
    const atMost =
      (await compare.with(id)) || (isOwn && !(await compare.mayLack(id))) ? 'continues' : 'resembles';
    if (difference === undefined) return atMost;
    const verdicts = [judgeBySources(difference, past)];
    if (!hasBackedUp || compare.entryOf(id)?.record?.content.lineage?.device === next.device)
      verdicts.push(judgeByLikeness(difference));
    // Check whether the new snapshot lacks an item that was not restored or could not be read. A process
    // knows that even without saved state.
    const lacksKnowingly = [...difference.changes].some(
      ([name, { after }]) => !after && (source || isLeftOut(next, name)),
    );
    if (id === closest && !lacksKnowingly) verdicts.push(judgeByContent(difference));
    return worst([best(verdicts), atMost]);
  }

  // Honour `replaces` fully only if all items were readable. The app may have merged an unreadable one from
  // the replaced snapshot, under any name.
  const judgeReplaced = async (id: string): Promise<Verdict> =>
    next.unreadable.size === 0 ? 'continues' : best([await judge(id), 'resembles']);

  const verdicts = new Map<string | undefined, Verdict>();
  const compared = new Set([
    ...sources.map(({ id }) => id),
    ...(closest ? [closest] : []),
    ...heads,
    ...next.replaces,
  ]);
  for (const id of compared)
    verdicts.set(id, await (next.replaces.includes(id) ? judgeReplaced(id) : judge(id)));
  const parents = [...compared].filter((id) => verdicts.get(id) === 'continues');
  const continued = ancestry.withAncestors(parents);
  const inherited = ancestry.withAncestors(parents.filter((id) => !next.replaces.includes(id)));

  const isDefault =
    defaultId === undefined ||
    (verdicts.get(defaultId) ?? 'differs') !== 'differs' ||
    parents.some((parent) => compare.takesBack(defaultId, parent));
  const kept = [...next.unreadable].filter((name) => next.manifest.items.has(name));
  return {
    lineage: {
      device: next.device,
      continues: nameAncestors(catalogue, parents),
      isDefault,
      rivals: nameRivals(catalogue, continued),
    },
    sources: past.origins
      .filter((origin) => !continued.has(origin.source.id) && staysSource(origin, past))
      .map(({ source }) => judgedSource(source))
      .reverse(),
    standIns: catalogue.entries
      .flatMap(({ id }) => (inherited.has(id) ? [id] : []))
      .slice(0, LIMITS.standIns),
    awaited: new Set(kept.filter((name) => isAwaited(name, past))),
    doubtful: new Set(kept.filter((name) => !isKnownCopy(name, past))),
  };
}
