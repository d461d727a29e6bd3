/** The state and the results of a `BackupAccount`, as native apps see them. */
import {
  boolean,
  enumOf,
  integer,
  key,
  list,
  openEnumOf,
  optional,
  record,
  string,
  union,
} from './describe.ts';

export const methodKind = enumOf('MethodKind', 'A recovery method, or other data of an account.', [
  'passcode',
  'recovery-code',
  'passkey',
  'contacts',
  'secrets',
  'key-history',
]);

const fromSnapshot = record('FromSnapshot', 'The passcode is from before the fleet was restored.', {
  takenMs: [optional(integer), 'When the fleet snapshot was taken, in milliseconds since 1970.'],
  isLater: [optional(boolean), 'Whether the passcode was set after that time, and has come back since.'],
});

const conflict = record('Conflict', 'A change that this device knows of, and a restored fleet lacks.', {
  kind: methodKind,
  state: enumOf('ConflictState', 'Whether another change has taken its place.', ['missing', 'replaced']),
});

const pendingKind = enumOf(
  'PendingKind',
  'A reset is a `deletion`. An `unknown` change can be any of the others.',
  ['deletion', 'replacement', 'recovery', 'unknown'],
);

export const accountItems = list(
  record('AccountItem', 'A recovery method or the secrets, in one fleet.', {
    kind: methodKind,
    name: [optional(string), 'Of a passkey or a contact. Show it as text: a thief may have chosen it.'],
    fleet: string,
  }),
);

const actions = list(
  openEnumOf('AccountAction', 'Names a method of `BackupAccount`, or a family such as `unlockWithKey`.', [
    'turnOn',
    'unlock',
    'checkPasscode',
    'changePasscode',
    'addMethod',
    'removeMethod',
    'cancelPendingChanges',
    'requestReset',
    'finishReset',
    'reportLostDevice',
    'finishRotation',
    'turnOff',
    'dismiss',
    'refresh',
    'signOut',
  ]),
);

export const guardedAction = openEnumOf('GuardedAction', 'An action that needs a verified person.', [
  'changePasscode',
  'addMethod',
  'removeMethod',
  'exportKey',
  'reportLostDevice',
  'turnOff',
  'deleteBackups',
  'turnOn',
  'finishReset',
  'restore',
  'openBackup',
  'switchKey',
]);

const alertKind = openEnumOf('AlertKind', 'What an alert is about.', [
  'pending-change',
  'reset-cancelled',
  'reset-order',
  'fleet-restored',
  'key-replaced',
  'key-deleted',
  'key-missing',
  'unfinished-rotation',
  'key-given-out',
  'method-added',
  'method-changed',
  'method-removed',
  'left-software-fleet',
  'passcode-reminder',
  'passcode-locked',
  'no-recovery-method',
  'wrong-guesses',
  'interrupted-change',
  'outdated-fleet-keys',
  'fleet-retiring',
  'no-second-method',
  'other-backup',
  'vanished-data',
  'vanished-files',
  'unrestored-files',
  'storage-full',
  'unreadable-files',
  'changing-files',
  'damaged-backups',
  'corrupt-database',
  'no-recent-backup',
  'check-due',
  'idle-backup',
  'unfinished-restore',
  'replaced-data',
  'other-account',
  'printed-key-reminder',
  'other-key',
  'passcode-available',
  'fleet-has-other-key',
]);

export const message = [string, 'For the person, in English.'] as const;

export const alertMembers = {
  id: [string, 'The same for as long as the cause is. Use it to notify only once, and for `dismiss`.'],
  kind: alertKind,
  isUrgent: [boolean, 'Backups have stopped, or the key is at risk. Show it as a system notification too.'],
  message,
  actions: [actions, 'Each of these resolves it. The best one comes first.'],
  change: [optional(pendingKind), 'Of a pending change.'],
  methods: [optional(list(methodKind)), 'What a pending change is about.'],
  requestedAtMs: [optional(integer), 'Of a pending change, or an order to reset.'],
  effectiveAtMs: [optional(integer), 'From when a pending change can take effect.'],
  isOwn: [optional(boolean), 'Whether this device has requested the pending change.'],
  conflicts: [optional(list(conflict)), 'What a restored fleet lacks.'],
  snapshot: [optional(fromSnapshot), 'Of a restored fleet.'],
  count: [optional(integer), 'The number of wrong guesses on other devices.'],
  lastGuessAtMs: [optional(integer), 'When the last of them was made.'],
  method: [optional(methodKind), 'What a change was about, or the only method of the account.'],
  name: [
    optional(string),
    'Of a passkey that another device has added or removed. Show it as text: a thief may have chosen it.',
  ],
  noticedAtMs: [optional(integer), 'When this device learned of the change of another device.'],
} as const;

