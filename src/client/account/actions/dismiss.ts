/** Hides an alert until its cause occurs again, or postpones a reminder. `BackupAccount` documents this action. */
import { DAY_MS } from '#protocol/base';
import type { Device } from '../device/device.ts';
import type { Notes } from '../device/records.ts';
import { refresh } from '../refresh.ts';
import { type ActionResult, STATE_CHANGED } from '../results.ts';
import type { AccountAlert } from '../state/types.ts';

/** How many dismissed alerts are remembered: far more than an account has at once. */
const DISMISSED_MAX = 32;

/** Returns the changes to the device's notes that hide this alert. */
function notesHiding(alert: AccountAlert, notes: Notes, nowMs: number): Notes {
  const { interrupted, baseline, reminder, dismissed = [] } = notes;
  switch (alert.kind) {
    case 'interrupted-change':
      return { interrupted: interrupted?.filter((method) => method !== alert.method) };
    case 'method-added':
    case 'method-changed':
    case 'method-removed':
      return {
        baseline: baseline && {
          ...baseline,
          changes: baseline.changes.filter(({ id }) => !alert.id.endsWith(id)),
        },
      };
    case 'passcode-reminder':
    case 'printed-key-reminder':
      return { reminder: reminder && { ...reminder, dueMs: nowMs + DAY_MS } };
    case 'no-second-method':
      return { secondMethodPutOffAtMs: nowMs };
    default:
      return { dismissed: [...dismissed, alert.id].slice(-DISMISSED_MAX) };
  }
}

export async function dismiss(
  device: Device,
  id: string,
  signal: AbortSignal | undefined,
): Promise<ActionResult> {
  const alert = device.state.alerts.find((candidate) => candidate.id === id);
  if (alert !== undefined && !alert.actions.includes('dismiss')) return STATE_CHANGED;
  if (alert?.kind === 'fleet-restored' && alert.conflicts.length > 0) {
    await (await device.session.vault(signal)).account.dismissConflicts({ signal });
    await refresh(device, { signal });
  } else if (alert !== undefined) await device.note(notesHiding(alert, device.notes, device.session.clock()));
  return { kind: 'done', message: 'Dismissed.' };
}
