/** Reads snapshots as a restore would, and notes damaged packs, so that the next backup replaces them. */

import { fail } from '#protocol/base';
import { type Catalogue, chooseEntry, isRecent, readCatalogue, readCurrentCatalogue } from './catalogue.ts';
import { openCheckProgress } from './check-progress.ts';
import { mapConcurrently } from './concurrency.ts';
import type { Entry } from './entry.ts';
import { chunksOf, type ItemChunk, type Manifest } from './format/manifest.ts';
import { loosePacks, offersDamage } from './loose-packs.ts';
import { ManifestReader } from './manifest-reader.ts';
import { free } from './memory.ts';
import { readChunks } from './read-chunks.ts';
import { isDamage, type Session, unlessDamaged, unlessFailed } from './session.ts';
import type { Checked, CheckOptions, Damage, FailedItem } from './types.ts';
import { placeOf, VerifiedChunks } from './verified-chunks.ts';

const claimOf = (chunk: ItemChunk): string => `${placeOf(chunk)} ${chunk.plainBytes} ${chunk.hash}`;

/** Verifies snapshots. It downloads each block about once, however many snapshots share it. */
class Verifier {
  readonly #session: Session;
  readonly #catalogue: Catalogue;
  readonly #intact: VerifiedChunks;
  readonly #faults = new Map<string, string>();
  readonly #noted: Set<string>;
  readonly #isChosen: (id: string) => boolean;
  readonly #reader: ManifestReader;

  /** @param isChosen selects the packs and manifests to verify */
  constructor(session: Session, catalogue: Catalogue, isChosen: (id: string) => boolean) {
    this.#isChosen = isChosen;
    this.#reader = new ManifestReader(session, catalogue, (id) => !isChosen(id));
    this.#session = session;
    this.#catalogue = catalogue;
    this.#intact = new VerifiedChunks(session, catalogue.keys);
    this.#noted = new Set(catalogue.inventory.damaged.keys());
  }

