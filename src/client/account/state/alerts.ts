/** Lists the alerts that need the person's attention, the most urgent first. Pure. */
import { DAY_MS, HOUR_MS } from '#protocol/base';
import type { AccountReading, RequestReading } from '../../vault/reading/reading.ts';
import type { AlertCondition, AlertInput } from './alert-rule.ts';
import { countMethods, currentKeyOf, isPasscodeLocked, isRecent, isReminderDue, usedKeyOf } from './facts.ts';
import { describeAlert, describeWithoutFleet } from './messages.ts';
import { addedFleet, otherKeyInStorage, printedKeyReminder } from './storage-alerts.ts';
import type { AccountAction, AccountAlert, AccountScreen, DeviceFacts } from './types.ts';

/** The rules that find alerts, in the order in which they are shown. Urgent alerts come before all others. */
const RULES: readonly ((input: AlertInput) => readonly AlertCondition[])[] = [
  pendingChanges,
  cancelledReset,
  resetOrder,
  restoredFleet,
  otherKey,
  missingKey,
  unfinishedRotation,
  addedFleet,
  otherKeyInStorage,
  keyGivenOut,
  methodChanges,
  lockedOut,
  wrongGuesses,
  interruptedChanges,
  fleetKeys,
  leftSoftwareFleet,
  passcodeReminder,
  printedKeyReminder,
  noSecondMethod,
];

export function alertsOf(
  reading: AccountReading,
  device: DeviceFacts,
  screen: AccountScreen,
  nowMs: number,
): readonly AccountAlert[] {
  const key = usedKeyOf(reading, device, screen);
  const alerts = RULES.flatMap((rule) => rule({ reading, device, screen, key, nowMs }))
    .map(({ details, cause, ...rest }) => ({
      ...details,
      id: cause === undefined ? details.kind : `${details.kind} ${cause}`,
      message:
        describeWithoutFleet(details, reading) ?? describeAlert(details, screen, nowMs, key?.needsUnlock),
      ...rest,
    }))
    // Ignore `no-second-method` in the dismissed list, where release 0.8 saved it. Dismissal only postpones it.
    .filter(({ id, kind }) => kind === 'no-second-method' || !device.dismissed?.includes(id));
  return [...alerts.filter(({ isUrgent }) => isUrgent), ...alerts.filter(({ isUrgent }) => !isUrgent)];
}

/** Returns these actions if the device has the key, and otherwise the action with which it can get the key. */
function actionsNeedingKey(
  { screen, device, key, reading }: AlertInput,
  ...actions: readonly AccountAction[]
): readonly AccountAction[] {
  if (key !== undefined && reading.source === 'storage' && screen === 'reset-ready') return ['finishReset'];
  if (key !== undefined) return actions;
  if (screen === 'off') return ['turnOn'];
  return device.isInDoubt ? ['refresh'] : ['unlock'];
}

function pendingChanges(input: AlertInput): readonly AlertCondition[] {
  const { requests } = input.reading;
  // List other people's requests first, because finishing this device's reset would hide them.
  const ordered = [...requests.filter(({ isOwn }) => !isOwn), ...requests.filter(({ isOwn }) => isOwn)];
  return ordered.map((request) => pendingChange(input, request));
}

function pendingChange(input: AlertInput, { digests, ...request }: RequestReading): AlertCondition {
  const isReady = input.screen === 'reset-ready' && request.isOwn && request.change !== 'recovery';
  // Anybody who holds this device can request a reset, so its own reset is urgent too if it would delete the
  // device's key.
  const threatensKey = input.key !== undefined && input.screen === 'reset-pending';
  const cancelling = actionsNeedingKey(input, 'cancelPendingChanges');
  return {
    details: { kind: 'pending-change', ...request },
    cause: [...digests].sort()[0],
    isUrgent: !request.isOwn || isReady || threatensKey,
    actions: isReady ? ['finishReset', ...cancelling] : cancelling,
  };
}

function cancelledReset({
  reading,
  device: { ownResetAtMs, isInDoubt },
}: AlertInput): readonly AlertCondition[] {
  if (ownResetAtMs === undefined || reading.resetAtMs !== undefined || !reading.isComplete || isInDoubt)
    return [];
  return [
    {
      details: { kind: 'reset-cancelled' },
      cause: String(ownResetAtMs),
      isUrgent: false,
      actions: ['dismiss'],
    },
  ];
}

function resetOrder({ reading: { resetOrderedAtMs: requestedAtMs } }: AlertInput): readonly AlertCondition[] {
  if (requestedAtMs === undefined) return [];
  return [
    {
      details: { kind: 'reset-order', requestedAtMs },
      cause: String(Math.floor(requestedAtMs / HOUR_MS)),
      isUrgent: true,
      actions: ['dismiss'],
    },
  ];
}

