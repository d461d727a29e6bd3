import { RefusedInput } from '#protocol/client';
import type { FleetContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import type { LostDeviceOptions, RotationOptions } from '../options.ts';
import { type ActionResult, STATE_CHANGED } from '../results.ts';
import { accountState } from '../state/account-state.ts';
import { isCurrentPasscode, openSealedKey } from './check-passcode.ts';
import { isRefusedInput, nextKey, requireCurrent, requireCurrentKey } from './guards.ts';
import { type NotedReport, takeReportBack } from './loss-report.ts';
import { replaceKey } from './replace-key.ts';

const IS_UNFINISHED: ActionResult = {
  kind: 'state-changed',
  message:
    'This passcode is set already, but replacing your key is not finished. Finish it, or choose another passcode if you have lost a device since.',
};

/**
 * Rotates to a new key. It never finishes an earlier rotation instead, because only the person knows whether
 * a device was lost since.
 * @param noted the result of `noteReport`. If the passcode is refused, the report is withdrawn, because the person
 *   may then give up.
 */
export async function reportLostDevice(
  context: FleetContext,
  newPasscode: string,
  options: LostDeviceOptions,
  noted: NotedReport,
): Promise<ActionResult> {
  const { device } = context;
  try {
    const oldKey = requireCurrentKey(context);
    const ended = await replaceKey(
      context,
      { oldKey, newKey: nextKey(context), passcode: newPasscode },
      options,
    );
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
  context: FleetContext,
  passcode: string,
  options: RotationOptions,
): Promise<ActionResult> {
  const { vault, signal } = context;
  // Allow finishing after any rotation, because an older fleet that is unreachable now may still have the old key.
  if (requireCurrent(context).isExposed || context.reading.rotation === 'none') return STATE_CHANGED;
  if (requireCurrent(context).key === undefined) await openSealedKey(context, passcode);
  const newKey = requireCurrentKey(context);
  // Check the passcode first. The rotation stores it again, so a typing error would become the passcode.
  if (!(await isCurrentPasscode(context, passcode, newKey)))
    return {
      kind: 'wrong',
      message: 'This is not your current passcode. If you have forgotten it, report the lost device again.',
    };
  const [oldKey] = await vault.earlierKeys(newKey, { signal });
  if (oldKey === undefined) return STATE_CHANGED;
  const ended = await replaceKey(
    context,
    { oldKey, newKey, passcode },
    { ...options, recoveryCode: undefined },
  );
  return {
    kind: 'done',
    ended,
    message: 'The interrupted replacement is finished. Devices that were unlocked since keep the key.',
  };
}
