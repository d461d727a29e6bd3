/** The texts of "I lost a device", a part of texts.ts. */
export const lostDeviceTexts = {
  title: 'I lost a device',
  lead: 'Replace your key, so that the lost device no longer controls your account.',
  points: [
    [
      'person',
      'First, sign that device out',
      'End its login in the settings of the account that you sign in with.',
    ],
    ['keypad', 'Choose a new passcode', 'It opens all your backups, old and new.'],
    ['paper', 'Make a new recovery code', 'Your old code, passkeys and contacts stop working.'],
  ] as const,
  ready: 'It is signed out',
  unlock: 'First, unlock',
  newest: 'If you were interrupted, try the new passcode that you chose then.',
  choose: 'Take one that you have never used: the lost device can reveal the old ones.',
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
  doneLead: 'Your new passcode opens all your backups. Your other devices will need it.',
  resumed: 'An earlier replacement is finished',
  resumedLead: 'No further key was made. If you have lost another device since then, replace it again.',
  again: 'Replace my key again',
  unreached:
    'An earlier vault does not answer, and a key that you replaced may still work there. Come back later.',
  ended: 'These no longer work',
  remains: 'Whoever has the lost device may still read the backups made so far.',
  unfinished: 'Replacing your key is not finished. The lost device may still control your account.',
  finish: 'Finish it',
};