function restoredFleet({ reading: { conflicts, passcode, version } }: AlertInput): readonly AlertCondition[] {
  const snapshot = passcode?.fromSnapshot;
  if (conflicts.length === 0 && snapshot === undefined) return [];
  return [
    {
      details: { kind: 'fleet-restored', conflicts, ...(snapshot && { snapshot }) },
      cause: [version, ...conflicts.map(({ slot }) => slot)].join(' '),
      isUrgent: conflicts.length > 0,
      actions: ['dismiss'],
    },
  ];
}

/**
 * Reports that the key was replaced or deleted. After a fleet restore the fleet's key may be the older one,
 * so this waits until the conflicts are dismissed.
 */
function otherKey({ reading, device, screen, key }: AlertInput): readonly AlertCondition[] {
  const used = device.keys?.find(({ status }) => status !== 'pending');
  if (
    used === undefined ||
    key ||
    ['unavailable', 'loading'].includes(screen) ||
    reading.conflicts.length > 0
  )
    return [];
  if (screen === 'off')
    return [
      { details: { kind: 'key-deleted' }, cause: used.owner, isUrgent: true, actions: ['turnOn', 'dismiss'] },
    ];
  return [{ details: { kind: 'key-replaced' }, cause: used.owner, isUrgent: true, actions: ['unlock'] }];
}

/**
 * Reports that the device has lost its key. A key store also fails while a phone is locked, so a failure
 * counts only after days without a backup.
 */
function missingKey(input: AlertInput): readonly AlertCondition[] {
  const { device, key, nowMs } = input;
  const { keys, problem, backedUpAtMs } = device;
  if (backedUpAtMs === undefined || device.isInDoubt) return [];
  const details = { kind: 'key-missing' } as const;
  // A device with only the owner key and no recipient cannot encrypt backups.
  if (key)
    return key.needsUnlock && !key.hasRecipient ? [{ details, isUrgent: true, actions: ['unlock'] }] : [];
  const isStoreBroken = problem?.code === 'device-storage-damaged' || nowMs - backedUpAtMs > 3 * DAY_MS;
  const isMissing = keys === undefined ? isStoreBroken : keys.every(({ status }) => status === 'pending');
  if (!isMissing) return [];
  return [
    {
      details,
      isUrgent: true,
      actions: keys ? actionsNeedingKey(input) : ['refresh', 'signOut'],
    },
  ];
}

function rotationActions(
  { source, isDeposited }: AccountReading,
  needsNewKey: boolean,
): readonly AccountAction[] {
  if (needsNewKey) return isDeposited ? ['requestReset'] : ['reportLostDevice'];
  return source === 'storage' ? ['refresh'] : ['finishRotation', 'reportLostDevice'];
}

function unfinishedRotation(input: AlertInput): readonly AlertCondition[] {
  const { owner, rotation, otherOwners } = input.reading;
  // People often report a loss on a new device, which has no key yet.
  const { isExposed, isUnfinished } = currentKeyOf(input.reading, input.device) ?? {
    isExposed: input.device.isLossReported,
  };
  if (!isExposed && !isUnfinished && rotation !== 'interrupted' && otherOwners.length === 0) return [];
  const needsNewKey = isExposed === true || rotation === 'none';
  const isLeftover = !isExposed && rotation === 'none' && otherOwners.length > 0;
  const next = rotationActions(input.reading, needsNewKey);
  // Offer `unlock` too: the leftover method may be the only way to recover its key, which a rotation then
  // preserves.
  const actions = isLeftover
    ? actionsNeedingKey(input, ...next, 'unlock')
    : actionsNeedingKey(input, ...next);
  const details = { kind: 'unfinished-rotation', needsNewKey, ...(isLeftover && { isLeftover }) } as const;
  return [{ details, cause: owner, isUrgent: true, actions }];
}

function keyGivenOut(input: AlertInput): readonly AlertCondition[] {
  const { givenOut } = input.device;
  if (givenOut === undefined || givenOut !== input.reading.owner) return [];
  const actions = [...actionsNeedingKey(input, 'reportLostDevice'), 'dismiss'] as const;
  return [{ details: { kind: 'key-given-out' }, cause: givenOut, isUrgent: true, actions }];
}

function methodChanges(input: AlertInput): readonly AlertCondition[] {
  return (input.device.methodChanges ?? []).map(({ id, change, ...details }) => ({
    details: { kind: `method-${change}`, ...details },
    cause: id,
    isUrgent: true,
    actions: [...actionsNeedingKey(input, 'reportLostDevice'), 'dismiss'],
  }));
}

/**
 * Reports a locked passcode or a lack of methods to a device that has the key. Without the key, the screen
 * `locked` says it.
 */
