/** Computes the screen and its actions from an `AccountReading`, and from what the device knows. Pure. */
import type { AccountReading } from '../../vault/reading/reading.ts';
import { alertsOf } from './alerts.ts';
import { countMethods, currentKeyOf, isPasscodeLocked, usedKeyOf } from './facts.ts';
import type {
  AccountAction,
  AccountAlert,
  AccountScreen,
  AccountState,
  DeviceFacts,
  DeviceKey,
} from './types.ts';

const ACTIONS: Readonly<Record<AccountScreen, readonly AccountAction[]>> = {
  loading: [],
  unavailable: [],
  off: ['turnOn'],
  on: ['changePasscode', 'addMethod', 'reportLostDevice', 'turnOff'],
  'needs-unlock': ['unlock', 'requestReset'],
  locked: ['unlock', 'requestReset'],
  'reset-pending': ['unlock'],
  'reset-ready': ['finishReset', 'unlock'],
  'signed-out': [],
};

/**
 * Computes the state of a `BackupAccount`.
 * @param reading from `AccountManager.read`; undefined if there is none yet
 * @param device the public part of this device's keys, and its notes
 * @param nowMs the time in milliseconds since 1970
 * @returns the screen, the alerts and the actions
 */
export function accountState(
  reading: AccountReading | undefined,
  device: DeviceFacts,
  nowMs: number,
): AccountState {
  const { problem } = device;
  const screen = screenOf(reading, device, nowMs);
  const alerts = reading ? alertsOf(reading, device, screen, nowMs) : [];
  const { methods = [], passcode, resetAtMs, source, hasPrintedKey } = reading ?? {};
  const isWaiting = passcode?.retryAtMs !== undefined && passcode.retryAtMs > nowMs;
  const key = reading && usedKeyOf(reading, device, screen);
  return {
    screen,
    alerts,
    actions: actionsOn(screen, alerts, reading, key, device),
    canBackUp: key !== undefined && reading !== undefined && canBackUp(reading, key),
    ...(key?.needsUnlock && { needsUnlock: true }),
    ...(reading?.owner && { owner: reading.owner }),
    methods,
    ...(hasPrintedKey !== undefined && { hasPrintedKey }),
    ...(source && { source }),
    ...(passcode?.state === 'usable' && { guessesLeft: passcode.guessesLeft }),
    ...(isWaiting && { retryAtMs: passcode.retryAtMs }),
    ...(screen.startsWith('reset') && resetAtMs !== undefined && { resetAtMs }),
    ...(reading && { checkedAtMs: reading.readAtMs }),
    ...(problem && { problem }),
    isBusy: false,
  };
}

function screenOf(reading: AccountReading | undefined, device: DeviceFacts, nowMs: number): AccountScreen {
  const { keys, problem } = device;
  if (keys === undefined) return 'unavailable';
  if (reading === undefined || device.isInDoubt) return problem ? 'unavailable' : 'loading';
  const screen = screenByReading(reading, currentKeyOf(reading, device), nowMs);
  // Do not show "off" during an outage: another device may have turned backups on.
  return screen === 'off' && problem ? 'unavailable' : screen;
}

/** @param key the account's key, if this device has it */
function screenByReading(reading: AccountReading, key: DeviceKey | undefined, nowMs: number): AccountScreen {
  const hasMethod = countMethods(reading) > 0;
  const resetScreen = resetScreenOf(reading, nowMs);
  if (key !== undefined) {
    // An interrupted `turnOn` leaves a key without a method.
    if (key.status !== 'active' && !hasMethod) return 'off';
    const mayReset = key.needsUnlock || (key.isExposed && reading.source === 'storage');
    return mayReset && resetScreen ? resetScreen : 'on';
  }
  if (reading.isEmpty) return 'off';
  if (resetScreen !== undefined) return resetScreen;
  return isPasscodeLocked(reading) || !hasMethod ? 'locked' : 'needs-unlock';
}

function resetScreenOf({ resetAtMs }: AccountReading, nowMs: number): AccountScreen | undefined {
  if (resetAtMs === undefined) return undefined;
  return resetAtMs > nowMs ? 'reset-pending' : 'reset-ready';
}

/**
 * Tells whether the device may back up. A locked passcode does not stop backups while the backup key is saved here,
 * or may be in an app that keeps secrets: anybody with the login can lock a passcode, and a new passcode recovers
 * all backups. Otherwise an account without recovery methods does stop them, because the person may have begun to
 * turn backups off.
 */
function canBackUp(reading: AccountReading, key: DeviceKey): boolean {
  if (key.status !== 'active' || key.isExposed || (key.needsUnlock && !key.hasRecipient)) return false;
  // A passcode whose record is lost may work again if the record comes back.
  const mayGetKey =
    !(key.needsUnlock || key.isInMemory) || reading.hasSecrets || reading.passcode?.isRecordLost;
  return countMethods(reading) > 0 || (isPasscodeLocked(reading) && Boolean(mayGetKey));
}

/** Tells whether an action of the screen `on` can work. Some need a fleet that this app lacks. */
function isPossible(action: AccountAction, { source, fleetHas, isDeposited }: AccountReading): boolean {
  if (action === 'changePasscode') return source !== 'storage' || fleetHas !== undefined;
  return action !== 'turnOff' || !isDeposited;
}

function actionsOn(
  screen: AccountScreen,
  alerts: readonly AccountAlert[],
  reading: AccountReading | undefined,
  key: DeviceKey | undefined,
  { keys, hasStorage }: DeviceFacts,
): readonly AccountAction[] {
  const all = ACTIONS[screen].filter((action) => reading === undefined || isPossible(action, reading));
  if (screen === 'unavailable' && keys !== undefined && hasStorage) all.push('unlock');
  if (screen === 'on' && reading !== undefined) {
    if (key?.needsUnlock) all.push(...ACTIONS['needs-unlock']);
    else if (reading.methods.some(({ kind }) => kind === 'passcode')) all.push('checkPasscode');
    if (countMethods(reading) > 1) all.push('removeMethod');
  }
  all.push(...alerts.flatMap(({ actions }) => actions), 'refresh', 'signOut');
  return [...new Set(all)];
}
