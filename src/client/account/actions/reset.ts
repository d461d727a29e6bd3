/** Requests a reset, or takes over that of another device. `BackupAccount` documents this action. */
import type { ActionContext } from '../refresh.ts';
import { type ActionResult, STATE_CHANGED } from '../results.ts';
import { formatTime } from '../state/messages.ts';

const ENDED: ActionResult = {
  kind: 'refused',
  reason: 'reset-ended',
  message: 'This reset was cancelled or has expired, or the account has changed since.',
};

export async function requestReset(
  { device, vault, reading, signal }: ActionContext,
  given: string | undefined,
): Promise<ActionResult> {
  device.requireKeys();
  // A device with the backup key needs no reset: it can set a new passcode directly.
  if (reading.isEmpty || device.currentKey?.key !== undefined) return STATE_CHANGED;
  const handle = given ?? (reading.resetAtMs === undefined ? undefined : device.notes.resetHandle);
  await device.noteBeforeChange(handle === undefined ? { resetHandle: undefined } : {});
  const reset = await (handle === undefined
    ? vault.startOver({ signal })
    : vault.pendingStartOver({ handle, signal }));
  if (reset === undefined) return ENDED;
  await device.note({ resetHandle: handle });
  return {
    kind: 'done',
    handle: reset.handle,
    message: `Reset requested. You can finish it on ${formatTime(reset.untilMs)}.`,
  };
}
