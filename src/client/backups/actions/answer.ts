/** Carries out the person's answer to an alert about their data. */
import { type ActionResult, STATE_CHANGED } from '../../account/results.ts';
import { formatDay } from '../../account/state/messages.ts';
import { union } from '../../history/device-state.ts';
import type { Call } from '../call.ts';
import { removeAside } from '../local/aside.ts';
import { claimData } from '../local/owner.ts';
import { removePartialFiles } from '../local/settle.ts';
import { findSource } from '../remote/sources.ts';
import { Space } from '../remote/space.ts';
import { backupOf, filesOf } from '../state/messages.ts';
import { type Permission, requireConsent } from '../state/problems.ts';
import {
  type BackupRecord,
  type Change,
  clearedFor,
  isForeign,
  withAwaited,
  withDeleted,
  withLosses,
} from '../state/record.ts';
import type { AnswerId, DataAlert } from '../state/types.ts';
import { backUp } from './back-up.ts';
import { deleteBackup } from './delete.ts';
import { requireOtherKeysGivenUp } from './erase.ts';
import { noteRemoved, snapshotsIn } from './maintenance.ts';
import { earlierSnapshots } from './quota.ts';
import { beginRestore, cancelRestore, finishRestore, replaceBlockingFiles } from './restore.ts';

type Handler = (call: Call, alert: DataAlert, permission: Permission) => Promise<ActionResult>;

/** How many dismissed ids are remembered: far more than the snapshots that are kept. */
const DISMISSED_MAX = 256;

const DONE: ActionResult = { kind: 'done', message: 'Done.' };

async function backUpNow(call: Call): Promise<ActionResult> {
  const { kind, message, problem } = await backUp(call);
  return problem && kind !== 'done' && kind !== 'partial'
    ? { kind: 'unavailable', ...problem }
    : { kind: 'done', message };
}

/** Forgets when the quota last refused an upload, so that the next backup tries all files. */
const withQuotaUnknown = ({ full }: BackupRecord): Change => ({ full: full && { ...full, refusedAtMs: 0 } });

const retry: Handler = async (call, alert) => {
  if (alert.kind !== 'unrestored-files') return call.update(withQuotaUnknown).then(() => backUpNow(call));
  await call.update(({ awaited }) => ({ awaited: awaited.map((group) => ({ ...group, hasEnded: false })) }));
  return finishRestore(call);
};

const dismiss: Handler = async (call, alert) => {
  if (alert.kind === 'other-backup') return call.update(() => ({ otherBackup: undefined })).then(() => DONE);
  const ids = alert.kind === 'damaged-backups' ? alert.snapshotIds : [alert.id];
  await call.update(({ dismissed }) => ({ dismissed: union(dismissed, ids).slice(-DISMISSED_MAX) }));
  return DONE;
};

const verify: Handler = async (call) => {
  const remote = await call.remoteForBackup();
  call.progress.expect('check', await remote.usedBytes());
  const damaged = snapshotsIn((await remote.history.check(call.during('check'))).damage);
  call.progress.finish('check');
  await call.update(() => ({ damaged, isCheckDue: false }));
  return damaged.length > 0 ? backUpNow(call) : { kind: 'done', message: 'All your backups are intact.' };
};

const restore: Handler = async (call, alert, { accept }) => {
  if (alert.kind === 'vanished-files') {
    const names = new Set(alert.names);
    // Go through the losses newest first, because the latest loss of a file has its latest content.
    const groups = [...call.record.losses].reverse().map(({ snapshot, files }) => ({
      snapshot,
      files: files.filter(({ name }) => names.delete(name)),
    }));
    const source = await findSource(call, groups.find(({ files }) => files.length > 0)?.snapshot ?? '');
    await call.update((record) => ({ ...withAwaited(record, groups), source: source?.info }));
  } else if (alert.kind === 'unrestored-files') await replaceBlockingFiles(call, accept);
  else if (alert.kind === 'vanished-data') await beginRestore(call, { id: alert.snapshotId, accept });
  else if (alert.kind === 'corrupt-database') {
    const own = await findSource(call, alert.snapshotId ?? call.record.last?.id ?? '');
    await beginRestore(call, {
      id: own?.info.isCorrupt && !alert.snapshotId ? undefined : own?.entry.id,
      accept,
      wantsIntact: true,
    });
  } else await beginRestore(call, { accept, wantsOther: alert.kind === 'other-backup' });
  const result = await finishRestore(call);
  // Back up at once, so that a new device gets the restored data, and the alerts are up to date.
  await backUp(call);
  return result;
};

const withoutRollback = (record: BackupRecord, snapshot: string | undefined): Change =>
  withLosses(record, (loss) => (loss.snapshot === snapshot ? { ...loss, needsRollback: false } : loss));

