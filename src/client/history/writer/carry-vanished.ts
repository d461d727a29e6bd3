/** Adds the files that have vanished from the device to a new manifest. lineage/vanished.ts has the rules. */
import { equalBytes } from '#protocol/base';
import type { Keyring } from '../format/epoch.ts';
import { chunksOf, type ItemChunk, isName, type Manifest } from '../format/manifest.ts';
import {
  chooseVanished,
  type EarlierItem,
  type FoundVanished,
  fileNameOf,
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

/** Tells whether a file that has shrunk is the beginning of what it was. Otherwise the app has written it anew. */
async function hasLostItsEnd(
  session: Session,
  keys: Keyring,
  next: Manifest,
  { base, stored }: EarlierItem,
): Promise<boolean> {
  const live = next.items.get(stored.name);
  if (live?.inPlace !== stored.inPlace) return false;
  const earlier = chunksOf(base.manifest, stored);
  for (const chunk of chunksOf(next, live)) {
    const old: ItemChunk = earlier.next().value;
    if (!equalBytes(old.hash, chunk.hash) && !(await beginsWith(session, keys, old, chunk))) return false;
  }
  return true;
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
    if (await hasLostItsEnd(session, keys, next, shrunk)) truncated.push(shrunk);
  }
  const chosen = chooseVanished(next, sources, truncated, (name) => policy.isDeleted(name));

  const carried: VanishedFile[] = [];
  const uncarried = sources.unreadable.filter(({ name, bytes }) => next.items.get(name)?.bytes !== bytes);
  for (const earlier of chosen) {
    await policy.yieldToEventLoop();
    const { base, stored } = earlier;
    let name = vanishedItemFor(stored.name, sources.batch);
    // One backup can find two contents of one name.
    for (let count = 2; next.items.has(name); count += 1)
      name = vanishedItemFor(fileNameOf(name), `${sources.batch}-${count}`);
    const isCarried = isName(name) && (await builder.addCopy(name, base.manifest, stored));
    (isCarried ? carried : uncarried).push(describe(earlier));
  }
  return { carried, uncarried };
}
