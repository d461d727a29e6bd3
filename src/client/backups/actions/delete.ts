/** Deletes one device's backup, or turns backups off and deletes everything. */
import { fail, systemRandom, toHex } from '#protocol/base';
import { turnOff } from '../../account/actions/by-source.ts';
import { describeStop } from '../../account/actions/turn-off.ts';
import { BackupAccount } from '../../account/backup-account.ts';
import { type ActionResult, EarlyResult, STATE_CHANGED } from '../../account/results.ts';
import { betweenReadings } from '../../account/runner.ts';
import { type Catalogue, describeEntry } from '../../history/catalogue.ts';
import { heldBy, lineageOf } from '../../history/entry.ts';
import { keyIdOf } from '../../history/format/epoch.ts';
import { deleteAll } from '../../history/prune/collector.ts';
import { listAll } from '../../history/prune/prune.ts';
import type { BackupsContext } from '../context.ts';
import { knownBackupOf, lastBackupsIn, snapshotsOnlyIn } from '../remote/devices.ts';
import { findSource, listBackups } from '../remote/sources.ts';
import { describeBackup, describeBackups } from '../state/messages.ts';
import { ask, type Permission, refuse, refuseIfRestoring } from '../state/problems.ts';
import { clearedFor, identityOf, isForeign, type KnownBackup, withOwnMarked } from '../state/record.ts';
import { requireOtherKeysGivenUp } from './erase.ts';
import { markTurnedOff, noteRemoved } from './maintenance.ts';

/** How often the storage is emptied before the call gives up. Another device may just be finishing an upload. */
const ROUNDS_MAX = 3;

type BackupToDelete = Pick<KnownBackup, 'id' | 'changeMark' | 'device'>;

/** Finds a backup, or a later backup of the same data by the same device. */
function findBackup(catalogue: Catalogue, target: BackupToDelete, ownId: string | undefined) {
  const [same, ...more] = lastBackupsIn(catalogue).filter(
    (entry) => entry.id !== ownId && identityOf(knownBackupOf(catalogue, entry)) === identityOf(target),
  );
  return catalogue.backups.find((entry) => entry.id === target.id) ?? (more.length === 0 ? same : undefined);
}

/** Lists the snapshots that are deleted together with a backup, and builds the confirmation question. */
function planDeletion(context: BackupsContext, catalogue: Catalogue, target: BackupToDelete) {
  const entry = findBackup(catalogue, target, context.record.last?.id);
  if (entry === undefined) throw new EarlyResult(STATE_CHANGED);
  const ids = snapshotsOnlyIn(catalogue, entry.id, context.record);
  refuseIfRestoring(context.record, (id) => ids.includes(id));
  const name = describeBackup(describeEntry(catalogue, entry));
  const hasVanished =
    lineageOf(entry)?.vanishedFiles || heldBy(catalogue, [entry.id]).some((id) => ids.includes(id));
  const vanished = hasVanished ? ', and with what had vanished from that device' : '';
  const listed = catalogue.backups
    .filter(({ id }) => ids.includes(id))
    .map((other) => withOwnMarked(context.record, describeEntry(catalogue, other)));
  const question = `Delete ${name} for good, with its earlier days${vanished}? All that no other device has is lost. If that device is still on, it will back up again.${describeBackups(listed)}`;
  return { ids, name, question };
}

export async function deleteBackup(
  context: BackupsContext,
  target: BackupToDelete,
  { accept, requirePerson }: Permission,
  isFromAlert = false,
): Promise<ActionResult> {
  const remote = await context.remoteForBackup();
  const catalogue = await remote.catalogue();
  if (!catalogue.keys.epochOf(target.id) && (await findSource(context, target.id))) {
    // A history from before a reset can only be deleted as a whole.
    const keyId = await requireOtherKeysGivenUp(context, remote, accept);
    requirePerson();
    await remote.history.deleteHistory({ keyId, ...context.control });
    await context.removeKeyObjects(keyId);
    return { kind: 'done', message: 'The backups of your old key are deleted.' };
  }
  const { name, question, ids } = planDeletion(context, catalogue, target);
  // An alert may name another backup by the time it is answered, so record which backup the confirmation is for.
  const subject = `delete ${identityOf(target)}`;
  if (!accept?.includes('backed-up-data') || (isFromAlert && context.record.proposed !== subject)) {
    await context.update(() => ({ proposed: subject }), true);
    ask('backed-up-data', question, accept);
  }
  requirePerson();
  const pruned = await remote.delete(async (_, latest) =>
    planDeletion(context, latest, target).ids.filter((id) => ids.includes(id)),
  );
  await noteRemoved(context, pruned);
  await context.update(({ last, losses, vanished, otherBackup }) => ({
    vanished: vanished.filter(({ snapshot }) => !ids.includes(snapshot)),
    last: last && !ids.includes(last.id) ? last : undefined,
    losses: losses.filter(({ snapshot }) => !ids.includes(snapshot)),
    otherBackup: otherBackup && !ids.includes(otherBackup.backup.id) ? otherBackup : undefined,
  }));
  return { kind: 'done', message: `Deleted ${name}.` };
}