  async damageOf(entry: Entry): Promise<Damage[]> {
    const isTrusted = entry.status === 'ok';
    const damage: Damage[] = [];
    this.#reader.damagedPacks.clear();
    const manifest = await this.#reader.read(entry).catch((error) => {
      if (!isDamage(error)) throw error;
      damage.push({ snapshot: entry.id, why: error.message });
      return error.evidence['partial'] ? this.#reader.read(entry, true).catch(unlessDamaged) : undefined;
    });
    if (isTrusted) for (const pack of this.#reader.damagedPacks) await this.#note(pack);
    for (const { name, why } of manifest ? await this.#failedItems(manifest, isTrusted) : [])
      damage.push({ snapshot: entry.id, item: name, why });
    return damage;
  }

  /**
   * Verifies a manifest's chunks, and returns the items that cannot be restored.
   * @param isTrusted if false, no pack is marked as damaged: a thief's manifest could blame intact ones
   */
  async #failedItems(manifest: Manifest, isTrusted: boolean): Promise<FailedItem[]> {
    const faults = this.#faults;
    const chunks = this.#unverified(manifest);
    for await (const read of readChunks(this.#session, this.#catalogue.keys, chunks, { hashesAll: true })) {
      if (read.content === undefined) {
        faults.set(claimOf(read.chunk), read.why);
        if (isTrusted) await this.#note(read.chunk.pack);
      } else {
        await this.#intact.add(read);
        free(read.content);
      }
      this.#session.advance('bytes', read.chunk.plainBytes);
    }
    await this.#intact.finishBlocks();
    if (faults.size === 0) return [];
    return [...manifest.items.values()].flatMap((item) => {
      const why = Array.from(chunksOf(manifest, item), (chunk) => faults.get(claimOf(chunk))).find(Boolean);
      return why === undefined ? [] : [{ name: item.name, why }];
    });
  }

  /**
   * Verifies the packs that no snapshot names, such as those of an interrupted backup. The next backup may
   * reuse their chunks.
   * @param hasBase whether that backup will find a manifest to build on. It then looks only into recent
   *   packs.
   */
  async checkLoosePacks(hasBase: boolean): Promise<void> {
    const catalogue = this.#catalogue;
    const packs = loosePacks(catalogue, this.#noted).filter((pack) => !hasBase || isRecent(catalogue, pack));
    await mapConcurrently(packs.filter(this.#isChosen), async (pack) => {
      if (await offersDamage(this.#session, catalogue, pack, (chunk) => this.#intact.has(chunk)))
        await this.#note(pack);
    });
  }

  *#unverified(manifest: Manifest): Generator<ItemChunk> {
    for (const item of manifest.items.values())
      for (const chunk of chunksOf(manifest, item)) {
        if (!this.#isChosen(chunk.pack) || (this.#faults.size > 0 && this.#faults.has(claimOf(chunk))))
          continue;
        if (!this.#intact.hasWithSize(chunk)) yield chunk;
      }
  }

  async #note(pack: string): Promise<void> {
    if (this.#noted.has(pack) || !this.#catalogue.inventory.packs.has(pack)) return;
    this.#noted.add(pack);
    await this.#session.mark('damaged', pack);
  }
}

/**
 * Chooses the next objects to verify within this call's byte budget. A round of checks goes from the newest
 * object to the oldest, so that new objects cannot keep it from ending.
 */
function nextInRound({ keys, inventory, manifests }: Catalogue, last: string, budgetBytes: number) {
  const sizes = new Map([...inventory.packs, ...manifests].filter(([id]) => keys.epochOf(id)));
  const left = keys.newestFirst(sizes.keys()).filter((id) => last === '' || keys.isBefore(id, last));
  let bytes = 0;
  const end = left.findIndex((id, at) => {
    bytes += sizes.get(id) ?? 0;
    return at > 0 && bytes > budgetBytes;
  });
  const chosen = new Set(end < 0 ? left : left.slice(0, end));
  // Always include objects that are not listed: finding that a pack is missing costs nothing.
  return {
    isChosen: (id: string) => chosen.has(id) || !sizes.has(id),
    isAll: chosen.size === sizes.size,
    last: left[end - 1] ?? '',
  };
}

export async function check(session: Session, options: CheckOptions = {}): Promise<Checked> {
  const { id, budgetBytes, objects } = options;
  if (budgetBytes !== undefined && !(typeof budgetBytes === 'number' && budgetBytes > 0 && id === undefined))
    fail('malformed', '"budgetBytes" must be a positive number, and cannot be combined with "id"');
  const catalogue = await (id === undefined ? readCurrentCatalogue : readCatalogue)(session);
  if (objects !== undefined) {
    const { damage } = await verify(session, catalogue, undefined, (object) => objects.has(object));
    return { intact: [], damage };
  }
  if (budgetBytes === undefined) {
    const checked = await verify(session, catalogue, id, () => true);
    // Ignore a failure to save the progress, so that a device with read-only access can still check.
    if (id === undefined && catalogue.keys.epochs.length > 1)
      await openCheckProgress(session, catalogue)
        .then(({ save }) => save({ last: '', hasCoveredAll: true }))
        .catch(unlessFailed);
    return checked;
  }
  const progress = await openCheckProgress(session, catalogue);
  const { isChosen, isAll, last } = nextInRound(catalogue, progress.last, budgetBytes);
  const { intact, damage } = await verify(session, catalogue, undefined, isChosen);
  // Ignore a failure to save the progress: a full quota must not hide what was found.
  await progress.save({ last, hasCoveredAll: progress.hasCoveredAll || last === '' }).catch(unlessFailed);
  return { intact: isAll ? intact : [], damage, roundEnded: last === '' };
}

/**
 * Verifies one snapshot, or all of them.
 * @param id by default all snapshots but the untrusted ones
 */
async function verify(
  session: Session,
  catalogue: Catalogue,
  id: string | undefined,
  isChosen: (id: string) => boolean,
): Promise<Checked> {
  const entries =
    id === undefined
      ? catalogue.entries.filter(({ status }) => status !== 'untrusted')
      : [chooseEntry(catalogue, id)];
  const verifier = new Verifier(session, catalogue, isChosen);
  const intact: string[] = [];
  const damage: Damage[] = [];
  session.advance('total', entries.length);
  for (const entry of entries) {
    const found = await verifier.damageOf(entry);
    for (const fault of found) damage.push(fault);
    if (found.length === 0) intact.push(entry.id);
    session.advance('done', 1);
  }
  const allOpen = damage.every(({ item }) => item !== undefined);
  if (id === undefined || !allOpen) await verifier.checkLoosePacks(allOpen);
  if (damage.length === 0) return { intact, damage };
  // Drop the findings about snapshots that another device has pruned meanwhile: they are not damaged.
  const remaining = new Set((await readCatalogue(session)).entries.map((entry) => entry.id));
  return { intact, damage: damage.filter(({ snapshot }) => remaining.has(snapshot)) };
}
