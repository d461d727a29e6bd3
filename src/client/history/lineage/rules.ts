/**
 * Decides the lineage of a backup by its marks: random lineage markers that the app adds to its data before
 * each backup (docs/spec/history.md, "Lineage").
 *
 * 1. Before the upload, `descentIn` finds the parent by the marks, and the copies that unreadable items keep.
 * 2. After the upload, `judge` measures what is gone since the parent, and protects the parent if the loss is
 *    large or unintended. It then builds the record's lineage.
 * 3. `beforeRecord` reports or saves the loss, so that an interruption cannot hide it.
 */

import type { Catalogue } from '../catalogue.ts';
import { union } from '../device-state.ts';
import { type Entry, lineageOf, lineagesOf } from '../entry.ts';
import { foldersOf } from '../format/manifest.ts';
import type { SizedItem } from '../format/record.ts';
import type { Setup } from '../session.ts';
import type { GoneItem } from '../types.ts';
import type { BackupPolicy } from '../writer/policy.ts';
import type { Base } from './base.ts';
import { renamedSince } from './contents.ts';
import type { Contents, Descent, Judgement, ReadBase } from './descent.ts';
import { goneFrom, measureLoss } from './gone.ts';
import { ancestorsOf, type IsKnown, lineageByMarks, refuseUsedMark } from './marks.ts';
import { findPredecessor } from './unmarked.ts';
import { isVanishedItem, type VanishedSources } from './vanished.ts';
import { readVanishedSources } from './vanished-sources.ts';
import { dayCountOf, lineageWithPolicy } from './with-policy.ts';

/**
 * The maximum number of protected snapshots that a backup reads, and likewise of pinned ones. Each costs time and
 * memory.
 */
const KEPT_BASES_MAX = 3;

interface BackupCall {
  readonly marks: readonly string[];
  readonly replaces: readonly string[];
  readonly restoring: boolean;
  readonly policy: BackupPolicy | undefined;
  readonly device: string;
  /** The device's random name. */
  readonly installation: string;
}

/** The parent snapshot. If its manifest is damaged, also the ancestors up to the nearest intact one. */
interface Parents {
  readonly ids: readonly string[];
  readonly bases: readonly Base[];
  /** The one that the data is compared with: the first intact one, if there is any. */
  readonly nearest: Base | undefined;
}

interface Past {
  readonly parents: Parents;
  readonly isKnown: IsKnown;
  /** The parents of backups that were interrupted before they could report what is gone. */
  readonly unreported: readonly Base[];
  /** The snapshots that release 0.9 has protected for their files, and that this backup releases. */
  readonly released: readonly string[];
}

/** Reads the ancestors that the marks name, nearest first, until one has an intact manifest. */
async function readParents(ancestors: readonly Entry[], read: ReadBase): Promise<Parents> {
  const ids: string[] = [];
  const bases: Base[] = [];
  for (const { id } of ancestors) {
    const base = await read(id);
    ids.push(id);
    if (base !== undefined) bases.push(base);
    if (base?.isIntact) break;
  }
  return { ids, bases, nearest: bases.find(({ isIntact }) => isIntact) ?? bases[0] };
}

async function readUnreported({ activity }: Setup, read: ReadBase): Promise<Base[]> {
  const { unreported = [] } = await activity.read();
  return (await Promise.all(unreported.map(read))).filter((base) => base !== undefined);
}

export class LineageRules {
  readonly #setup: Setup;
  readonly #call: BackupCall;

  constructor(setup: Setup, call: BackupCall) {
    this.#setup = setup;
    this.#call = call;
  }

