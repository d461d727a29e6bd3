/** The options and results of a vault, as native apps see them. */
import { boolean, enumOf, integer, key, list, optional, record, string, union } from './describe.ts';

export const methodKind = enumOf('MethodKind', 'A recovery method, or other data of an account.', [
  'passcode',
  'recovery-code',
  'passkey',
  'contacts',
  'secrets',
  'key-history',
]);

export const policyMembers = {
  guesses: [optional(integer), 'So many wrong guesses in a row lock the passcode: at most 10.'],
  coolingOffSeconds: [
    optional(integer),
    'How long the owner can cancel a change that was made without the key.',
  ],
  graceSeconds: [optional(integer), 'How long the nodes keep a locked key.'],
} as const;

export const loginRequest = record('LoginRequest', 'What a login needs to bind its token to this device.', {
  nonce: [string, 'The thumbprint of the client key, for the claim `nonce` or `cnf.jkt`.'],
  clientKey: [string, 'The public client key, as the JSON text of a JWK.'],
  isRenewal: [boolean, 'The last token no longer serves, so do not return a cached one.'],
});

export const fleetError = record('FleetError', 'Why a call went on without a fleet.', {
  fleet: string,
  code: string,
  message: string,
});

export const fromSnapshot = record('FromSnapshot', 'The passcode is from before the fleet was restored.', {
  takenMs: [optional(integer), 'When the fleet snapshot was taken, in milliseconds since 1970.'],
  isLater: [optional(boolean), 'Whether the passcode was set after that time, and has come back since.'],
});

export const conflict = record(
  'Conflict',
  'A change that this device knows of, and a restored fleet lacks.',
  {
    kind: methodKind,
    state: enumOf('ConflictState', 'Whether another change has taken its place.', ['missing', 'replaced']),
  },
);

export const conflicts = [optional(list(conflict)), 'While there are any, discard no key.'] as const;

export const pendingKind = enumOf(
  'PendingKind',
  'A reset is a `deletion`. An `unknown` change can be any of the others.',
  ['deletion', 'replacement', 'recovery', 'unknown'],
);

const interrupted = enumOf('Interrupted', 'What became of a change whose call did not return.', [
  'took-effect',
  'no-effect',
  'waiting',
]);

const waitMs = [integer, 'The time until the next guess is counted.'] as const;

export const vaultStatus = record('VaultStatus', 'Whether a passcode opens the vault.', {
  passcode: union('PasscodeState', 'The state of the passcode.', {
    nothing: ['No key is stored under a passcode.', {}],
    stored: ['A key is stored.', { guessesLeft: integer, waitMs }],
    locked: ['The guesses are used up for good.', {}],
  }),
  interrupted: [optional(interrupted), "Of this device's last change of the passcode."],
  interruptedCode: [optional(interrupted), 'The same for the recovery code.'],
  fromSnapshot: [optional(fromSnapshot), 'If it is set, say so before you ask for the passcode.'],
  conflicts,
});

const outcomes = {
  opened: [
    'The key is back.',
    { key, stale: [boolean, "The fleet's keys may be outdated. Restore with the key, but do not back up."] },
  ],
  nothing: ['The account has no such recovery method.', {}],
  unfinished: [
    'Too few nodes answered. The same call continues this attempt.',
    {
      agreed: optional(
        record('Refusal', 'The reason that the nodes agree on.', { code: string, message: string }),
      ),
    },
  ],
} as const;

export const recovered = union('Recovered', 'The result of a guess.', {
  ...outcomes,
  wrong: [
    'The guess was wrong.',
    {
      guessesLeft: integer,
      waitMs,
      sure: [boolean, 'If false, try the same guess again when more nodes answer.'],
      fromSnapshot: optional(fromSnapshot),
    },
  ],
  waiting: ['It is too soon after a wrong guess. This one was not made.', { guessesLeft: integer, waitMs }],
  locked: ['The guesses are used up for good.', {}],
  'last-guess': [
    'All guesses are used, but the last one may have been right. This one was not made.',
    { waitMs: [integer, 'The time until the nodes decide.'] },
  ],
});

export const recoveredByPasskey = union('RecoveredByPasskey', 'The result of a recovery with a passkey.', {
  ...outcomes,
  'another-value': ['The authenticator gave another value than when the passkey was added.', {}],
});

export const recoveredByContacts = union('RecoveredByContacts', 'The result of a recovery with contacts.', {
  ...outcomes,
  'too-few': ['More contacts must help.', { accepted: integer, needed: integer }],
  waiting: ['The owner is told. Call again after this time, on this device.', { waitMs: integer }],
  cancelled: ['The owner has cancelled it.', {}],
});

export const keyState = enumOf('KeyState', 'Whether the passcode opens this key, another one, or none.', [
  'current',
  'replaced',
  'nothing',
]);

export const accountItems = list(
  record('AccountItem', 'A recovery method or the secrets, in one fleet.', {
    kind: methodKind,
    name: [optional(string), 'Of a passkey or a contact. Show it as text: a thief may have chosen it.'],
    fleet: string,
  }),
);

export const rotated = record('Rotated', 'The result of a rotation.', {
  key: [key, 'The new backup key.'],
  fleet: string,
  resumed: [boolean, 'This call finished the work of an earlier one.'],
  ended: [accountItems, 'The recovery codes, passkeys and contacts that no longer work.'],
  unfinished: [list(fleetError), 'The old key may still have power there. Repeat the call later.'],
});

export const moved = record('Moved', 'The result of a move.', {
  fleet: [string, 'The fleet that has the account now.'],
  moved: accountItems,
  ended: [accountItems, 'What was deleted because of `endSuperseded`.'],
  left: [accountItems, 'What stays in a retiring fleet, and ends with it.'],
  superseded: [accountItems, 'What of that a newer fleet has removed. Ask whether to end it.'],
});

export const contacts = record('Contacts', 'The recovery contacts.', {
  names: list(string),
  needed: [integer, 'How many must help.'],
  waitSeconds: [integer, 'How long the owner can cancel a recovery.'],
  ofEarlierKey: [boolean, 'There are contacts who open an earlier key.'],
});

export const startOver = record(
  'StartOver',
  'A new beginning of the account, which this device has announced.',
  {
    untilMs: [integer, 'Until then the owner can cancel it, in milliseconds since 1970.'],
    handle: [
      optional(string),
      'A secret for the person to keep. With the login, it finishes this on any device.',
    ],
  },
);
