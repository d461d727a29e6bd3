/** Formats the messages that the CLI prints after the fleet was restored from a snapshot. */
import type { Conflict, FromSnapshot } from '#client';

const time = (ms: number): string => `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`;

export function describeSnapshot({ takenMs, isLater }: FromSnapshot): string {
  const snapshot = takenMs === undefined ? 'an earlier snapshot' : `a snapshot of ${time(takenMs)}`;
  return `your account was restored from ${snapshot}. ${whichPasscode(isLater)}`;
}

function whichPasscode(isLater: boolean | undefined): string {
  if (isLater === undefined)
    return 'Type the passcode of that time, unless one of your devices has brought back a later one';
  return isLater
    ? 'A passcode that you set after that time has come back, so type that one'
    : 'Type the passcode of that time';
}

export function describeConflicts(conflicts: readonly Conflict[]): string {
  const names = new Set(conflicts.map(({ kind }) => kind.replace('-', ' ')));
  return `the service was restored from a snapshot, and lacks changes that this device knows of (${[...names].join(', ')}). Keep your keys, open the account on your other devices, and repeat here what is still missing`;
}

export const conflictWarning = (conflicts: readonly Conflict[]): string =>
  `${describeConflicts(conflicts)}. To accept the account as it is: holdfast key --adopt`;
