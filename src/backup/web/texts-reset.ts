/** The texts for a person who starts over with a new key. */

const day = new Intl.DateTimeFormat('en', { dateStyle: 'medium', timeStyle: 'short' });

export const resetTexts = {
  title: 'Start over',
  lead: 'You get a new key after some days. Until then, whoever can open your backups can stop this.',
  lost: 'Nobody will ever open your old backups.',
  announce: 'Begin the waiting time',
  due: 'The waiting time is over. You can now give up your old key, and get a new one.',
  empty: 'Forget my old key',
  requested: (untilMs: number) => `Reset requested. You can finish it on ${day.format(untilMs)}.`,
  link: 'This link',
  keepLink: 'finishes it if this browser forgets your request. Keep it, and show it to nobody.',
  copyLink: 'Copy the link',
  linkEnded: 'This reset was cancelled or has expired, or the account has changed since.',
};
