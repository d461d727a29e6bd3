/** The texts about recovery contacts, a part of texts.ts. */
import { describeSeconds } from '../../device/format.ts';
import { fullDate, time } from './format.ts';

function codesOf(needed: number, of: number): string {
  if (of === 1) return 'the code of your contact';
  if (needed === 1) return `the code of any one of your ${of} contacts`;
  if (needed < of) return `the codes of any ${needed} of your ${of} contacts`;
  return `the codes of ${of === 2 ? 'both' : `all ${of}`} of your contacts`;
}

export const contactTexts = {
  contacts: {
    title: 'Recovery contacts',
    lead: 'Name up to five people who can help if you forget your passcode. They cannot open your backups.',
    rule: (needed: number, of: number, seconds: number) =>
      `To get back in, you need ${codesOf(needed, of)}. You then wait ${describeSeconds(seconds)}, so that you have time to stop anybody else who tries it.`,
    afterChange: (needed: number, of: number) =>
      of === 0
        ? 'You will have no recovery contacts.'
        : `To get back in, you will need ${codesOf(needed, of)}.`,
    earlier: 'Your earlier contacts open only an earlier key. A new contact replaces them.',
    name: 'Name of a new contact',
    together: (needed: number) => `From now on, require the codes of ${needed} contacts`,
    add: 'Add contact',
    give: (name: string) => `Give this to ${name}`,
    giveLead: 'Let them scan it, or send the link, or print it. You see it only now.',
    given: 'They have it',
    notYet: 'This code is not active until you press “They have it”.',
    unsaved: (name: string) =>
      `You did not finish adding ${name}, so that code is not active. Add them again.`,
    understood: 'OK',
    remove: (name: string) => `Remove ${name}?`,
    replace: (name: string) => `Replace the code of ${name}?`,
    codeEnds: 'The code that they have stops working.',
    changed: 'Your contacts were changed elsewhere, so nobody was removed. This is the list now.',
    about: (owner: string | undefined, service: string, date: string | undefined) =>
      `Helps ${owner ?? 'its owner'} back into their backups at ${service}${date ? ` · Made on ${fullDate(Date.parse(`${date}T12:00`))}` : ''}`,
    intact: 'The code is complete, with no typing errors.',
    damaged: 'This link is damaged',
    damagedLead: 'Its code is incomplete or mistyped. Ask the person who gave it to you for a new one.',
    qr: 'The link as a QR code',
    copy: 'Copy link',
    keep: 'You are a recovery contact',
    keepLead:
      'Keep this. Give it back only when the person who gave it to you asks, and you are sure that it is them.',
    ask: 'Ask my contacts',
    askLead: 'Ask them for the code or link that you gave them.',
    code: 'A contact’s code or link',
    useless: 'This code is not from one of your current contacts, or you have entered it already.',
    waiting: (untilMs: number) => `Asked. Continue in this browser on ${time(untilMs)}, with the same codes.`,
  },
};
