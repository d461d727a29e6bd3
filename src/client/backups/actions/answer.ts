/** Carries out the person's answer to an alert about their data. */
import { type ActionResult, STATE_CHANGED } from '../../account/results.ts';
import { formatDay } from '../../account/state/messages.ts';
import { union } from '../../history/device-state.ts';
import type { BackupsContext } from '../context.ts';
import { removeAside } from '../local/aside.ts';
import { claimData } from '../local/owner.ts';
import { removePartialFiles } from '../local/settle.ts';
import { findSource } from '../remote/sources.ts';
import { StorageSpace } from '../remote/space.ts';
import { describeBackupAt, describeFiles } from '../state/messages.ts';
import { type Permission, requireConsent } from '../state/problems.ts';
import {
  type AwaitedFile,
  type BackupRecord,
  clearedFor,
  isForeign,
  type RecordChange,
  withDeleted,
  withoutLoss,
} from '../state/record.ts';
import type { AnswerId, DataAlert } from '../state/types.ts';
import { backUp } from './back-up.ts';
import { deleteBackup } from './delete.ts';
import { requireOtherKeysGivenUp } from './erase.ts';
import { noteRemoved, snapshotsIn } from './maintenance.ts';
import { earlierSnapshots } from './quota.ts';
import { beginRestore, cancelRestore, finishRestore, replaceBlockingFiles } from './restore.ts';
import { awaitVanishedFiles } from './restore-vanished.ts';

type AnswerHandler = (
  context: BackupsContext,
  alert: DataAlert,
  permission: Permission,
) => Promise<ActionResult>;

/** How many dismissed ids are remembered: far more than the snapshots that are kept. */
const DISMISSED_MAX = 256;

const DONE: ActionResult = { kind: 'done', message: 'Done.' };

async function backUpNow(context: BackupsContext): Promise<ActionResult> {
  const { kind, message, problem } = await backUp(context);
  return problem && kind !== 'done' && kind !== 'partial'
    ? { kind: 'unavailable', ...problem }
    : { kind: 'done', message };
}

/** Forgets when the quota last refused an upload, so that the next backup tries all files. */
const withQuotaUnknown = ({ full }: BackupRecord): RecordChange => ({
  full: full && { ...full, refusedAtMs: 0 },
});

const retry: AnswerHandler = async (context, alert) => {
  if (alert.kind !== 'unrestored-files') {
    await context.update(withQuotaUnknown);
    return backUpNow(context);
  }
  await context.update(({ awaited }) => ({
    awaited: awaited.map((group) => ({ ...group, hasEnded: false })),
  }));
  return finishRestore(context);
};

const dismiss: AnswerHandler = async (context, alert) => {
  if (alert.kind === 'other-backup') {
    await context.update(() => ({ otherBackup: undefined }));
    return DONE;
  }
  const ids = alert.kind === 'damaged-backups' ? alert.snapshotIds : [alert.id];
  await context.update(({ dismissed }) => ({ dismissed: union(dismissed, ids).slice(-DISMISSED_MAX) }));
  return DONE;
};

const verify: AnswerHandler = async (context) => {
  const remote = await context.remoteForBackup();
  context.progress.expect('check', await remote.usedBytes());
  const damaged = snapshotsIn((await remote.history.check(context.during('check'))).damage);
  context.progress.finish('check');
  await context.update(() => ({ damaged, isCheckDue: false }));
  return damaged.length > 0 ? backUpNow(context) : { kind: 'done', message: 'All your backups are intact.' };
};

/** Finds the snapshot from before a corruption. Without a known one, this device's last serves if it is intact. */
async function snapshotBeforeCorruption(
  context: BackupsContext,
  knownId: string | undefined,
): Promise<string | undefined> {
  const source = await findSource(context, knownId ?? context.record.last?.id ?? '');
  return source?.info.isCorrupt && !knownId ? undefined : source?.entry.id;
}

async function beginRestoreFor(
  context: BackupsContext,
  alert: DataAlert,
  permission: Permission,
): Promise<void> {
  switch (alert.kind) {
    case 'vanished-files':
      return awaitVanishedFiles(context, alert.names, permission);
    case 'unrestored-files': {
      // Only a whole restore can replace a database.
      const isDatabase = ({ name }: AwaitedFile): boolean => context.layout.isDatabase(name);
      const id = context.record.awaited.find(({ files }) => files.some(isDatabase))?.snapshot;
      return id
        ? beginRestore(context, { ...permission, id })
        : replaceBlockingFiles(context, permission.accept);
    }
    case 'vanished-data':
      return beginRestore(context, { ...permission, id: alert.snapshotId });
    case 'corrupt-database': {
      const id = await snapshotBeforeCorruption(context, alert.snapshotId);
      return beginRestore(context, { ...permission, id, wantsIntact: true });
    }
    default:
      return beginRestore(context, { ...permission, wantsOther: alert.kind === 'other-backup' });
  }
}

const restore: AnswerHandler = async (context, alert, permission) => {
  await beginRestoreFor(context, alert, permission);
  const result = await finishRestore(context);
  // Back up at once, so that a new device gets the restored data, and the alerts are up to date.
  await backUp(context);
  return result;
};

/** Returns the items in which the snapshots carry the vanished files of these names. */
function itemsOfVanished({ vanished }: BackupRecord, names: readonly string[]): string[] {
  const named = new Set(names);
  return vanished.filter(({ name }) => named.has(name)).map(({ item }) => item);
}

/**
 * Plans the answer `give-up` for an alert.
 * @returns the question for the person, and the change to the record
 */
