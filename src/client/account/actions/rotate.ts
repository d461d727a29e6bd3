/** Replaces the key after a device was lost. `BackupAccount` documents these actions. */
import { HoldfastError } from '#protocol/base';
import { RefusedInput } from '#protocol/client';
import { textOf } from '../../vault/account.ts';
import type { AccountItem } from '../../vault/reading/items.ts';
import type { UnfinishedFleet } from '../../vault/results.ts';
import { ConsentNeeded } from '../../vault/rotation/consent.ts';
import { generateKey } from '../../vault/vault.ts';
import type { Device } from '../device/device.ts';
import {
  backupKeysIn,
  isCandidate,
  isSameKey,
  type KeyList,
  type LossReport,
  ownerKeyOf,
  restored,
  type StoredKey,
  underReport,
  withKey,
} from '../device/key-list.ts';
import type { LostDeviceOptions, RotationOptions } from '../options.ts';
import { type Look, refresh } from '../refresh.ts';
import { type ActionResult, askFor, Outcome, resultOf, STATE_CHANGED, waitUntil } from '../results.ts';
import { accountState } from '../state/account-state.ts';
import { isCurrentPasscode, noteProof, openSealedKey } from './check-passcode.ts';
import { isRefusedInput, nextKey, requireCurrent, requireCurrentKey, safeFromReport } from './guards.ts';

const IS_UNFINISHED: ActionResult = {
  kind: 'state-changed',
  message:
    'This passcode is set already, but replacing your key is not finished. Finish it, or choose another passcode if you have lost a device since.',
};

/** The state that `noteReport` changed, so that the report can be undone. */
interface NotedReport {
  readonly earlier: LossReport | undefined;
  /** The keys that were not marked as exposed before. */
  readonly marked: KeyList;
}

/**
 * Notes that a device was reported lost, which stops backups. This comes before any request, so that an
 * outage does not undo the report.
 */
export async function noteReport(device: Device, report: LossReport = {}): Promise<NotedReport> {
  const earlier = device.notes.report;
  await device.note({ report });
  // Mark the keys as exposed in the key store too, because a single failed read can lose the notes. Ignore a
  // failure here: the rotation writes to the key store again, and reports it.
  const marked = underReport(device.keys ?? [], earlier).filter(
    (stored) => isCandidate(stored) && !stored.isExposed,
  );
  await device.updateKeys((keys) => underReport(keys, {})).catch(() => undefined);
  return { earlier, marked };
}

/**
 * Records a lost device before the rotation starts, unless an alert already shows an earlier report.
 * @returns a function that withdraws the report, unless a rotation or another report has followed
 */
export async function noteEarlyReport(device: Device): Promise<(later: Device) => Promise<void>> {
  const [before, id, { report }] = [device.requireKeys(), generateKey(), device.notes];
  if (report !== undefined) await device.note({ report: { ...report, id: undefined } });
  else if (!device.currentKey?.isUnfinished) await noteReport(device, { id });
  return async (later) => (later.notes.report?.id === id ? withdrawReport(later, before) : undefined);
}

/**
 * Withdraws a report, and unmarks the keys marked as exposed since `before`. There was no earlier report, so only
 * this one can have marked the keys that were unlocked in between.
 */
async function withdrawReport(device: Device, before: KeyList): Promise<void> {
  const wasExposed = (stored: StoredKey): boolean =>
    before.some((known) => known.isExposed && isSameKey(known, stored));
  const marked = device.requireKeys().filter((stored) => isCandidate(stored) && !wasExposed(stored));
  await takeReportBack(device, { earlier: undefined, marked });
}

async function takeReportBack(device: Device, { earlier, marked }: NotedReport): Promise<void> {
  await device.updateKeys((keys) =>
    keys.map((stored) =>
      marked.some((key) => isSameKey(key, stored)) ? { ...stored, isExposed: undefined } : stored,
    ),
  );
  await device.note({ report: earlier });
}

/**
 * Rotates to a new key. It never finishes an earlier rotation instead, because only the person knows whether
 * a device was lost since.
 * @param noted the result of `noteReport`. If the passcode is refused, the report is withdrawn, because the person
 *   may then give up.
 */
export async function reportLostDevice(
  look: Look,
  newPasscode: string,
  options: LostDeviceOptions,
  noted: NotedReport,
): Promise<ActionResult> {
  const { device } = look;
  try {
    const old = requireCurrentKey(look);
    const ended = await rotate(look, { old, newKey: nextKey(look), passcode: newPasscode }, options);
    const message =
      'Your key is replaced. Earlier recovery codes, passkeys and printed keys no longer unlock your account.';
    return { kind: 'done', ended, message };
  } catch (error) {
    if (!isRefusedInput(error)) throw error;
    await takeReportBack(device, noted);
    if (error instanceof RefusedInput && error.reason === 'old-passcode' && isInterrupted(device))
      return IS_UNFINISHED;
    throw error;
  }
}

/**
 * Tells whether an interrupted rotation can be finished. It uses the account as read at the start of this action,
 * which has changed nothing yet.
 */
const isInterrupted = (device: Device): boolean =>
  accountState(device.notes.reading, { ...device.facts, isInDoubt: false }, 0).actions.includes(
    'finishRotation',
  );

