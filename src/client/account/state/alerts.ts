/** Lists the alerts that need the person's attention, the most urgent first. Pure. */
import { DAY_MS, HOUR_MS } from '#protocol/base';
import type { AccountReading, RequestReading } from '../../vault/reading/reading.ts';
import { currentKeyOf, isPasscodeLocked, isRecent, isReminderDue, usedKeyOf } from './facts.ts';
import { describeAlert } from './messages.ts';
import type {
  AccountAction,
  AccountAlert,
  AccountScreen,
  AlertDetails,
  DeviceFacts,
  DeviceKey,
} from './types.ts';

interface Situation {
  readonly reading: AccountReading;
  readonly device: DeviceFacts;
  readonly screen: AccountScreen;
  /** The current key, if this device uses it. */
  readonly key: DeviceKey | undefined;
  readonly nowMs: number;
}

/** An alert without its text. `cause` distinguishes one occurrence from the next. */
interface Finding {
  readonly details: AlertDetails;
  readonly cause?: string | undefined;
  readonly isUrgent: boolean;
  readonly actions: readonly AccountAction[];
}

/** The rules that find alerts, in the order in which they are shown. Urgent alerts come before all others. */
const RULES: readonly ((situation: Situation) => readonly Finding[])[] = [
  pendingChanges,
  cancelledReset,
  resetOrder,
  restoredFleet,
  otherKey,
  missingKey,
  unfinishedRotation,
  keyGivenOut,
  methodChanges,
  lockedOut,
  wrongGuesses,
  interruptedChanges,
  fleetKeys,
  leftSoftwareFleet,
  passcodeReminder,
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
      message: describeAlert(details, screen, nowMs, key?.needsUnlock),
      ...rest,
    }))
    // Ignore `no-second-method` in the dismissed list, where release 0.8 saved it. Dismissal only postpones it.
    .filter(({ id, kind }) => kind === 'no-second-method' || !device.dismissed?.includes(id));
  return [...alerts.filter(({ isUrgent }) => isUrgent), ...alerts.filter(({ isUrgent }) => !isUrgent)];
}

/** Returns these actions if the device has the key, and otherwise the action with which it can get the key. */
function withKey(
  { screen, device, key }: Situation,
  ...actions: readonly AccountAction[]
): readonly AccountAction[] {
  if (key !== undefined) return actions;
  if (screen === 'off') return ['turnOn'];
  return device.isInDoubt ? ['refresh'] : ['unlock'];
}

function pendingChanges(situation: Situation): readonly Finding[] {
  const isReady = (request: RequestReading): boolean =>
    situation.screen === 'reset-ready' && request.isOwn && request.change !== 'recovery';
  const { requests } = situation.reading;
  // List other people's requests first, because finishing this device's reset would hide them.
  return [...requests.filter(({ isOwn }) => !isOwn), ...requests.filter(({ isOwn }) => isOwn)].map(
    (request) => {
      const { digests, ...details } = request;
      return {
        details: { kind: 'pending-change', ...details },
        cause: [...digests].sort()[0],
        // Anybody who holds this device can request a reset, so its own reset is urgent too if it would delete the
        // device's key.
        isUrgent:
          !request.isOwn ||
          isReady(request) ||
          (situation.key !== undefined && situation.screen === 'reset-pending'),
        actions: [
          ...(isReady(request) ? (['finishReset'] as const) : []),
          ...withKey(situation, 'cancelPendingChanges'),
        ],
      };
    },
  );
}