  /**
   * Finds where the backup's data comes from: its parents, the protected snapshots, and the items that a
   * restore has not downloaded yet.
   */
  async descentIn(catalogue: Catalogue, read: ReadBase): Promise<Descent> {
    const { marks, restoring, policy, device } = this.#call;
    refuseUsedMark(catalogue, marks, device);
    const { own } = await this.#setup.state.read();
    const isKnown: IsKnown = ({ id, record }) =>
      catalogue.keys.isCurrent(id) || record?.digest === own || id === policy?.restoredFrom;
    const ancestors = ancestorsOf(catalogue, marks, isKnown);
    const parents = await readParents(ancestors, read);
    const unreported = await readUnreported(this.#setup, read);
    const predecessor =
      parents.ids.length === 0
        ? await findPredecessor(this.#setup, catalogue, read, this.#call.policy)
        : undefined;
    const sources = predecessor ? [predecessor] : parents.bases;
    const { held = [], heldForFiles = [] } = lineageOf(ancestors[0]) ?? {};
    const pending = restoring
      ? sources.flatMap(({ manifest }) => [...manifest.items.keys()])
      : (policy?.awaited ?? []);
    const vanished = await this.#vanishedSources(catalogue, read, parents.nearest, heldForFiles);
    const withVanished = [
      ...(vanished?.protectedForFiles ?? []),
      ...(vanished?.known ?? []).map(({ base }) => base),
    ];
    const { dayCount = 0, sweptDays = dayCount } =
      lineagesOf(catalogue, [parents.nearest?.id ?? ''])[0] ?? {};
    const pinned = catalogue.keys.newestFirst(catalogue.pins.map(({ snapshot }) => snapshot));
    // Take copies only from trusted parents, because a thief knows the marks too. During a restore any parent
    // counts: the device chose it as its data, whoever made it.
    const copies = sources.filter(({ isBelieved }) => isBelieved || pending.length > 0);
    return {
      sources: sources.map(({ id }) => id),
      kept: union(
        [catalogue.keys.newestFirst(held), pinned].flatMap((ids) => ids.slice(0, KEPT_BASES_MAX)),
        withVanished.map(({ id }) => id),
      ),
      vanished,
      sweepDays: { firstDay: sweptDays, today: dayCountOf(catalogue, parents.nearest, this.#setup.clock()) },
      pending,
      lastCopies: copies.map(({ manifest }) => manifest),
      judge: (latest, contents) =>
        this.#judge(latest, contents, { parents, unreported, isKnown, released: heldForFiles }),
    };
  }

  async #vanishedSources(
    catalogue: Catalogue,
    read: ReadBase,
    parent: Base | undefined,
    heldForFiles: readonly string[],
  ): Promise<VanishedSources | undefined> {
    const { policy, replaces } = this.#call;
    // A device that replaces such a snapshot knows which of its files have vanished, and which the app has deleted.
    const unexplained = heldForFiles.filter((id) => !replaces.includes(id));
    return policy && readVanishedSources(catalogue, read, policy, parent, unexplained);
  }

  /** Measures what is gone since the parent, apart from what the app has deleted and what the snapshot carries. */
  async #measure(catalogue: Catalogue, { manifest, vanished }: Contents, parent: Base | undefined) {
    const { policy } = this.#call;
    const before = catalogue.entries.find(({ id }) => id === parent?.id)?.record?.content;
    const stored = before?.lineage?.database ?? (parent && (await policy?.databaseIn(parent.id)));
    const fraction = parent && policy?.vacuumed?.snapshot === parent.id ? policy.vacuumed.fraction : 1;
    const shrunk = ({ name, bytes }: SizedItem): SizedItem => ({ name, bytes: Math.floor(fraction * bytes) });
    const renamed = parent && policy && renamedSince(parent.manifest, manifest);
    const reported = new Set(vanished.names);
    const isExplained = (name: string): boolean => {
      if (policy === undefined) return false;
      if (policy.isDeleted(name) || (policy.isRewritten(name) && manifest.items.has(name))) return true;
      return isVanishedItem(name) || reported.has(name) || renamed?.has(name) === true;
    };
    const measured = measureLoss(
      {
        items: parent?.manifest.items ?? new Map(),
        database: stored && shrunk(stored),
        otherDatabases: before?.lineage?.otherDatabases?.map(shrunk),
      },
      { items: manifest.items, database: policy?.database, otherDatabases: policy?.otherDatabases },
      isExplained,
    );
    return { ...measured, before };
  }

  #judge(catalogue: Catalogue, contents: Contents, past: Past): Promise<Judgement> {
    const { marks, policy, device } = this.#call;
    refuseUsedMark(catalogue, marks, device);
    return policy
      ? this.#judgeWithPolicy(catalogue, contents, past, policy)
      : this.#judgeByMarks(catalogue, contents, past);
  }

  /** Protects the parent if a database is halved or has become corrupt. */
  async #judgeWithPolicy(
    catalogue: Catalogue,
    contents: Contents,
    past: Past,
    policy: BackupPolicy,
  ): Promise<Judgement> {
    const { nearest: parent, ids } = past.parents;
    const { gone, needsRollback, before } = await this.#measure(catalogue, contents, parent);
    const damage = await policy.damage;
    const damageBefore = before?.lineage?.damage ?? 0;
    // Report further corruption only after the earlier alert is answered. Until then, no corrupt snapshot expires.
    const isAsked = damageBefore > 0 && policy.held.some((id) => id !== parent?.id);
    const isCorruption = before !== undefined && damage > damageBefore && !isAsked;
    const holds = needsRollback || isCorruption ? ids : [];
    const lineage = lineageWithPolicy(catalogue, policy, {
      ...this.#call,
      ...contents,
      replaces: union(this.#call.replaces, past.released),
      isKnown: past.isKnown,
      holds,
      parent,
      damage,
      nowMs: this.#setup.clock(),
    });
    return {
      lineage,
      gone,
      async beforeRecord() {
        const { carried, uncarried } = contents.vanished;
        await policy.onVanished([...carried, ...uncarried]);
        if (parent !== undefined && holds.length > 0)
          await policy.onLoss({ snapshot: parent.id, timeMs: before?.timeMs, held: holds, isCorruption });
      },
    };
  }

  /** Protects the parent if the loss is large or unintended. */
  async #judgeByMarks(catalogue: Catalogue, contents: Contents, past: Past): Promise<Judgement> {
    const { nearest: parent, ids } = past.parents;
    const { gone, isLarge } = await this.#measure(catalogue, contents, parent);
    const skipped = new Set(contents.skipped.map(({ name }) => name));
    // A loss is unintended if the item was skipped without a copy, or a restore has only half written it.
    // Nobody deleted those.
    const isUnintended = ({ name }: GoneItem): boolean =>
      this.#call.restoring || [name, ...foldersOf(name)].some((path) => skipped.has(path));
    const holds = isLarge || gone.some(isUnintended) ? ids : [];
    const draft = {
      ...this.#call,
      isKnown: past.isKnown,
      holds,
      hasSkipped: skipped.size > 0,
      isExact: false,
    };
    // Also report the losses that interrupted backups could not report.
    const goneBefore = past.unreported.flatMap((base) => goneFrom(base.manifest, contents.manifest));
    return {
      lineage: lineageByMarks(catalogue, draft),
      gone: [...new Map([...gone, ...goneBefore].map((item) => [item.name, item])).values()],
      beforeRecord: async () => {
        if (parent === undefined || gone.length === 0) return;
        await this.#setup.activity.update(({ unreported = [] }) => ({
          unreported: union(unreported, [parent.id]),
        }));
      },
    };
  }
}