function planGiveUp(alert: DataAlert): readonly [string, (record: BackupRecord) => RecordChange] | undefined {
  switch (alert.kind) {
    case 'vanished-files':
    case 'unrestored-files': {
      const awaited = alert.kind === 'unrestored-files' ? alert.names : [];
      return [
        `${describeFiles(alert.names)} will leave your backups for good.`,
        (record) => withDeleted(record, [...awaited, ...itemsOfVanished(record, alert.names)]),
      ];
    }
    case 'vanished-data':
      return [
        `What has vanished since ${describeBackupAt(alert.timeMs)} will leave your backups for good.`,
        (record) => withoutLoss(record, alert.snapshotId),
      ];
    case 'corrupt-database':
      return [
        `What was damaged or lost after ${describeBackupAt(alert.timeMs)} will leave your backups for good.`,
        (record) => ({
          ...withoutLoss(record, alert.snapshotId),
          dismissed: [...record.dismissed, `${alert.kind} since ${record.corruptSince}`],
        }),
      ];
    default:
      return undefined;
  }
}

const giveUpReplaced: AnswerHandler = async (context, alert, { accept, requirePerson }) => {
  const aside = context.record.aside.find(({ id }) => alert.id === `${alert.kind} ${id}`);
  if (aside === undefined) return STATE_CHANGED;
  const message = `The data that a restore replaced on ${formatDay(aside.timeMs)} is in no backup, and will be lost for good.`;
  requireConsent('unsaved-data', message, accept);
  requirePerson();
  await removeAside(context, aside.id);
  return DONE;
};

const giveUp: AnswerHandler = async (context, alert, permission) => {
  if (alert.kind === 'replaced-data') return giveUpReplaced(context, alert, permission);
  const { accept, requirePerson } = permission;
  const plan = planGiveUp(alert);
  if (plan === undefined) return STATE_CHANGED;
  const [message, change] = plan;
  requireConsent('backed-up-data', message, accept);
  requirePerson();
  await (await context.remoteForBackup()).confirmKey();
  await context.update(change);
  removePartialFiles(context);
  // Back up, because only a snapshot tells other devices of the decision. If this backup fails, the next one
  // does it.
  await backUp(context);
  return DONE;
};

const deleteBackups: AnswerHandler = async (context, alert, permission) => {
  const { earlier, holders = [] } = context.record.full ?? {};
  const { withPinned = false } = earlier ?? {};
  const devices = new Set(holders.filter(({ kind }) => kind === 'device').map(({ label }) => label));
  const pinned = withPinned
    ? ' They include what a restore has replaced or brought in the last 30 days.'
    : '';
  const message = `The earlier backups of all your devices (${[...devices].join(', ')}) will be deleted for good, so you cannot go back to an earlier day.${pinned} Each device’s last backup stays.`;
  requireConsent('backed-up-data', message, permission.accept);
  permission.requirePerson();
  const remote = await context.remoteForBackup();
  const pruned = await remote.delete((session, catalogue) =>
    earlierSnapshots(context, new StorageSpace(session, catalogue), withPinned),
  );
  await noteRemoved(context, pruned);
  return retry(context, alert, permission);
};

const deleteOtherKeyBackups: AnswerHandler = async (context, alert, permission) => {
  const remote = await context.remoteForBackup();
  const keyIds = await requireOtherKeysGivenUp(context, remote, permission.accept);
  permission.requirePerson();
  if (keyIds.length > 0) await remote.history.deleteHistory({ keyId: keyIds, ...context.control });
  await context.removeKeyObjects(keyIds);
  return retry(context, alert, permission);
};

const deleteDeviceBackup: AnswerHandler = async (context, alert, permission) => {
  const { idle, full } = context.record;
  const backup =
    alert.kind === 'idle-backup' ? idle.find(({ id }) => id === alert.snapshotId) : full?.largest;
  if (backup === undefined) return STATE_CHANGED;
  const result = await deleteBackup(context, backup, permission, true);
  // If that device is still on, it backs the same data up again. That must not bring the alert back.
  await (alert.kind === 'idle-backup' ? dismiss : retry)(context, alert, permission);
  return result;
};

const adopt: AnswerHandler = async (context, _, { accept }) => {
  const message =
    'The data on this device will become part of this account’s backups. Continue only if it is your own.';
  requireConsent('other-account-data', message, accept);
  await context.update((record) =>
    isForeign(record, context.owner) ? clearedFor(record, context.owner) : {},
  );
  await claimData(context, true);
  await backUp(context);
  return DONE;
};

export const DELETING_ANSWERS: readonly AnswerId[] = [
  'give-up',
  'delete-backups',
  'delete-other-key-backups',
  'delete-device-backup',
];

const HANDLERS: Readonly<Record<AnswerId, AnswerHandler>> = {
  retry,
  dismiss,
  verify,
  restore,
  adopt,
  'cancel-restore': cancelRestore,
  'delete-device-backup': deleteDeviceBackup,
  'give-up': giveUp,
  'delete-backups': deleteBackups,
  'delete-other-key-backups': deleteOtherKeyBackups,
};

/**
 * Carries out an answer, if the alert still offers it.
 * @param alert undefined if it is gone, or now names other data
 */
export async function answer(
  context: BackupsContext,
  alert: DataAlert | undefined,
  id: AnswerId,
  permission: Permission,
): Promise<ActionResult> {
  return alert?.answers.some((offered) => offered.id === id)
    ? HANDLERS[id](context, alert, permission)
    : STATE_CHANGED;
}
