/** The texts of a reset, a deletion and "I lost a device", a part of texts.ts. */
import { describeSeconds } from '../../device/format.ts';

const anew = {
  title: 'Reset your key',
  lead: (waitMs: number | undefined) =>
    `A reset deletes your key, the secret that opens your backups, and gives you a new one. It takes ${waitMs === undefined ? 'some days' : describeSeconds(waitMs / 1000)}. Until then, it can be cancelled.`,
  lost: 'Your old backups will be lost, unless you have printed your key.',
  request: 'Request reset',
  needless: (name: string) => `If you have your ${name}, you need no reset, and keep your backups.`,
  finish: 'Finish reset',
  deleteOld: 'Delete my old key and finish',
  withdraw: 'Withdraw my request',
  unlock: 'Unlock instead',
  withdrawn:
    'You have withdrawn your reset, so this browser will not finish it. If you kept its link, delete that. Your other devices show the request until you next unlock.',
  link: 'This link',
  keepLink: 'finishes it if this browser forgets your request. Keep it, and show it to nobody.',
  copyLink: 'Copy the link',
  linkLead: 'This link continues a reset. Go on only if you requested it yourself.',
  takeOver: 'Continue my reset here',
  done: 'Your key is reset',
  doneLead:
    'You have a new key, and no backup with it yet. Only a printed copy of the old key opens your earlier backups.',
};

const deleted = {
  title: 'Your key is deleted',
  lead: 'Backups are off. Your backup files are not deleted, and only a printed key, or a device that has kept the key, still opens them.',
  again: 'Set up a new key',
};

const lost = {
  title: 'I lost a device',
  lead: 'Your key is the secret that opens your backups, and the lost device may have it. Replace it with a new one.',
  points: [
    [
      'person',
      'First, sign that device out',
      'End its login in the settings of the account that you sign in with.',
    ],
    ['keypad', 'Choose a new passcode', 'It takes the place of the old one.'],
    ['paper', 'Write down a new recovery code', 'Your old code, passkeys and contacts stop working.'],
  ] as const,
  ready: 'It is signed out',
  unlock: 'First, unlock',
  newest: 'If you were interrupted, try the new passcode that you chose then.',
  choose: 'Take one that you have never used: the lost device can reveal the old ones.',
  oldPasscode: 'This is your old passcode, which the lost device can reveal. Choose a new one.',
  replace: 'Replace my key',
  saved: {
    title: 'Finish replacing your key',
    lead: 'Type the new passcode that you chose. It works in this browser, even if it is locked.',
    wrong: 'This is not the passcode that you chose then.',
    other: 'Unlock another way',
  },
  consent: {
    title: 'Keep your oldest backups',
    code: 'Your earlier recovery code',
    keep: 'Keep them',
    lose: 'Lose them for good',
  },
  done: 'Your key is replaced',
  doneLead:
    'Your other devices will need your new passcode. It opens your new backups, and those of the key that you have just replaced. It opens none from before a reset.',
  resumed: 'An earlier replacement is finished',
  resumedLead: 'No further key was made. If you have lost another device since then, replace it again.',
  again: 'Replace my key again',
  ended: 'These no longer work',
  oldSheet: 'If you have printed your key, that sheet is out of date: it opens no later backup.',
  print: 'Print the new key',
  remains: 'Whoever has the lost device may still read the backups made so far.',
  finish: 'Finish replacing my key',
};

export const newKeyTexts = { anew, deleted, lost };