/** Refreshes the account from the fleet. @returns the account's screen */
async function screenNow({ account, control }: BackupsContext): Promise<string> {
  const { screen, problem } = await account.refresh(control);
  return problem ? fail('unreachable', problem.detail) : screen;
}

/** Deletes every object in the storage, whichever key it was made with. */
async function emptyStorage(context: BackupsContext): Promise<void> {
  // Listing and deleting need no key, and the device may have none.
  const session = await (await context.remoteOf(toHex(systemRandom(32)), false)).session();
  for (let rounds = 0; ; rounds += 1) {
    const listings = await listAll(session);
    if ([...listings.values()].every(({ size }) => size === 0)) return;
    if (rounds === ROUNDS_MAX)
      refuse('other-device', 'Backups are off, but another device is still uploading. Try again.');
    // Check that backups are still off after the listing. Only then are the listed objects certain not to belong to
    // a new key.
    if ((await screenNow(context)) !== 'off') throw new EarlyResult(STATE_CHANGED);
    for (const [folder, listing] of listings) await deleteAll(session, folder, [...listing.keys()]);
  }
}

/**
 * Deletes what a backup has uploaded after another device had emptied the storage. Call it while backups are off. No
 * restore can use objects without any snapshot.
 */
export async function dropUnfinishedUploads(context: BackupsContext): Promise<void> {
  const [key] = await context.account.keysForRestore();
  if (key === undefined) return;
  const remote = await context.remoteOf(key, false);
  const session = await remote.session();
  const [records, manifests] = [await session.list('snapshots'), await session.list('manifests')];
  if ([...records.keys()].some((id) => manifests.has(id))) return;
  const uploads = [...(await listAll(session))]
    .filter(([folder]) => folder !== 'floors')
    .map(([folder, listing]) => ({
      folder,
      names: [...listing.keys()].filter((name) => keyIdOf(name) === remote.keyId),
    }));
  // As in `emptyStorage`, the check must come after the listing.
  if (uploads.every(({ names }) => names.length === 0) || (await screenNow(context)) !== 'off') return;
  for (const { folder, names } of uploads) await deleteAll(session, folder, names);
}

/** Turns backups off first, so that no device uploads anything again, and then empties the storage. */
export async function deleteEverything(
  context: BackupsContext,
  { accept, requirePerson }: Permission,
): Promise<ActionResult> {
  const screen = await screenNow(context);
  if (screen !== 'on' && screen !== 'off') refuse('no-key', 'Unlock your backups first.');
  if (!accept?.includes('backups') || !accept.includes('backed-up-data')) {
    const listed = describeBackups((await listBackups(context)).map(({ info }) => info));
    const stop = describeStop(await context.account.lastReading());
    const question = `${stop} All backups will be deleted for good, also those of earlier keys.${listed}`;
    ask('backed-up-data', question, [...(accept ?? []), 'backups']);
  }
  requirePerson();
  const { signal } = context.control;
  const result = await BackupAccount.runnerOf(context.account).run(['delete all backups'], signal, (device) =>
    betweenReadings(device, signal, (account) => turnOff(account, { accept }, requirePerson, true)),
  );
  if (result.kind !== 'done') return result;
  await emptyStorage(context);
  await context.removeKeyObjects();
  if (!isForeign(context.record, context.owner))
    await context.update((record) => clearedFor(record, context.owner));
  await markTurnedOff(context);
  return { kind: 'done', message: 'Backups are off, and all backups are deleted.' };
}
