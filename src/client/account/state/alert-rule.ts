/** Defines the input and the result of a rule that finds alerts. */
import type { AccountReading } from '../../vault/reading/reading.ts';
import type { AccountAction, AccountScreen, AlertDetails, DeviceFacts, DeviceKey } from './types.ts';

export interface AlertInput {
  readonly reading: AccountReading;
  readonly device: DeviceFacts;
  readonly screen: AccountScreen;
  /** The current key, if this device uses it. */
  readonly key: DeviceKey | undefined;
  readonly nowMs: number;
}

/** An alert without its text. `cause` distinguishes one occurrence from the next. */
export interface AlertCondition {
  readonly details: AlertDetails;
  readonly cause?: string | undefined;
  readonly isUrgent: boolean;
  readonly actions: readonly AccountAction[];
}
