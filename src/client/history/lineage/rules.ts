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
import { type Entry, lineageOf } from '../entry.ts';
import { foldersOf } from '../format/manifest.ts';
import type { SizedItem } from '../format/record.ts';
import type { Setup } from '../session.ts';
import type { GoneItem } from '../types.ts';
import type { BackupPolicy } from '../writer/policy.ts';
import { renamedSince } from './contents.ts';
import type { Base, Contents, Descent, Judgement, ReadBase } from './descent.ts';
import { goneFrom, measureLoss } from './gone.ts';
import { ancestorsOf, type IsKnown, lineageByMarks, refuseUsedMark } from './marks.ts';
import { findPredecessor } from './unmarked.ts';
import { lineageWithPolicy } from './with-policy.ts';

/**
 * The maximum number of protected snapshots that a backup reads, and likewise of pinned ones. Each costs time and
 * memory.
 */
const KEPT_BASES_MAX = 3;
/**
 * Once `Backups` protects this many snapshots, further vanished files stay in the new snapshot instead. Every
 * record lists the protected ones, and must stay small however long the person ignores the alert.
 */
const HELD_MAX = 32;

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
}

interface Past {
  readonly parents: Parents;
  readonly isKnown: IsKnown;
  /** The parents of backups that were interrupted before they could report what is gone. */
  readonly unreported: readonly Base[];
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
  return { ids, bases };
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
    const { held = [] } = lineageOf(ancestors[0]) ?? {};
    const keepsAll = restoring || (policy !== undefined && held.length >= HELD_MAX);
    const carried = keepsAll ? sources.flatMap(({ manifest }) => [...manifest.items.keys()]) : [];
    const pending = [...(policy?.awaited ?? []), ...carried.filter((name) => !policy?.isDeleted(name))];
    const pinned = catalogue.keys.newestFirst(catalogue.pins.map(({ snapshot }) => snapshot));
    // Take copies only from trusted parents, because a thief knows the marks too. During a restore any parent
    // counts: the device chose it as its data, whoever made it.
    const copies = sources.filter(({ isBelieved }) => isBelieved || pending.length > 0);
    return {
      sources: sources.map(({ id }) => id),
      kept: [catalogue.keys.newestFirst(held), pinned].flatMap((ids) => ids.slice(0, KEPT_BASES_MAX)),
      pending,
      lastCopies: copies.map(({ manifest }) => manifest),
      judge: (latest, contents) => this.#judge(latest, contents, { parents, unreported, isKnown }),
    };
  }

  /** Measures the loss since the parent, decides which snapshots to protect, and builds the lineage. */
  async #judge(catalogue: Catalogue, contents: Contents, past: Past): Promise<Judgement> {
    const { marks, restoring, policy, device } = this.#call;
    const { manifest } = contents;
    refuseUsedMark(catalogue, marks, device);
    const parent = past.parents.bases.find(({ isIntact }) => isIntact) ?? past.parents.bases[0];
    const before = catalogue.entries.find(({ id }) => id === parent?.id)?.record?.content;
    const stored = before?.lineage?.database ?? (parent && (await policy?.databaseIn(parent.id)));
    const fraction = parent && policy?.vacuumed?.snapshot === parent.id ? policy.vacuumed.fraction : 1;
    const shrunk = ({ name, bytes }: SizedItem): SizedItem => ({ name, bytes: Math.floor(fraction * bytes) });
    const database = stored && shrunk(stored);
    const otherDatabases = before?.lineage?.otherDatabases?.map(shrunk);
    const renamed = parent && policy && renamedSince(parent.manifest, manifest);
    const { gone, isLarge, ...measured } = measureLoss(
      { items: parent?.manifest.items ?? new Map(), database, otherDatabases },
      { items: manifest.items, database: policy?.database, otherDatabases: policy?.otherDatabases },
      (name) => Boolean(policy?.isDeleted(name) || renamed?.has(name)),
    );
    const damage = (await policy?.damage) ?? 0;
    const damageBefore = before?.lineage?.damage ?? 0;
    // Report further corruption only after the earlier alert is answered. Until then, no corrupt snapshot expires.
    const isAsked = damageBefore > 0 && policy?.heldForRollback.some((id) => id !== parent?.id);
    const isCorruption = before !== undefined && damage > damageBefore && !isAsked;
    const loss = { ...measured, ...(isCorruption && { isCorruption, needsRollback: true }) };
    const skipped = new Set(contents.skipped.map(({ name }) => name));
    // A loss is unintended if the item was skipped without a copy, or a restore has only half written it.
    // Nobody deleted those.
    const isUnintended = ({ name }: GoneItem): boolean =>
      restoring || [name, ...foldersOf(name)].some((path) => skipped.has(path));
    const isKept =
      isLarge || isCorruption || gone.some(isUnintended) || (policy !== undefined && loss.files.length > 0);
    const holds = isKept ? past.parents.ids : [];
    const draft = { ...this.#call, isKnown: past.isKnown, holds };
    const lineage = policy
      ? lineageWithPolicy(catalogue, policy, {
          ...draft,
          ...loss,
          ...contents,
          parent,
          damage,
          nowMs: this.#setup.clock(),
        })
      : lineageByMarks(catalogue, { ...draft, hasSkipped: skipped.size > 0, isExact: false });
    // Also report the losses that interrupted backups could not report.
    const goneBefore = past.unreported.flatMap((base) => goneFrom(base.manifest, manifest));
    return {
      lineage,
      gone: [...new Map([...gone, ...goneBefore].map((item) => [item.name, item])).values()],
      beforeRecord: async () => {
        if (parent === undefined || (gone.length === 0 && !isCorruption)) return;
        if (policy)
          await policy.onLoss({ ...loss, snapshot: parent.id, timeMs: before?.timeMs, held: holds });
        else
          await this.#setup.activity.update(({ unreported = [] }) => ({
            unreported: union(unreported, [parent.id]),
          }));
      },
    };
  }
}