function lockedOut({ reading, screen, key }: AlertInput): readonly AlertCondition[] {
  if (key === undefined) return [];
  // Without the backup key or a recovery method, the only options are a printed key or a reset.
  const isStranded = key.needsUnlock && reading.methods.length === 0;
  const lastResorts: readonly AccountAction[] = screen === 'on' ? ['unlock', 'requestReset'] : ['unlock'];
  if (isPasscodeLocked(reading))
    return [
      {
        details: { kind: 'passcode-locked' },
        cause: reading.version,
        isUrgent: true,
        actions: isStranded ? lastResorts : ['changePasscode'],
      },
    ];
  if (countMethods(reading) > 0) return [];
  return [
    {
      details: { kind: 'no-recovery-method' },
      isUrgent: true,
      actions: isStranded ? lastResorts : ['addMethod', 'changePasscode', 'turnOff'],
    },
  ];
}

/**
 * Reports wrong guesses on other devices. People mistype there too, so it is urgent only once half of the
 * guesses are gone, which a readmission can cause too.
 */
function wrongGuesses({ reading: { passcode }, device, screen }: AlertInput): readonly AlertCondition[] {
  if (passcode?.state !== 'usable' || device.isInDoubt) return [];
  const { guessesUsed, isLow = false, guessRun, lastGuessAtMs } = passcode;
  const ownGuesses = device.ownGuesses ?? 0;
  const count = guessesUsed - ownGuesses;
  if (count <= 0) return [];
  return [
    {
      // Show the time only if this device made no guess: the nodes record the time of only the latest guess.
      details: { kind: 'wrong-guesses', count, ...(ownGuesses === 0 && lastGuessAtMs && { lastGuessAtMs }) },
      cause: `${guessRun} ${count}`,
      isUrgent: isLow,
      actions: screen === 'on' ? ['unlock', 'changePasscode', 'dismiss'] : ['unlock', 'dismiss'],
    },
  ];
}

function interruptedChanges({ device: { interrupted = [] }, screen }: AlertInput): readonly AlertCondition[] {
  if (screen !== 'on') return [];
  return interrupted.map((method) => ({
    details: { kind: 'interrupted-change', method },
    cause: method,
    isUrgent: false,
    actions: [method === 'passcode' ? 'changePasscode' : 'addMethod', 'dismiss'],
  }));
}

function fleetKeys(input: AlertInput): readonly AlertCondition[] {
  const { reading, key } = input;
  if (key?.status === 'pending')
    return [{ details: { kind: 'outdated-fleet-keys' }, isUrgent: false, actions: ['refresh'] }];
  if (reading.unmoved === 'passcode' || (reading.unmoved === 'rest' && (!key || key.needsUnlock)))
    return [
      {
        details: { kind: 'fleet-retiring' },
        isUrgent: false,
        actions: actionsNeedingKey(input, key?.needsUnlock ? 'unlock' : 'refresh'),
      },
    ];
  return [];
}

function leftSoftwareFleet(input: AlertInput): readonly AlertCondition[] {
  if (!input.device.hasLeftSoftware) return [];
  const actions = [...actionsNeedingKey(input, 'reportLostDevice'), 'dismiss'] as const;
  return [{ details: { kind: 'left-software-fleet' }, cause: input.reading.owner, isUrgent: false, actions }];
}

/**
 * Reminds the person of their passcode. On a device without the backup key, the answer is a real guess, so `unlock` is
 * offered only while all guesses are left. There a forgotten passcode can be replaced only through another method.
 */
function passcodeReminder({
  reading,
  device: { reminder },
  key,
  nowMs,
}: AlertInput): readonly AlertCondition[] {
  const { passcode, methods } = reading;
  if (key === undefined || passcode?.state !== 'usable') return [];
  if (reminder === undefined || !isReminderDue(reminder, nowMs)) return [];
  const details = { kind: 'passcode-reminder' } as const;
  if (!key.needsUnlock)
    return [{ details, isUrgent: false, actions: ['checkPasscode', 'changePasscode', 'dismiss'] }];
  const hasAllGuesses = passcode.guessesUsed === 0 && passcode.guessesLeft > 1 && !passcode.isLow;
  const next = hasAllGuesses ? 'unlock' : 'changePasscode';
  return [{ details, isUrgent: methods.length === 1, actions: [next, 'dismiss'] }];
}

function noSecondMethod({ reading, device, screen, nowMs }: AlertInput): readonly AlertCondition[] {
  const [only] = reading.methods;
  if (screen !== 'on' || only === undefined || countMethods(reading) > 1 || isPasscodeLocked(reading))
    return [];
  if (isRecent(device.secondMethodPutOffAtMs, nowMs)) return [];
  // A new recovery code would only replace the one that the person has saved.
  const hasCode = only.kind === 'recovery-code';
  return [
    {
      details: { kind: 'no-second-method', method: only.kind },
      cause: reading.owner,
      isUrgent: false,
      actions: hasCode ? ['changePasscode', 'addMethod', 'dismiss'] : ['addMethod', 'dismiss'],
    },
  ];
}
