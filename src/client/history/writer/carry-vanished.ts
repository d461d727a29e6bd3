/** Adds the files that have vanished from the device to a new manifest. lineage/vanished.ts has the rules. */
import { equalBytes } from '#protocol/base';
import type { Keyring } from '../format/epoch.ts';
import { chunksOf, type ItemChunk, isName, type Manifest, type StoredItem } from '../format/manifest.ts';
import {
  chooseVanished,
  type EarlierItem,
  type FoundVanished,
  fileNameOf,
  isVanishedItem,
  shrunkIn,
  type VanishedFile,
  type VanishedSources,
  vanishedItemFor,
} from '../lineage/vanished.ts';
import { free } from '../memory.ts';
import { isContentOf, readChunks } from '../read-chunks.ts';
import type { Session } from '../session.ts';
import type { ManifestBuilder } from './manifest-builder.ts';
import type { BackupPolicy } from './policy.ts';

/** Downloads a chunk, and tells whether it begins with the content of a shorter one. */
async function beginsWith(
  session: Session,
  keys: Keyring,
  long: ItemChunk,
  short: ItemChunk,
): Promise<boolean> {
  const { content } = (await readChunks(session, keys, [long].values()).next()).value;
  const epoch = keys.epochOf(short.pack);
  if (content === undefined || epoch === undefined) return false;
  const isPrefix = await isContentOf(session, epoch, short, content.subarray(0, short.plainBytes));
  free(content);
  return isPrefix;
}

/** Tells whether an item is the beginning of a longer one. */
async function isBeginningOf(
  session: Session,
  keys: Keyring,
  manifest: Manifest,
  short: StoredItem | undefined,
  { base, stored }: EarlierItem,
): Promise<boolean> {
  if (short?.inPlace !== stored.inPlace || short.bytes >= stored.bytes) return false;
  const earlier = chunksOf(base.manifest, stored);
  for (const chunk of chunksOf(manifest, short)) {
    const old: ItemChunk = earlier.next().value;
    if (!equalBytes(old.hash, chunk.hash) && !(await beginsWith(session, keys, old, chunk))) return false;
  }
  return true;
}

/**
 * Leaves out the rest of a file that is carried whole already, as after a second cut.
 * @param chosen with the carried items first
 */
async function withoutRests(
  session: Session,
  keys: Keyring,
  chosen: readonly EarlierItem[],
): Promise<EarlierItem[]> {
  const carried = new Map<string, EarlierItem>();
  const kept: EarlierItem[] = [];
  for (const earlier of chosen) {
    const { base, stored } = earlier;
    const whole = carried.get(stored.name);
    if (isVanishedItem(stored.name)) carried.set(fileNameOf(stored.name), earlier);
    if (!whole || !(await isBeginningOf(session, keys, base.manifest, stored, whole))) kept.push(earlier);
  }
  return kept;
}

const describe = ({ base, stored }: EarlierItem): VanishedFile => ({
  name: fileNameOf(stored.name),
  bytes: stored.bytes,
  snapshot: base.id,
  item: stored.name,
});

/** Call it once the builder has all of the device's files. */
export async function carryVanished(
  session: Session,
  keys: Keyring,
  builder: ManifestBuilder,
  sources: VanishedSources,
  policy: BackupPolicy,
): Promise<FoundVanished> {
  const next = await builder.manifest();
  const truncated: EarlierItem[] = [];
  for (const shrunk of shrunkIn(next, sources)) {
    const { name } = shrunk.stored;
    if (policy.isRewritten(name) || policy.isDeleted(name)) continue;
    // A shorter file with another beginning was written anew by the app.
    if (await isBeginningOf(session, keys, next, next.items.get(name), shrunk)) truncated.push(shrunk);
  }
  const chosen = chooseVanished(next, sources, truncated, (name) => policy.isDeleted(name));

  const carried: VanishedFile[] = [];
  const uncarried = sources.unreadable.filter(({ name, bytes }) => next.items.get(name)?.bytes !== bytes);
  for (const earlier of await withoutRests(session, keys, chosen)) {
    await policy.yieldToEventLoop();
    const { base, stored } = earlier;
    let name = vanishedItemFor(stored.name, sources.batch);
    // One backup can find two contents of one name.
    for (let count = 2; next.items.has(name); count += 1)
      name = vanishedItemFor(fileNameOf(name), `${sources.batch}-${count}`);
    const isCarried = isName(name) && (await builder.addCopy(name, base.manifest, stored));
    (isCarried ? carried : uncarried).push(describe(earlier));
  }
  return { carried, uncarried, names: chosen.map(({ stored }) => stored.name) };
}
