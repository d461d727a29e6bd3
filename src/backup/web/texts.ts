/**
 * The texts of the web client, in English. Alerts and results come with their own, from `BackupAccount`. A person meets
 * four things: the passcode, the recovery code, passkeys and recovery contacts. Each has one name.
 */

import type { Check } from '#client';
import { CHECK_SUMMARIES } from '#client/internal';
import { type Code, type HoldfastError, sentence } from '#protocol/base';
import { describeItem, methodName, shortRecipient } from '../device/format.ts';
import { describeEvent, TIME_UNKNOWN } from '../device/format-events.ts';
import { contactTexts } from './texts/contacts.ts';
import { fileTexts } from './texts/files.ts';
import { counted, filesAndSize, fullDate, time } from './texts/format.ts';
import { newKeyTexts } from './texts/new-key.ts';

const list = new Intl.ListFormat('en');
const either = new Intl.ListFormat('en', { type: 'disjunction' });

const guesses = (count: number): string => counted(count, 'guess', 'guesses');

const NO_QUORUM = 'The vault cannot be reached. Nothing is lost. Try again soon.';
const VAULT_FULL = 'The vault has no room for this. Contact support.';

const FIRST_UNLOCK = 'First, confirm that it is you.';

/** Says what a check of the servers found. A check's own message is for developers. */
function describeCheck({ name, result }: Check): string {
  if (result === 'passed') return CHECK_SUMMARIES[name];
  if (result === 'skipped') return `Not checked: ${CHECK_SUMMARIES[name]}`;
  if (name === 'simulated') return 'The servers keep their secrets in software, without security hardware.';
  return `Not confirmed: ${CHECK_SUMMARIES[name]}`;
}

/** The problems of which the page can say more than `BackupAccount` does. */
const problems: Partial<Record<Code, string>> = {
  'no-quorum': NO_QUORUM,
  unreachable: NO_QUORUM,
  timeout: NO_QUORUM,
  'account-service-away': 'Signing in does not work right now. Nothing is lost. Try again soon.',
  'rate-limited': 'There were too many requests. Wait a little, and try again.',
  'token-full': VAULT_FULL,
  'tenant-full': VAULT_FULL,
  unrecognised: 'This page is out of date. Reload it. If that does not help, contact support.',
  alarm: 'The vault could not be confirmed. Nothing is lost. If this lasts, contact support.',
  'record-lost':
    'The vault has lost the record of your key. Open the vault on a device that has used it lately, and contact support.',
};