function cancelledReset({ reading, device: { ownResetAtMs, isInDoubt } }: Situation): readonly Finding[] {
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

function resetOrder({ reading: { resetOrderedAtMs: requestedAtMs } }: Situation): readonly Finding[] {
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

function restoredFleet({ reading: { conflicts, passcode, version } }: Situation): readonly Finding[] {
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
function otherKey({ reading, device, screen, key }: Situation): readonly Finding[] {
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
function missingKey(situation: Situation): readonly Finding[] {
  const { device, key, nowMs } = situation;
  const { keys, problem, backedUpAtMs } = device;
  if (backedUpAtMs === undefined || device.isInDoubt) return [];
  const details = { kind: 'key-missing' } as const;
  // A device with only the owner key and no recipient cannot encrypt backups.
  if (key)
    return key.needsUnlock && !key.hasRecipient ? [{ details, isUrgent: true, actions: ['unlock'] }] : [];
  const isBroken = problem?.code === 'device-storage-damaged' || nowMs - backedUpAtMs > 3 * DAY_MS;
  if (!(keys?.every(({ status }) => status === 'pending') ?? isBroken)) return [];
  return [
    {
      details,
      isUrgent: true,
      actions: keys ? withKey(situation) : ['refresh', 'signOut'],
    },
  ];
}

function unfinishedRotation(situation: Situation): readonly Finding[] {
  const { owner, rotation, otherOwners } = situation.reading;
  // People often report a loss on a new device, which has no key yet.
  const { isExposed, isUnfinished } = currentKeyOf(situation.reading, situation.device) ?? {
    isExposed: situation.device.isLossReported,
  };
  if (!isExposed && !isUnfinished && rotation !== 'interrupted' && otherOwners.length === 0) return [];
  const needsNewKey = isExposed === true || rotation === 'none';
  const isLeftover = !isExposed && rotation === 'none' && otherOwners.length > 0;
  const next: readonly AccountAction[] = needsNewKey
    ? ['reportLostDevice']
    : ['finishRotation', 'reportLostDevice'];
  // Offer `unlock` too: the leftover method may be the only way to recover its key, which a rotation then
  // preserves.
  const actions = isLeftover ? withKey(situation, ...next, 'unlock') : withKey(situation, ...next);
  const details = { kind: 'unfinished-rotation', needsNewKey, ...(isLeftover && { isLeftover }) } as const;
  return [{ details, cause: owner, isUrgent: true, actions }];
}

function keyGivenOut(situation: Situation): readonly Finding[] {
  const { givenOut } = situation.device;
  if (givenOut === undefined || givenOut !== situation.reading.owner) return [];
  const actions = [...withKey(situation, 'reportLostDevice'), 'dismiss'] as const;
  return [{ details: { kind: 'key-given-out' }, cause: givenOut, isUrgent: true, actions }];
}

function methodChanges(situation: Situation): readonly Finding[] {
  return (situation.device.methodChanges ?? []).map(({ id, change, ...details }) => ({
    details: { kind: `method-${change}`, ...details },
    cause: id,
    isUrgent: true,
    actions: [...withKey(situation, 'reportLostDevice'), 'dismiss'],
  }));
}

/**
 * Reports a locked passcode or a lack of methods to a device that has the key. Without the key, the screen
 * `locked` says it.
 */
function lockedOut({ reading, screen, key }: Situation): readonly Finding[] {
  if (key === undefined) return [];
  // Without the backup key or a recovery method, the only options are a printed key or a reset.
  const waysOut: readonly AccountAction[] | undefined =
    key.needsUnlock && reading.methods.length === 0
      ? ['unlock', ...(screen === 'on' ? (['requestReset'] as const) : [])]
      : undefined;
  if (isPasscodeLocked(reading))
    return [
      {
        details: { kind: 'passcode-locked' },
        cause: reading.version,
        isUrgent: true,
        actions: waysOut ?? ['changePasscode'],
      },
    ];
  if (reading.methods.length > 0) return [];
  return [
    {
      details: { kind: 'no-recovery-method' },
      isUrgent: true,
      actions: waysOut ?? ['addMethod', 'changePasscode', 'turnOff'],
    },
  ];
}

/**
 * Reports wrong guesses on other devices. People mistype there too, so it is urgent only once half of the
 * guesses are used.
 */
function wrongGuesses({ reading: { passcode }, device, screen }: Situation): readonly Finding[] {
  if (passcode?.state !== 'usable' || device.isInDoubt) return [];
  const { guessesUsed, guessesLeft, guessRun, lastGuessAtMs } = passcode;
  const ownGuesses = device.ownGuesses ?? 0;
  const count = guessesUsed - ownGuesses;
  if (count <= 0) return [];
  return [
    {
      // Show the time only if this device made no guess: the nodes record the time of only the latest guess.
      details: { kind: 'wrong-guesses', count, ...(ownGuesses === 0 && lastGuessAtMs && { lastGuessAtMs }) },
      cause: `${guessRun} ${count}`,
      isUrgent: guessesUsed >= guessesLeft,
      actions: screen === 'on' ? ['unlock', 'changePasscode', 'dismiss'] : ['unlock', 'dismiss'],
    },
  ];
}

function interruptedChanges({ device: { interrupted = [] }, screen }: Situation): readonly Finding[] {
  if (screen !== 'on') return [];
  return interrupted.map((method) => ({
    details: { kind: 'interrupted-change', method },
    cause: method,
    isUrgent: false,
    actions: [method === 'passcode' ? 'changePasscode' : 'addMethod', 'dismiss'],
  }));
}

function fleetKeys(situation: Situation): readonly Finding[] {
  const { reading, key } = situation;
  if (key?.status === 'pending')
    return [{ details: { kind: 'outdated-fleet-keys' }, isUrgent: false, actions: ['refresh'] }];
  if (reading.unmoved === 'passcode' || (reading.unmoved === 'rest' && (!key || key.needsUnlock)))
    return [
      {
        details: { kind: 'fleet-retiring' },
        isUrgent: false,
        actions: withKey(situation, key?.needsUnlock ? 'unlock' : 'refresh'),
      },
    ];
  return [];
}

function leftSoftwareFleet(situation: Situation): readonly Finding[] {
  if (!situation.device.hasLeftSoftware) return [];
  const actions = [...withKey(situation, 'reportLostDevice'), 'dismiss'] as const;
  return [
    { details: { kind: 'left-software-fleet' }, cause: situation.reading.owner, isUrgent: false, actions },
  ];
}

/**
 * Asks for the passcode only on a device with the backup key. On other devices the answer would cost a guess, and a
 * forgotten passcode could not be changed.
 */
function passcodeReminder({ reading, device: { reminder }, key, nowMs }: Situation): readonly Finding[] {
  if (key === undefined || key.needsUnlock || reading.passcode?.state !== 'usable') return [];
  if (reminder === undefined || !isReminderDue(reminder, nowMs)) return [];
  return [
    {
      details: { kind: 'passcode-reminder' },
      isUrgent: false,
      actions: ['checkPasscode', 'changePasscode', 'dismiss'],
    },
  ];
}

function noSecondMethod({ reading, device, screen, nowMs }: Situation): readonly Finding[] {
  if (screen !== 'on' || reading.methods.length !== 1 || isPasscodeLocked(reading)) return [];
  if (isRecent(device.secondMethodPutOffAtMs, nowMs)) return [];
  const actions = ['addMethod', 'dismiss'] as const;
  return [{ details: { kind: 'no-second-method' }, cause: reading.owner, isUrgent: false, actions }];
}
