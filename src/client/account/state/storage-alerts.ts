/** Finds the alerts that only an account with `remote` has. Pure. */
import type { AlertCondition, AlertInput } from './alert-rule.ts';
import { isReminderDue, remindsOfPrintedKey } from './facts.ts';

export function otherKeyInStorage({ reading: { otherKeys }, screen }: AlertInput): readonly AlertCondition[] {
  if (screen !== 'on' || otherKeys === undefined) return [];
  return [
    { details: { kind: 'other-key' }, cause: otherKeys, isUrgent: true, actions: ['unlock', 'dismiss'] },
  ];
}

/** Reports what a fleet has, while this device's key is not deposited there. */
export function addedFleet({
  reading: { fleetHas, owner, version },
  screen,
  key,
}: AlertInput): readonly AlertCondition[] {
  if (screen !== 'on' || key?.isExposed) return [];
  if (fleetHas === 'nothing')
    return [
      {
        details: { kind: 'passcode-available' },
        cause: owner,
        isUrgent: false,
        actions: ['changePasscode', 'dismiss'],
      },
    ];
  if (fleetHas !== 'other-key') return [];
  return [
    {
      details: { kind: 'fleet-has-other-key' },
      cause: version,
      isUrgent: true,
      actions: ['unlock', 'changePasscode', 'dismiss'],
    },
  ];
}

export function printedKeyReminder({
  reading,
  device: { reminder },
  screen,
  nowMs,
}: AlertInput): readonly AlertCondition[] {
  if (screen !== 'on' || !remindsOfPrintedKey(reading)) return [];
  if (reminder === undefined || !isReminderDue(reminder, nowMs)) return [];
  return [{ details: { kind: 'printed-key-reminder' }, isUrgent: false, actions: ['unlock', 'dismiss'] }];
}
