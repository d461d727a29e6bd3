/**
 * Runs a backup: uploads the chunks and publishes the snapshot. It starts again if a prune removed something
 * in between (docs/spec/history.md).
 */
import { fail, systemRandom, toHex } from '#protocol/base';
import { inTurn } from '../../vault/call-queue.ts';
import { abortable } from '../../vault/transport/abort.ts';
import { type Catalogue, missingIn, readCurrentCatalogue, rivalsIn, sweepCache } from '../catalogue.ts';
import { isCheckDue } from '../check-progress.ts';
import { isObjectId } from '../format/epoch.ts';
import type { Manifest } from '../format/manifest.ts';
import { checkKeyForBackup, checkKeyIfTurnedOff } from '../key-check.ts';
import type { Published } from '../lineage/descent.ts';
import { parseMarks } from '../lineage/marks.ts';
import { LineageRules } from '../lineage/rules.ts';
import { fileNameOf } from '../lineage/vanished.ts';
import { checkPrimitives } from '../primitives.ts';
import type { Session, Setup } from '../session.ts';
import type { BackedUp, BackupOptions, Item } from '../types.ts';
import { Checkpoints } from './checkpoints.ts';
import { collect, withFilesOfFolders, withPending } from './items.ts';
import type { BackupPolicy } from './policy.ts';
import { publish } from './publish.ts';
import { findReusable, type Reusable, withoutPacks } from './reuse.ts';
import { Upload, type Uploaded } from './upload.ts';

const TRIES = 4;

/** `policy` carries the extra information that `Backups` has about the data. */
type Options = Partial<BackupOptions> & { readonly policy?: BackupPolicy };
type Items = Iterable<Item> | AsyncIterable<Item>;

/**
 * Runs a backup after the earlier backups of this process. If an earlier one finished later, its older data
 * would replace this one's.
 */
export async function backUp(session: Session, given: Items, options: Options = {}): Promise<BackedUp> {
  const { setup, signal } = session;
  const { replaces = [], restoring = false, policy } = options;
  if (!Array.isArray(replaces) || !replaces.every(isObjectId))
    fail('malformed', '"replaces" must be a list of ids of snapshots');
  const marks = parseMarks(options.marks);
  if (typeof restoring !== 'boolean') fail('malformed', '"restoring" must be true or false');
  const { keyId } = setup.keys.current;
  // Queue this read too, so that a slow device state cannot change the order of the calls.
  const device = await inTurn(`start of a backup ${keyId}`, () => readDeviceName(setup), signal);
  const rules = new LineageRules(setup, {
    marks,
    replaces,
    restoring,
    policy,
    device: setup.device ?? device,
    installation: device,
  });
  // Name the queue after the device name in the saved state, if there is one. An app may open a new `History` for
  // each call, and nothing else shows that two of those objects are the same history.
  return inTurn(
    `backup ${setup.hasState ? device : keyId}`,
    () => run(session, given, rules, options),
    signal,
  );
}

/** Reads the device's random name, and first makes one if it has none. */
async function readDeviceName({ activity }: Setup): Promise<string> {
  await activity.update(({ device }) => ({ device: device || toHex(systemRandom(8)) }));
  return (await activity.read()).device;
}

async function run(
  session: Session,
  given: Items,
  rules: LineageRules,
  { skipUnreadable = false, repack = false, policy }: Options,
): Promise<BackedUp> {
  await checkPrimitives(session.setup.primitives);
  const { keyChecked, lockedOut } = await checkKeyForBackup(session);
  let items = await abortable(() => collect(given, !policy), session.signal);
  session.advance('total', items.size);
  await session.setup.activity.update(() => ({ abandoned: [] }));

  let lastTry: Manifest | undefined;
  for (let tries = 0; tries < TRIES; tries += 1) {
    const atStart = await readCurrentCatalogue(session);
    await checkKeyIfTurnedOff(session, atStart);
    const checkpoints = new Checkpoints(session, atStart);
    const found = await findReusable(session, atStart, lastTry ?? (await checkpoints.load()), rules, policy);
    const reusable = repack ? withoutPacks(found) : found;
    const { descent, usesBlockFormat, sweep } = reusable;
    if (policy && reusable.base && lacksPacks(atStart, reusable.base)) policy.onMissingPacks();
    const { size } = items;
    if ([...items.values()].some(({ mayBeFolder }) => mayBeFolder))
      items = await collect(withFilesOfFolders(items, descent.lastCopies), !policy);
    items = withPending(items, descent.pending);
    session.advance('total', items.size - size);
    session.droppedBytes = droppedBytes(atStart, reusable, items, policy);
    const upload = new Upload(session, atStart, reusable);
    try {
      const uploaded = await upload.run(items, checkpoints, skipUnreadable, policy);
      lastTry = uploaded.manifest;
      const checkDue = await isCheckDue(session, atStart, uploaded.manifest);
      const draft = { ...uploaded, atStart, descent, usesBlockFormat, repack, sweptDays: sweep?.nextDay };
      const published = await session.withRetries(() => publish(session, draft));
      if (published === undefined) continue;
      await checkpoints.discard();
      await sweepCache(
        session,
        published.catalogue,
        (id) => id === published.id || published.catalogue.manifests.has(id),
      );
      // Clear the unreported losses last: if an earlier step throws, the app never sees this result.
      await session.setup.activity.update(() => ({ unreported: [] }));
      policy?.onPublished(published, uploaded);
      const { uploadedBytes } = session.progress;
      return {
        ...describe(published, uploaded),
        keyChecked,
        lockedOut,
        checkDue,
        missing: missingIn(atStart),
        uploadedBytes,
      };
    } catch (error) {
      if (!session.signal?.aborted)
        await session.setup.activity.update(() => ({ abandoned: upload.unneeded }));
      throw error;
    }
  }
  return fail(
    'storage-unfaithful',
    `${TRIES} times, the storage did not list or keep the packs of this backup`,
  );
}

/**
 * Tells whether the storage's listing lacks data of this manifest, in a pack that no check has marked as
 * damaged yet.
 */
const lacksPacks = ({ inventory }: Catalogue, { chunks }: Manifest): boolean =>
  !chunks.every((chunk) => inventory.holds(chunk) || inventory.damaged.has(chunk.pack));

function describe({ id, lineage, gone, catalogue }: Published, { skipped }: Uploaded) {
  const continued = catalogue.ancestry.withAncestors(lineage.continues);
  const rivals = rivalsIn(catalogue, (other) => !continued.has(other));
  const held = (lineage.held ?? []).filter((heldId) => catalogue.records.has(heldId));
  return { id, isDefault: rivals.length === 0, skipped, gone, held, rivals };
}

/** Returns the size of the items that the person has deleted, plus the packs that are being compacted. */
function droppedBytes(
  { inventory }: Catalogue,
  { base, sparse }: Reusable,
  items: ReadonlyMap<string, Item>,
  policy: BackupPolicy | undefined,
): number {
  // With a policy, any other absent item is carried as vanished.
  const isDropped = (name: string): boolean =>
    policy === undefined || policy.isDeleted(name) || policy.isDeleted(fileNameOf(name));
  let total = 0;
  for (const { name, bytes } of base?.items.values() ?? [])
    if (!items.has(name) && isDropped(name)) total += bytes;
  for (const pack of sparse) total += inventory.packs.get(pack) ?? 0;
  return total;
}