export async function finishRotation(
  look: Look,
  passcode: string,
  options: RotationOptions,
): Promise<ActionResult> {
  const { vault, signal } = look;
  // Allow finishing after any rotation, because an older fleet that is unreachable now may still have the old key.
  if (requireCurrent(look).isExposed || look.reading.rotation === 'none') return STATE_CHANGED;
  if (requireCurrent(look).key === undefined) await openSealedKey(look, passcode);
  const newKey = requireCurrentKey(look);
  // Check the passcode first. The rotation stores it again, so a typing error would become the passcode.
  if (!(await isCurrentPasscode(look, passcode, newKey)))
    return {
      kind: 'wrong',
      message: 'This is not your current passcode. If you have forgotten it, report the lost device again.',
    };
  const [old] = await vault.earlierKeys(newKey, { signal });
  if (old === undefined) return STATE_CHANGED;
  const ended = await rotate(look, { old, newKey, passcode }, { ...options, recoveryCode: undefined });
  return {
    kind: 'done',
    ended,
    message: 'The interrupted replacement is finished. Devices that were unlocked since keep the key.',
  };
}

/**
 * Saves the old and the new key on the device, and rotates.
 * @returns the recovery methods that have ended
 */
async function rotate(
  look: Look,
  { old, newKey, passcode }: { readonly old: string; readonly newKey: string; readonly passcode: string },
  { accept = [], oldPasscode, saveKey, recoveryCode }: LostDeviceOptions,
): Promise<readonly AccountItem[]> {
  const { device, vault, reading, signal } = look;
  const current = requireCurrentKey(look);
  await saveKey?.(newKey, old);
  const sealedKey = device.context.memory && (await vault.account.sealKey(newKey, textOf(passcode)));

  const before = device.requireKeys();
  const { interrupted } = device.notes;
  // Mark the new recovery code as interrupted until it is stored. The person has already saved it, and must be told
  // if it does not work.
  const unsaved = recoveryCode === undefined ? [] : (['recovery-code'] as const);
  await device.noteBeforeChange({
    isInDoubt: true,
    interrupted: [...new Set([...(interrupted ?? []), ...unsaved])],
    ...safeFromReport(look, newKey),
  });
  await device.updateKeys((keys) => {
    // The loss report may have marked an interrupted attempt's key as exposed. Clear that mark: no other device can
    // have an unused key.
    const status =
      newKey !== current &&
      ({ status: 'pending', unusedAt: [reading.version], isExposed: undefined } as const);
    return withKey(withKey(keys, old, { isExposed: true }), newKey, {
      ...status,
      isUnfinished: true,
      sealedKey,
    });
  });
  const { ended, unfinished } = await vault
    .rotate(old, passcode, {
      newKey,
      oldPasscode,
      earlierKeys: backupKeysIn(before).filter(
        (key) => key !== current && reading.otherOwners.includes(ownerKeyOf(key)),
      ),
      about: device.context.options.about ?? [],
      deleteUnopened: accept.includes('other-key'),
      dropOldestKeys: accept.includes('oldest-keys'),
      signal,
    })
    .catch(async (error: unknown) => {
      if (isRefusedInput(error)) {
        await device.updateKeys((keys) => restored(keys, before, [old, newKey]));
        await device.note({ interrupted });
      }
      const { unopened } = ConsentNeeded.in(error) ?? {};
      if (unopened === undefined) throw error;
      throw new Outcome(
        unopened.length > 0 ? { ...askFor('other-key', accept), unopened } : askFor('oldest-keys', accept),
      );
    });
  if (recoveryCode !== undefined) {
    const after = await refresh(device, { signal });
    // Do not replace a recovery code that another device has added since the rotation.
    const replaces =
      after.reading.recoveryCodeId === reading.recoveryCodeId ? reading.recoveryCodeId : undefined;
    await after.vault.addRecoveryCode(newKey, { code: recoveryCode, replaces: replaces ?? 'none', signal });
  }
  // Forget other interrupted changes, which ended with the old key. When finishing an interrupted rotation, keep
  // the note about its recovery code, which is still not stored.
  await device.note({
    interrupted: interrupted?.filter((kind) => newKey === current && kind === 'recovery-code'),
  });
  await noteProof(device, 'passcode', newKey);
  if (unfinished.some(({ secondsLeft }) => secondsLeft !== undefined)) await noteOwnDeletions(look);
  // The rotation is complete in the account's home fleet, so the encrypted key copies from this and earlier
  // attempts are no longer needed.
  await device.updateKeys((keys) =>
    keys.map((stored) => (isCandidate(stored) ? { ...stored, sealedKey: undefined } : stored)),
  );
  if (unfinished.length > 0)
    throw new Outcome({ ...describeUnfinished(unfinished, device.context.clock()), ended, unfinished });
  await device.updateKeys((keys) => withKey(keys, newKey, { isUnfinished: undefined }));
  return ended;
}

/** Notes the deletions that the rotation has just announced in an older fleet, so that they raise no urgent alert. */
async function noteOwnDeletions({ device, reading: before, signal }: Look): Promise<void> {
  const { reading } = await refresh(device, { signal });
  const known = before.requests.flatMap(({ digests }) => digests);
  const added = reading.requests
    .filter(({ change, methods }) => change === 'deletion' && !methods.includes('passcode'))
    .flatMap(({ digests }) => digests.filter((digest) => !known.includes(digest)));
  await device.note({ ownChanges: [...(device.notes.ownChanges ?? []), ...added] });
}

/** Describes a rotation that has not emptied every other fleet: `wait` if only a waiting time is left. */
function describeUnfinished(unfinished: readonly UnfinishedFleet[], nowMs: number): ActionResult {
  const failure = unfinished.find(({ secondsLeft }) => secondsLeft === undefined);
  if (failure !== undefined) {
    const message = `the old key may still have power in another fleet: ${failure.message}`;
    return resultOf(new HoldfastError('unreachable', message), nowMs);
  }
  const wait = waitUntil(nowMs + 1000 * Math.max(...unfinished.map(({ secondsLeft = 0 }) => secondsLeft)));
  return {
    ...wait,
    message: `Your new key and passcode are active, but a removal on older servers has to wait. ${wait.message}`,
  };
}
