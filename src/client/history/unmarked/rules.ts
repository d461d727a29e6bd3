/** Applies the rules for snapshots without marks to one backup, and keeps the device's sources up to date. */
import { type Catalogue, isRecent } from '../catalogue.ts';
import type { Source } from '../device-state.ts';
import { sizeOf } from '../format/manifest.ts';
import type { Contents, Descent, Judgement, LineageRules } from '../lineage/rules.ts';
import { ManifestReader } from '../manifest-reader.ts';
import { type Session, unlessDamaged } from '../session.ts';
import { deviceOf, findSnapshotSuccession, readSources, type SnapshotSuccession } from './continuation.ts';
import { findLastCopies } from './last-copies.ts';
import { isBeingRestored } from './restored-items.ts';
import {
  hasRestoredSince,
  mayAwaitItems,
  positionsIn,
  sourceAwaiting,
  withFewAttempts,
  withRestoresSince,
  withSource,
} from './sources.ts';

/**
 * Identifies a source, to tell whether a backup has judged it. A restore that has advanced must be judged
 * again. An older source must not come back just because `open` has marked it.
 */
const identityOf = (source: Source): string => (source.isNew ? JSON.stringify(source) : source.id);

export class UnmarkedRules implements LineageRules {
  readonly #session: Session;
  readonly #replaces: readonly string[];
  /** The sources that had `isNew` set when the backup began. */
  readonly #restored: readonly Source[];
  /**
   * The new sources whose restore had ended. A running restore may yet delete files that this backup has, so
   * it is judged again.
   */
  readonly #ended: readonly Source[];

  /**
   * @param sources the device's sources as the backup begins. What a restore brings later is not among the
   *   items, although nobody has deleted it.
   */
  constructor(session: Session, sources: readonly Source[], replaces: readonly string[]) {
    this.#replaces = replaces;
    this.#session = session;
    this.#restored = sources.filter(({ isNew }) => isNew);
    this.#ended = this.#restored.filter((source) => !isBeingRestored(source));
  }

  async descentIn(catalogue: Catalogue): Promise<Descent> {
    const { setup } = this.#session;
    const sources = await readSources(setup, catalogue);
    return {
      sources: sources.map(({ id }) => id),
      hasRestored: sources.some(({ wholeRestore }) => wholeRestore === 'finished'),
      pending: [],
      lastCopiesIn: (bases) => findLastCopies(bases, sources, setup.hasState),
      judge: (latest, contents) => this.#judge(latest, contents),
    };
  }

  async #judge(catalogue: Catalogue, contents: Contents): Promise<Judgement> {
    const { activity } = this.#session.setup;
    const { manifest } = contents;
    const now = (await activity.read()).sources;
    const older = now.filter(({ isNew }) => !isNew);
    const judged = new Set([...older, ...this.#ended].map(identityOf));
    const known = [...older, ...withRestoresSince(this.#restored, now)];
    const { lineage, sources, standIns, awaited, doubtful } = await this.#relate(catalogue, contents, known);
    const own = {
      isNew: false,
      standIns,
      ...(doubtful.size > 0 && { doubtfulCopies: positionsIn(manifest, doubtful) }),
    };
    return {
      lineage,
      beforeRecord: (id) =>
        activity.update((before) => {
          const hasRecord = (other: string): boolean => catalogue.records.has(other);
          const kept = before.sources.filter(
            (source) => hasRecord(source.id) || isRecent(catalogue, source.id) || mayAwaitItems(source),
          );
          const isAfterRestores = !hasRestoredSince(this.#ended, before.sources);
          return { sources: withFewAttempts([...kept, { id, ...own, isAfterRestores }], hasRecord) };
        }),
      afterRecord: (id) =>
        activity.update((before) => {
          const meanwhile = before.sources.filter((source) => !judged.has(identityOf(source)));
          const waits = awaited.size > 0 ? [sourceAwaiting(id, manifest, awaited)] : [];
          return { sources: [...sources, ...meanwhile, { id, ...own }, ...waits].reduce(withSource, []) };
        }),
    };
  }

  async #relate(
    catalogue: Catalogue,
    { manifest, skipped, bases }: Contents,
    sources: readonly Source[],
  ): Promise<SnapshotSuccession> {
    const { setup } = this.#session;
    const next = {
      ...sizeOf(manifest),
      manifest,
      leftOut: new Set(skipped.filter(({ kept }) => !kept).map(({ name }) => name)),
      unreadable: new Set(skipped.map(({ name }) => name)),
      replaces: this.#replaces,
      sources,
      device: deviceOf(setup, await setup.activity.read()),
    };
    const reader = new ManifestReader(this.#session, catalogue, () => true);
    return findSnapshotSuccession(
      setup,
      catalogue,
      next,
      async (entry) => bases.get(entry.id) ?? reader.read(entry).catch(unlessDamaged),
    );
  }
}
