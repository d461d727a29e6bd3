/** Applies the rules of marks to one backup (docs/spec/history.md, "Lineage"). */
import type { Catalogue } from '../catalogue.ts';
import type { Restore } from '../device-state.ts';
import { foldersOf, type Manifest } from '../format/manifest.ts';
import type { Setup } from '../session.ts';
import type { GoneItem } from '../types.ts';
import { goneFrom, isMostOf } from './gone.ts';
import { ancestorsOf, lineageByMarks, markOf, refuseUsedMark } from './marks.ts';
import { isUnfinished, pendingIn, positionsOf, withRestore } from './restores.ts';
import type { Base, Contents, Descent, Judgement, LineageRules, ReadBase } from './rules.ts';

interface MarkedCall {
  readonly marks: readonly string[];
  readonly replaces: readonly string[];
  readonly device: string;
  /** When the app made the call. What they bring later may not be among its items. */
  readonly restores: readonly Restore[];
}

/** The parent. If its manifest is damaged, also the ancestors up to the nearest whole one. */
interface Parents {
  readonly ids: readonly string[];
  readonly bases: readonly Base[];
}

interface Past {
  readonly parents: Parents;
  /** The parent of the first try. The app may never have seen what that try reported. */
  readonly beforeRepeats: Manifest | undefined;
  readonly pending: ReadonlySet<string>;
  readonly restores: readonly Restore[];
  readonly unmarked: Descent;
}

const withoutMarked = (catalogue: Catalogue): Catalogue => ({
  ...catalogue,
  entries: catalogue.entries.filter((entry) => markOf(entry) === undefined),
});

async function readParents(catalogue: Catalogue, marks: readonly string[], read: ReadBase): Promise<Parents> {
  const ids: string[] = [];
  const bases: Base[] = [];
  for (const { id } of ancestorsOf(catalogue, marks)) {
    const base = await read(id);
    ids.push(id);
    if (base !== undefined) bases.push(base);
    if (base?.isWhole) break;
  }
  return { ids, bases };
}

const bestManifestOf = ({ bases }: Parents): Manifest | undefined =>
  (bases.find(({ isWhole }) => isWhole) ?? bases[0])?.manifest;

async function readPending(
  parents: Parents,
  restores: readonly Restore[],
  read: ReadBase,
): Promise<string[]> {
  if (!restores.some(isUnfinished)) return [];
  const manifests = new Map<string, Manifest>();
  for (const { id } of restores) {
    const base = await read(id);
    if (base?.isWhole) manifests.set(id, base.manifest);
  }
  return parents.bases
    .flatMap(({ manifest }) => [...manifest.items.keys()])
    .filter(pendingIn(restores, manifests));
}

export class MarkedRules implements LineageRules {
  readonly #setup: Setup;
  readonly #call: MarkedCall;
  readonly #unmarked: LineageRules;

  /** @param unmarked is shown only the snapshots without marks */
  constructor(setup: Setup, call: MarkedCall, unmarked: LineageRules) {
    this.#setup = setup;
    this.#call = call;
    this.#unmarked = unmarked;
  }

  async descentIn(catalogue: Catalogue, read: ReadBase): Promise<Descent> {
    const { marks, replaces, device, restores: atCall } = this.#call;
    refuseUsedMark(catalogue, marks, device);
    const parents = await readParents(catalogue, marks, read);
    const beforeRepeats = bestManifestOf(await readParents(catalogue, marks.slice(0, -1), read));
    const { restores = [] } = await this.#setup.activity.read();
    const isGivenUp = parents.ids.some((id) => replaces.includes(id));
    const pending = new Set(
      isGivenUp
        ? []
        : [...(await readPending(parents, atCall, read)), ...(await readPending(parents, restores, read))],
    );
    const older = withoutMarked(catalogue);
    const unmarked = await this.#unmarked.descentIn(older, read);
    // Attack: the thief knows the marks. But what the device has chosen to restore is its data, whoever made it.
    const mayGiveCopies = ({ id, isBelieved }: Base): boolean =>
      isBelieved || restores.some((restore) => restore.id === id);
    return {
      sources: [...parents.ids, ...unmarked.sources],
      pending: [...pending],
      lastCopiesIn: (bases) => [
        ...parents.bases.filter(mayGiveCopies).map(({ manifest }) => manifest),
        ...unmarked.lastCopiesIn(bases.filter(({ id }) => older.entries.some((entry) => entry.id === id))),
      ],
      judge: (latest, contents) =>
        this.#judge(latest, contents, { parents, beforeRepeats, pending, restores, unmarked }),
    };
  }

  async #judge(catalogue: Catalogue, contents: Contents, past: Past): Promise<Judgement> {
    const { marks, device } = this.#call;
    const { manifest, bases } = contents;
    const { parents, pending } = past;
    refuseUsedMark(catalogue, marks, device);
    const unmarked = await past.unmarked.judge(withoutMarked(catalogue), contents);
    const [unmarkedParent = ''] = [...unmarked.lineage.continues, ...past.unmarked.sources];
    const parent = bestManifestOf(parents) ?? bases.get(unmarkedParent);
    const gone = parent ? goneFrom(parent, manifest) : [];
    const skipped = new Set(contents.skipped.map(({ name }) => name));
    // Nobody has deleted an item whose copy could not be kept, or one that a restore has half written.
    const isUnintended = ({ name }: GoneItem): boolean =>
      pending.has(name) || [name, ...foldersOf(name)].some((path) => skipped.has(path));
    const holdsParent = parent !== undefined && (isMostOf(parent, gone) || gone.some(isUnintended));
    const lineage = lineageByMarks(catalogue, {
      ...this.#call,
      hasSkipped: skipped.size > 0,
      holds: holdsParent ? parents.ids : [],
      unmarked: unmarked.lineage,
      hasRestoredUnmarked: past.unmarked.hasRestored ?? false,
    });
    const goneBefore = past.beforeRepeats ? goneFrom(past.beforeRepeats, manifest) : [];
    const goneByName = new Map([...gone, ...goneBefore].map((item) => [item.name, item]));
    return {
      lineage,
      gone: [...goneByName.values()],
      beforeRecord: unmarked.beforeRecord,
      afterRecord: async (id) => {
        await unmarked.afterRecord(id);
        const stillPending = positionsOf(
          manifest,
          [...skipped].filter((name) => pending.has(name)),
        );
        await this.#carryRestoresOver(catalogue, past, { id, pending: stillPending });
      },
    };
  }

  /** The new snapshot takes the place of its ancestors in the state, because a prune will remove them. */
  #carryRestoresOver(catalogue: Catalogue, past: Past, own: Restore): Promise<void> {
    const ancestors = ancestorsOf(catalogue, this.#call.marks).map(({ id }) => id);
    const judged = new Set(past.restores.map((restore) => JSON.stringify(restore)));
    const unfinished = past.restores.filter(
      (restore) => isUnfinished(restore) && catalogue.records.has(restore.id),
    );
    // The app may have restored a database that it will only use after its next start.
    const others = unfinished.filter(({ id }) => !ancestors.includes(id));
    // It may also go on with the snapshot that it began with.
    if (isUnfinished(own)) others.push(...unfinished.filter(({ id }) => ancestors.includes(id)).slice(-1));
    return this.#setup.activity.update(({ restores = [] }) => {
      const meanwhile = restores.filter((restore) => !judged.has(JSON.stringify(restore)));
      const carried = [own, ...others].some(isUnfinished) ? withRestore(others, own) : [];
      return { restores: meanwhile.reduceRight(withRestore, carried) };
    });
  }
}
