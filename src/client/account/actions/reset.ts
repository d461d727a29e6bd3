/** Requests a reset, takes over that of another device, or withdraws it. `BackupAccount` documents these actions. */
import { forgetStartOver } from '../../vault/internals.ts';
import type { FleetContext } from '../context.ts';
import { type ActionResult, STATE_CHANGED } from '../results.ts';
import { formatTime } from '../state/messages.ts';

const ENDED: ActionResult = {
  kind: 'refused',
  reason: 'reset-ended',
  message: 'This reset was cancelled or has expired, or the account has changed since.',
};

export async function requestReset(
  { device, vault, reading, signal }: FleetContext,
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

/** Only a key can cancel an announcement. But nobody can finish it without its handle, so forgetting that ends it. */
export async function withdrawReset({ device, vault, reading, signal }: FleetContext): Promise<ActionResult> {
  if (reading.resetAtMs === undefined) return STATE_CHANGED;
  await forgetStartOver(vault, { signal });
  // The nodes still list the request, and it must not turn into an alert about a stranger's.
  const announced = reading.requests.flatMap(({ isOwn, digests }) => (isOwn ? digests : []));
  await device.note({
    resetHandle: undefined,
    ownReset: undefined,
    ownChanges: [...(device.notes.ownChanges ?? []), ...announced],
  });
  return {
    kind: 'done',
    message: 'Your reset is withdrawn. Your other devices show the request until you unlock, or it expires.',
  };
}
