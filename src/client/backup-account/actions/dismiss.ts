/** Hides an alert until its cause occurs again. `BackupAccount` documents this action. */
import type { Device } from '../device.ts';
import { refresh } from '../refresh.ts';
import { type ActionResult, STATE_CHANGED } from '../results.ts';

/** How many dismissed alerts are remembered: far more than an account has at once. */
const DISMISSED_MAX = 32;

export async function dismiss(
  device: Device,
  id: string,
  signal: AbortSignal | undefined,
): Promise<ActionResult> {
  const alert = device.state.alerts.find((candidate) => candidate.id === id);
  if (alert !== undefined && !alert.actions.includes('dismiss')) return STATE_CHANGED;
  if (alert?.kind === 'interrupted-change')
    await device.note({ interrupted: device.notes.interrupted?.filter((method) => method !== alert.method) });
  else if (alert?.kind === 'fleet-restored' && alert.conflicts.length > 0) {
    await (await device.context.vault(signal)).account.dismissConflicts({ signal });
    await refresh(device, { signal });
  } else if (alert !== undefined)
    await device.note({ dismissed: [...(device.notes.dismissed ?? []), id].slice(-DISMISSED_MAX) });
  return { kind: 'done', message: 'Dismissed.' };
}