export const texts = {
  ...contactTexts,
  ...fileTexts,
  ...newKeyTexts,
  problems,
  brand: 'Holdfast',
  cancel: 'Cancel',
  next: 'Continue',
  done: 'Done',
  saved: 'Change saved',
  cancelled: 'Request cancelled',
  later: 'Not now',
  back: 'Back',
  home: 'Home',
  signOut: 'Sign out',
  show: 'Show',
  hide: 'Hide',
  letters: 'Use letters',
  digits: 'Use digits',
  development: 'For development: this vault protects nothing',
  softwareTokens: 'This vault may keep its keys in software, without security hardware',
  loading: 'One moment',

  welcome: {
    title: 'Only you can open your backups',
    points: [
      ['lock', 'Encrypted on this device', 'Nobody else can read your files.'],
      ['keypad', 'Lost your device?', 'Your passcode brings everything back.'],
      ['shield', 'Ten guesses, no more', 'Then the passcode locks for good.'],
    ] as const,
    signIn: 'Sign in',
    again: 'You were signed out. Reload this page.',
  },

  protect: {
    step: (at: number, of: number) => `Step ${at} of ${of}`,
    passcode: {
      title: 'Choose a passcode',
      lead: 'It opens your backups on any device. Ten wrong guesses lock it for good.',
      label: 'Passcode',
      hint: 'At least 6 digits, or 8 characters',
      repeat: 'Repeat it',
      differs: 'They do not match.',
      replace: 'Replace my passcode',
      strength: 'Strength',
      rating: (guessesNeeded: number) => (guessesNeeded >= 1e10 ? 'Very strong' : 'Good'),
    },
    noPasscode: {
      title: 'No passcode to remember',
      lead: 'One thing will open your backups. If you lose it, nobody can.',
      passkey: 'Use only a passkey',
      code: 'Use only a recovery code',
      codeLead: 'Nothing else opens your backups. You see it only now.',
    },
    code: {
      title: 'Write down your recovery code',
      lead: 'It opens your backups if you forget your passcode. You see it only now.',
      notYet: 'This code does not work yet. It will once you have typed a part of it on the next page.',
      replaces: 'Your old code keeps working until you have typed a part of this one on the next page.',
      label: 'Your recovery code',
      copy: 'Copy',
      copied: 'Copied',
      print: 'Print',
      written: 'I wrote it down',
      paper: (name: string, address: string) => `Opens the backups of ${name} at ${address}`,
      skipped: 'If you forget your passcode, nobody can open your backups.',
      skipAnyway: 'Skip anyway',
      skipAnd: (action: string) => `${action} without a code`,
      replace: 'Replace my recovery code',
    },
    check: {
      title: 'Check your paper',
      label: (group: number) => `Group ${group} of your recovery code`,
      wrong: 'This does not match.',
      again: 'Show the code again',
    },
    working: 'Saving',
    done: { title: 'You are all set', backUp: 'Make a backup' },
  },

  overview: {
    title: 'Your backups',
    last: 'Last backup',
    lastWas: (last: { readonly atMs: number; readonly files: number; readonly bytes: number }) =>
      `${time(last.atMs)} · ${filesAndSize(last)}`,
    unconfirmed: 'It was a download, and this page cannot see whether your browser saved it.',
    ofEarlierKey:
      'It was made before your key was replaced. If you have also reset your key since, only the printed key of that time opens it. Back up again.',
    ofLostKey: 'It was made with a key that your account no longer has. Only the printed key opens it.',
    never: 'None from this browser yet',
    canOpen: 'You can get back in',
    checking: 'Checking your account',
    unknown: 'Your account cannot be checked now',
    checkedAt: (atMs: number) => `Last checked on ${time(atMs)}`,
    cannotOpen: 'You cannot get back in here',
    methods: (names: readonly string[]) => `With your ${either.format(names).toLowerCase()}`,
    resetRequested: 'You have requested a reset',
    unlessFound: (names: readonly string[]) =>
      `If you still find your ${either.format(names).toLowerCase()}, unlock instead. That keeps your backups.`,
    fewer: (left: number) => `After a repair, you have ${guesses(left)} until you next type your passcode.`,
    locked: 'Your passcode is locked for good',
    usedUp: 'All guesses are used',
    whoGuessed:
      'If it was not you who typed the wrong passcodes, somebody else can sign in as you. Change the password that you sign in with.',
    recordLost: 'Your passcode does not work now',
    unsettled: (missing: number | undefined) =>
      `${missing === undefined ? 'Still checking' : `With ${counted(missing, 'server')} offline, we cannot tell`} whether the last guess was right. If not, your passcode is locked for good.`,
    lockedOut: 'Keep your backups: your printed key, or a device that has kept the key, still opens them.',
    backUp: 'Back up',
    restore: 'Restore',
    settings: 'Passcode, passkeys, history',
    noCode: 'You have no recovery code.',
    makeCode: 'Make a recovery code',
    choose: 'Choose a new passcode',
    unlock: 'Unlock',
    dismiss: 'Dismiss',
    acceptConflicts: 'Accept the account as it is',
    unreached:
      'An earlier vault does not answer. What you remove or cancel now may go on there, so check again later.',
  },

  verify: {
    title: 'Confirm that it is you',
    lead: 'More than five minutes have passed, so this change asks again.',
  },

  reminder: {
    check: 'Check my passcode',
    title: 'Do you still know your passcode?',
    lead: 'A wrong answer uses one guess. The right passcode gives it back.',
    right: 'That is your passcode',
    wrong: 'That was not your passcode',
    replace:
      'If you have forgotten it, choose a new one with your recovery code or another way to get back in.',
    onlyMethod: 'If you have forgotten it, your printed key lets you choose a new one.',
  },

  printedKey: {
    title: 'Your backup key',
    lead: 'These characters open your backups without your passcode. Print them, and lock the sheet away.',
    qr: 'The key as a QR code',
    named: (recipient: string) => `Name of this key: ${shortRecipient(recipient)}`,
    date: (atMs: number) =>
      `Printed on ${fullDate(atMs)}. This sheet opens all backups up to then, except those from before a reset.`,
    incomplete: (atMs: number) =>
      `Printed on ${fullDate(atMs)}. The vault has lost a record of your account. If your key was ever replaced, this sheet may not open the backups from before, so keep your older sheets.`,
    earlier: 'An earlier key, for older backups',
    warnings: [
      'Whoever has it opens your backups without the vault, and without your sign-in.',
      'The backups that this sheet opens today will always open with it, even if one of your devices is stolen. But a thief can delete those backups, or replace your key. Later backups then need a new sheet.',
    ],
  },

  open: {
    label: {
      passcode: 'Your passcode',
      recoveryCode: 'Your recovery code',
      key: 'The 64 characters of your key',
    },
    use: { passcode: 'Use passcode', recoveryCode: 'Use recovery code', key: 'Use printed key' },
    left: (left: number) => `${guesses(left)} left`,
    lastGuess: 'This is your last guess. If it is wrong, your passcode is locked for good.',
    keyHint: 'Four lines of four groups, as on your sheet',
    working: 'Checking',
    wait: (atMs: number) => `Try again on ${time(Math.ceil(atMs / 60_000) * 60_000)}.`,
    locked: 'Your passcode is locked for good.',
    otherKey:
      'This is not the current key of your account. Either it is mistyped, or your key was replaced after you printed it.',
    forgot: 'Forgot passcode?',
    instead: (names: readonly string[]) =>
      `Use your ${either.format([...names, 'printed key'])} instead. That keeps your backups, and you can then choose a new passcode in Settings.`,
    none: 'Have none of these?',
  },

  account: {
    title: 'Settings',
    methods: 'Ways to get back in',
    passcode: 'Passcode',
    change: 'Change',
    code: 'Recovery code',
    codeSet: 'On paper',
    contactsSet: 'They can help you back in',
    codeMissing: 'None',
    replace: 'Replace',
    printedKey: 'Printed key',
    printedKeyAbout: 'Digits and a QR code',
    history: 'History',
    passkey: 'Passkey',
    passkeyNone: 'Fingerprint, face or security key',
    add: 'Add',
    removeOne: 'Remove',
  },

  failed: {
    title: 'Something went wrong.',
    details: 'Details',
    again: 'Try again',
    cancelled: 'Cancelled. Nothing was saved.',
    noQuorum: NO_QUORUM,
    browser: 'This browser is too old, or blocks site data. Try another.',
    settings:
      'This page could not load its settings. Check your connection. If that does not help, contact support.',
    notAllowed:
      'Your browser does not let this page use that folder. Allow it, or choose a different folder.',
    unreadable: (name: string) =>
      `${name} was changed, moved or deleted after you chose it. Choose it again.`,
    script: 'A part of this page did not load. Check your connection, and try again.',
    full: 'Your browser ran out of space. Try a normal window, or fewer files.',
    unfinished: 'The connection broke. Try again to finish.',
    superseded: 'Backups were just turned on elsewhere',
    supersededLead: 'Unlock as you chose there. Any passcode or recovery code from this page does not work.',
    changed: 'Your account has changed meanwhile. Reload this page.',
    late: 'Nothing is pending any more. It was cancelled already, or has taken effect: see the history in your settings.',
    /** What is wrong with something that the person typed. Another language tells it from code and evidence. */
    problem: ({ message }: HoldfastError) => sentence(message),
    framed: 'Open this page in a window of its own.',
  },

  keys: {
    title: 'Security',
    lead: (operators: readonly string[]) =>
      `${list.format(operators)} ${operators.length === 1 ? 'runs' : 'run'} the servers that guard your key.`,
    oneOrganisation: 'One organisation seems to run enough of them to open your key.',
    needed: (threshold: number, nodes: number) =>
      `Of the ${nodes} servers, ${threshold} together could guess your passcode without limit. Fewer learn nothing.`,
    pinned: 'Whoever runs this page chose them.',
    checked: 'What was checked',
    check: describeCheck,
    number: 'Safety number',
    compare: 'It is public, and the same for everybody here. The page that checks this vault asks for it.',
    copy: 'Copy the number',
  },

  mustMove: 'Your key is on servers that will be shut down. It must move before you can change anything.',
  superseded: {
    title: 'Something stays in the old vault',
    lead: (names: readonly string[]) =>
      `Removed or replaced in the new vault: your ${names.join(' and ')}. What the old vault has still opens your key, until that vault closes.`,
    end: 'End it now',
    keep: 'Keep it for now',
  },
  /** Each change: its title, what it means, and the button below the passcode. */
  change: {
    passcode: { title: 'Change your passcode', lead: FIRST_UNLOCK, action: 'Continue' },
    code: { title: 'Make a recovery code', lead: FIRST_UNLOCK, action: 'Continue' },
    passkey: { title: 'Add a passkey', lead: FIRST_UNLOCK, action: 'Continue' },
    print: { title: 'Print your key', lead: FIRST_UNLOCK, action: 'Continue' },
    contacts: { title: 'Recovery contacts', lead: FIRST_UNLOCK, action: 'Continue' },
    object: {
      title: 'Cancel the request',
      lead: 'If it was not yours, somebody else can sign in as you, so change your account’s password.',
      action: 'Cancel request',
    },
    move: { title: 'Move to the new vault', lead: 'Your passcode stays the same.', action: 'Move my key' },
    unkey: { title: 'Remove a passkey', lead: 'It will no longer open your backups.', action: 'Remove it' },
    delete: {
      title: 'Delete your key',
      lead: 'Your key is the secret that opens your backups. Your passcode, recovery code, passkeys and contacts will stop working, for good. Only a printed key, or a device that has kept the key, will still open your backups.',
      action: 'Delete my key',
    },
  },
  terminal: {
    title: 'A command asks for your key',
    lead: 'It opens your backups. Go on only if you started the command, and it shows these words.',
    action: 'Give it the key',
    unknown: 'This address is incomplete. Copy all of it.',
  },
  passkey: {
    lead: 'Unlock with your fingerprint, face or security key.',
    name: 'Name',
    defaultName: (count: number) => (count === 1 ? 'My passkey' : `My passkey ${count}`),
    add: 'Add passkey',
    use: 'Use passkey',
    /** For a button that does more than unlock. */
    useTo: (action: string) => `${action} with a passkey`,
    working: 'Follow your browser’s prompts',
    made: 'One more step: confirm your new passkey.',
    check: 'Confirm passkey',
    unused: 'No passkey was used.',
    unsuitable: 'This passkey cannot protect your backups. Try another device or browser.',
  },

  /** The CLI uses the same words for these. */
  method: methodName,
  item: describeItem,
  event: describeEvent,
  time: (ms: number) => (ms === 0 ? TIME_UNKNOWN : time(ms)),
};
