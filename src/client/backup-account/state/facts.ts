/** Helpers that both the screen and the alerts use to interpret a reading. Pure. */
import type { AccountReading } from '../../vault/account/reading.ts';
import type { DeviceFacts, DeviceKey } from './types.ts';

/**
 * Finds the account's key among the device's keys. A key that was replaced once may be stolen, and counts
 * only after an unlock.
 */
export const currentKeyOf = (reading: AccountReading, { keys }: DeviceFacts): DeviceKey | undefined =>
  keys?.find(({ owner, status }) => owner === reading.owner && status !== 'replaced');

/** Tells whether the person has chosen a passcode that opens nothing now. */
export const isPasscodeLocked = ({ passcode }: AccountReading): boolean =>
  passcode !== undefined && passcode.state !== 'usable' && passcode.state !== 'stand-in';
