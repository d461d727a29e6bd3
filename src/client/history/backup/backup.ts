/** A backup: packs, then the manifest, then a look at the intents, and then the record (docs/spec/history.md). */
import { fail, type Id, idFromBytes, isBytes } from '#protocol/base';
import { type Catalogue, missingIn, nextSequence, readCurrentCatalogue } from '../catalogue.ts';
import { union } from '../device-state.ts';
import { writeDocument } from '../documents.ts';
import { checkLabels, encodeManifest, type Manifest, withinLimit } from '../format/manifest.ts';
import { ACCEPTED_MAX, encodeRecord } from '../format/record.ts';
import { Inventory } from '../inventory.ts';
import { refuseReplacedKey, requireCurrentKey } from '../key-check.ts';
import type { Session } from '../session.ts';
import type { BackedUp, Item } from '../types.ts';
import { Checkpoints } from './checkpoints.ts';
import { ManifestBuilder } from './manifest-builder.ts';
import { Packer } from './packer.ts';
import { findReusable } from './reuse.ts';

const TRIES = 4;

export async function backUp(
  session: Session,
  given: Iterable<Item> | AsyncIterable<Item>,
): Promise<BackedUp> {
  const keyChecked = await requireCurrentKey(session);
  const items = await collect(given);
  session.advance('total', items.length);
  let manifest: Manifest | undefined;
  for (let tries = 0; tries < TRIES; tries += 1) {
    const catalogue = await readCurrentCatalogue(session);
    const checkpoints = new Checkpoints(session, catalogue);
    manifest = await upload(session, catalogue, items, checkpoints, manifest);
    const id = await publish(session, catalogue, manifest);
    if (id === undefined) continue;
    await requireListed(session, id);
    await checkpoints.discard();
    return { id, keyChecked, missing: missingIn(catalogue), uploadedBytes: session.progress.uploadedBytes };
  }
  return fail(
    'storage-unfaithful',
    `${TRIES} times, the storage did not list or keep the packs of this backup`,
  );
}

/** Checks all items before the first is uploaded. */
async function collect(given: Iterable<Item> | AsyncIterable<Item>): Promise<Item[]> {
  const items = new Map<string, Item>();
  for await (const item of given) {
    const { name, version, data } = item;
    checkLabels(name, version);
    if (items.has(name)) fail('malformed', `two items have the name ${JSON.stringify(name)}`);
    if (typeof data !== 'function' && !isBytes(data))
      fail(
        'malformed',
        `the data of ${JSON.stringify(name)} must be a Uint8Array, or a function that opens a stream`,
      );
    withinLimit('items', items.set(name, item).size);
  }
  for (const name of items.keys())
    for (let end = name.indexOf('/'); end > 0; end = name.indexOf('/', end + 1))
      if (items.has(name.slice(0, end)))
        fail('malformed', `a folder of ${JSON.stringify(name)} has the name of another item`);
  return [...items.values()];
}

async function upload(
  session: Session,
  catalogue: Catalogue,
  items: readonly Item[],
  checkpoints: Checkpoints,
  lastTry: Manifest | undefined,
): Promise<Manifest> {
  const reusable = await findReusable(session, catalogue, lastTry ? [lastTry] : await checkpoints.load());
  const packer = new Packer(session, nextSequence(catalogue));
  const builder = new ManifestBuilder(session, catalogue.keys, reusable, packer);
  try {
    for (const item of items) {
      await builder.add(item);
      await checkpoints.saveIfDue(builder.manifest, builder.rereadBytes);
      if (lastTry === undefined) session.advance('done', 1);
    }
    await packer.flush();
    return builder.manifest;
  } finally {
    await packer.settle();
  }
}

/** @returns the snapshot's id, or undefined if a pack that it needs is gone or may go */
async function publish(
  session: Session,
  atStart: Catalogue,
  manifest: Manifest,
): Promise<string | undefined> {
  const { state, clock } = session.setup;
  // With the number from its start, a slow backup would be the first to be pruned.
  const catalogue = await readCurrentCatalogue(session);
  const id = catalogue.keys.current.newId(nextSequence(catalogue));
  const digest = await writeDocument(session, 'manifests', id, encodeManifest(manifest));

  // A prune whose intent is not in this listing will see the manifest.
  const inventory = await Inventory.read(session);
  if (!manifest.chunks.every((chunk) => inventory.isUsable(chunk))) {
    await session.discard('manifests', id);
    return undefined;
  }
  const acceptedAtStart = new Set(acceptedIn(atStart));
  const record = encodeRecord({
    timeMs: clock(),
    items: manifest.items.size,
    bytes: [...manifest.items.values()].reduce((sum, { bytes }) => sum + bytes, 0),
    manifest: digest,
    earlier: catalogue.keys.epochs.slice(1).map(({ secret }) => idFromBytes(secret.reveal())),
    accepted: acceptedIn(catalogue).filter((one) => acceptedAtStart.has(one)),
  });
  await refuseReplacedKey(session);
  const own = await writeDocument(session, 'snapshots', id, record);
  await state.update(({ seen }) => ({ own, seen: union(seen, [id]) }));
  return id;
}

/** @throws `storage-unfaithful` unless the storage shows the snapshot, or a prune has removed it already */
async function requireListed(session: Session, id: string): Promise<void> {
  const listings = await Promise.all([session.list('snapshots'), session.list('manifests')]);
  if (listings.every((listing) => listing.has(id))) return;
  if ((await readCurrentCatalogue(session)).entries.some((entry) => entry.id === id))
    fail('storage-unfaithful', `the storage does not list the snapshot that it has just accepted: ${id}`);
}

/** The digests of the trusted records under earlier keys. */
const acceptedIn = ({ entries, keys }: Catalogue): Id[] =>
  entries
    .flatMap(({ id, status, record }) =>
      record && status === 'ok' && !keys.isCurrent(id) ? [record.digest] : [],
    )
    .slice(0, ACCEPTED_MAX);
