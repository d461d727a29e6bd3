/** Helpers that both the screen and the alerts use to interpret a reading. Pure. */
import { DAY_MS } from '#protocol/base';
import type { Reminder } from '../../vault/passcode/reminders.ts';
import type { AccountReading } from '../../vault/reading/reading.ts';
import type { AccountScreen, DeviceFacts, DeviceKey } from './types.ts';

/**
 * Finds the account's key among the device's keys. A key with the status `replaced` may be stolen, so it counts
 * only after another unlock.
 */
export const currentKeyOf = (reading: AccountReading, { keys }: DeviceFacts): DeviceKey | undefined =>
  keys?.find(({ owner, status }) => owner === reading.owner && status !== 'replaced');

/**
 * Returns the current key if the screen shows it as in use. That includes the reset screens, because a device with
 * only the owner key can request a reset.
 */
export const usedKeyOf = (
  reading: AccountReading,
  device: DeviceFacts,
  screen: AccountScreen,
): DeviceKey | undefined =>
  screen === 'on' || screen.startsWith('reset') ? currentKeyOf(reading, device) : undefined;

/** Counts the recovery methods, with the printed key. */
export const countMethods = ({ methods, hasPrintedKey }: AccountReading): number =>
  methods.length + (hasPrintedKey ? 1 : 0);

/** Tells whether reminders ask for the printed key, because the account has no passcode. */
export const remindsOfPrintedKey = ({ hasPrintedKey, passcode }: AccountReading): boolean =>
  hasPrintedKey === true && passcode === undefined;

/** Tells whether the account has a passcode that the person chose, but that can no longer recover the key. */
export const isPasscodeLocked = ({ passcode }: AccountReading): boolean =>
  passcode !== undefined && passcode.state !== 'usable' && passcode.state !== 'stand-in';

const FOUR_WEEKS_MS = 28 * DAY_MS;

/** Tells whether a time lies in the last four weeks. One in the future comes from a wrong clock, and does not count. */
export const isRecent = (atMs: number | undefined, nowMs: number): boolean =>
  atMs !== undefined && atMs <= nowMs && nowMs - atMs < FOUR_WEEKS_MS;

/** Tells whether a reminder is due. One that was scheduled while the clock was ahead is due too. */
export const isReminderDue = ({ dueMs, days }: Reminder, nowMs: number): boolean =>
  nowMs >= dueMs || nowMs < dueMs - days * DAY_MS;
