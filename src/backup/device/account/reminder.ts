/** Reads the alert `passcode-reminder`. The web client runs this file too. */
import type { AccountAlert } from '#client';

/** Tells whether a reminder may ask. If the answer is a real guess, the account allows that only while all are left. */
export const mayAskForPasscode = ({ actions }: AccountAlert): boolean =>
  actions.includes('unlock') || actions.includes('checkPasscode');
