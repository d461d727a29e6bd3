/** The texts of a reset, a part of texts.ts. */
import { describeSeconds } from '../device/format.ts';

export const resetTexts = {
  title: 'Reset your key',
  lead: (seconds: number | undefined) =>
    `A reset takes ${seconds === undefined ? 'some days' : describeSeconds(seconds)}. Until then, whoever can open your backups can cancel it.`,
  lost: 'Your old backups will be lost.',
  request: 'Request reset',
  finish: 'Finish reset',
  link: 'This link',
  keepLink: 'finishes it if this browser forgets your request. Keep it, and show it to nobody.',
  copyLink: 'Copy the link',
  linkLead: 'This link continues a reset. Go on only if you requested it yourself.',
  takeOver: 'Continue my reset here',
};