const alerts = list(
  record(
    'AccountAlert',
    "Something that needs the person's attention. Times are milliseconds since 1970.",
    alertMembers,
  ),
);

const problemMembers = {
  code: [string, 'The code of the error.'],
  message,
  detail: [string, 'For your logs.'],
} as const;

export const accountProblem = record(
  'AccountProblem',
  'Why the fleet, the key store or a backup fails.',
  problemMembers,
);

export const accountState = record('AccountState', 'What to show. Times are milliseconds since 1970.', {
  screen: enumOf('AccountScreen', 'The screen that fits the account on this device.', [
    'loading',
    'unavailable',
    'off',
    'on',
    'needs-unlock',
    'locked',
    'reset-pending',
    'reset-ready',
    'signed-out',
  ]),
  alerts: [alerts, 'The most urgent first. Show them on every screen.'],
  actions: [actions, 'What the person can do on this screen.'],
  canBackUp: [boolean, 'Whether `prepareBackup` gives a key.'],
  methods: [
    list(
      record('AccountMethod', 'A recovery method that opens the current key.', {
        id: [string, 'For `removeMethod`.'],
        kind: methodKind,
        name: [optional(string), 'Of a passkey. Show it as text: a thief may have chosen it.'],
        relyingParty: [optional(string), 'Of a passkey: its domain.'],
      }),
    ),
    'A locked passcode is not among them.',
  ],
  isBusy: [boolean, 'True while an action or `refresh` runs.'],
  guessesLeft: [optional(integer), 'Set exactly if `methods` has a passcode.'],
  retryAtMs: [optional(integer), 'Set while the next guess at the passcode must wait.'],
  resetAtMs: [optional(integer), 'On the two screens of a reset: from when it can be finished.'],
  checkedAtMs: [optional(integer), 'When the fleet last answered.'],
  problem: [optional(accountProblem), 'If it is set, the rest is as of `checkedAtMs`.'],
  hasPrintedKey: [optional(boolean), 'Whether a printed key opens the backups. `methods` does not list it.'],
  source: [
    optional(enumOf('AccountSource', 'Who decides which key is current.', ['storage', 'fleet'])),
    'With the storage, a new key is a printed key. If it is absent, the fleet decides.',
  ],
});

const losses = list(
  openEnumOf('Loss', 'What an action would lose.', [
    'backups',
    'recovery-code',
    'keys-on-device',
    'other-key',
    'oldest-keys',
    'device-data',
    'unsaved-data',
    'backed-up-data',
    'other-key-backups',
    'contact',
    'secret',
    'several-backups',
    'other-account-data',
    'other-device-backups',
  ]),
);

export const accept = [
  optional(losses),
  'The `losses` of a result that asks to confirm, once the person has agreed.',
] as const;

export const actionResult = union('ActionResult', 'The result of an action.', {
  done: [
    'It has succeeded.',
    {
      message,
      cancelled: [optional(integer), 'How many requests an unlock or a cancellation has ended.'],
      handle: [optional(string), 'Of `requestReset`: a secret that lets another device finish the reset.'],
      ended: [optional(accountItems), 'Of a rotation: the recovery methods that no longer work.'],
    },
  ],
  wrong: [
    'The passcode, code or passkey does not open the key.',
    { message, guessesLeft: optional(integer) },
  ],
  locked: ['No guess is left at the passcode.', { message }],
  wait: [
    'It is too early. Nothing goes on by itself.',
    { message, untilMs: [integer, 'When to call again, in milliseconds since 1970.'] },
  ],
  refused: ['The person must choose or enter something else.', { message, reason: string }],
  confirm: ['Nothing was done. Ask the person, and call again with these as `accept`.', { message, losses }],
  'earlier-key': ['It is not the current key. The device keeps it to open earlier backups.', { message }],
  'state-changed': ['The account is not as the screen showed it. Show the new state.', { message }],
  unavailable: [
    "The fleet or the device's storage fails. The action may have taken effect, and it is safe to repeat.",
    problemMembers,
  ],
});

export const preparedBackup = record('PreparedBackup', 'What a scheduled backup needs.', {
  urgentAlerts: [alerts, 'Show each as a system notification, also if there is a key.'],
  key: [optional(key), 'Without it, make no backup.'],
});