/**
 * Plans the answer `give-up` for an alert.
 * @returns the question for the person, and the change to the record
 */
function planGiveUp(alert: DataAlert): readonly [string, (record: BackupRecord) => Change] | undefined {
  switch (alert.kind) {
    case 'vanished-files':
    case 'unrestored-files':
      return [
        `${filesOf(alert.names)} will leave your backups for good.`,
        (record) => withDeleted(record, alert.names),
      ];
    case 'vanished-data':
      return [
        `What has vanished since ${backupOf(alert.timeMs)} will leave your backups for good.`,
        (record) => withoutRollback(record, alert.snapshotId),
      ];
    case 'corrupt-database':
      return [
        `What was damaged or lost after ${backupOf(alert.timeMs)} will leave your backups for good.`,
        (record) => ({
          ...withoutRollback(record, alert.snapshotId),
          dismissed: [...record.dismissed, `${alert.kind} since ${record.corruptSince}`],
        }),
      ];
    default:
      return undefined;
  }
}

const giveUpReplaced: Handler = async (call, alert, { accept, requirePerson }) => {
  const aside = call.record.aside.find(({ id }) => alert.id === `${alert.kind} ${id}`);
  if (aside === undefined) return STATE_CHANGED;
  const message = `The data that a restore replaced on ${formatDay(aside.timeMs)} is in no backup, and will be lost for good.`;
  requireConsent('unsaved-data', message, accept);
  requirePerson();
  await removeAside(call, aside.id);
  return DONE;
};

const giveUp: Handler = async (call, alert, permission) => {
  if (alert.kind === 'replaced-data') return giveUpReplaced(call, alert, permission);
  const { accept, requirePerson } = permission;
  const plan = planGiveUp(alert);
  if (plan === undefined) return STATE_CHANGED;
  const [message, change] = plan;
  requireConsent('backed-up-data', message, accept);
  requirePerson();
  await (await call.remoteForBackup()).confirmKey();
  await call.update(change);
  removePartialFiles(call);
  // Back up, because only a snapshot tells other devices of the decision. If this backup fails, the next one
  // does it.
  await backUp(call);
  return DONE;
};

const deleteBackups: Handler = async (call, alert, permission) => {
  const { withPinned = false } = call.record.full?.earlier ?? {};
  const pinned = withPinned
    ? ' They include what a restore has replaced or brought in the last 30 days.'
    : '';
  const message = `The earlier backups of all your devices will be deleted for good, so you cannot go back to an earlier day.${pinned} Each device’s last backup stays.`;
  requireConsent('backed-up-data', message, permission.accept);
  permission.requirePerson();
  const remote = await call.remoteForBackup();
  const pruned = await remote.delete((session, catalogue) =>
    earlierSnapshots(call, new Space(session, catalogue), withPinned),
  );
  await noteRemoved(call, pruned);
  return retry(call, alert, permission);
};

const deleteOtherKeyBackups: Handler = async (call, alert, permission) => {
  const remote = await call.remoteForBackup();
  const keyIds = await requireOtherKeysGivenUp(call, remote, permission.accept);
  permission.requirePerson();
  if (keyIds.length > 0) await remote.history.deleteHistory({ keyId: keyIds, ...call.control });
  return retry(call, alert, permission);
};

const deleteDeviceBackup: Handler = async (call, alert, permission) => {
  const { idle, full } = call.record;
  const backup =
    alert.kind === 'idle-backup' ? idle.find(({ id }) => id === alert.snapshotId) : full?.largest;
  if (backup === undefined) return STATE_CHANGED;
  const result = await deleteBackup(call, backup, permission, true);
  // If that device is still on, it backs the same data up again. That must not bring the alert back.
  await (alert.kind === 'idle-backup' ? dismiss : retry)(call, alert, permission);
  return result;
};

const adopt: Handler = async (call, _, { accept }) => {
  const message =
    'The data on this device will become part of this account’s backups. Continue only if it is your own.';
  requireConsent('other-account-data', message, accept);
  await call.update((record) => (isForeign(record, call.owner) ? clearedFor(record, call.owner) : {}));
  await claimData(call, true);
  await backUp(call);
  return DONE;
};

export const DELETING_ANSWERS: readonly AnswerId[] = [
  'give-up',
  'delete-backups',
  'delete-other-key-backups',
  'delete-device-backup',
];

const HANDLERS: Readonly<Record<AnswerId, Handler>> = {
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
  call: Call,
  alert: DataAlert | undefined,
  id: AnswerId,
  permission: Permission,
): Promise<ActionResult> {
  return alert?.answers.some((offered) => offered.id === id)
    ? HANDLERS[id](call, alert, permission)
    : STATE_CHANGED;
}
