/** `holdfast contact add|list|remove|recover`. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import type { Contacts } from '#client';
import { plainLine, print, printJson, say } from '#platform/output';
import { askFor, askForNew, seconds } from '#platform/prompts';
import { systemClock } from '#protocol/base';
import { manageContacts, recoverByContacts } from '../device/account/contacts.ts';
import { contactLink, newContactCard } from '../device/contacts/link.ts';
import { describeSeconds } from '../device/format.ts';
import { type ConfirmOptions, confirmLoss, yesOption } from './confirm.ts';
import {
  type CommonOptions,
  command,
  group,
  homeOf,
  secretOption,
  type UnlockOptions,
  withUnlockOptions,
} from './options.ts';
import { inAccount, unlockOf } from './unlock.ts';

export function contact(): Command {
  const about = 'manage recovery contacts: people who can help you to get back in, after a waiting time';
  return group('contact', about, add(), list(), remove(), recover());
}

interface ChangeOptions extends CommonOptions, UnlockOptions, ConfirmOptions {
  readonly needed?: number;
  readonly wait?: number;
}

const neededOption = (): Option =>
  new Option('--needed <number>', 'how many contacts must help from now on').argParser((text) => {
    if (!/^[1-5]$/.test(text)) throw new InvalidArgumentError('expected 1 to 5');
    return Number(text);
  });

function change(name: string, options: ChangeOptions, show?: (code: string) => void): Promise<Contacts> {
  const rules = { needed: options.needed, waitSeconds: options.wait, confirm: confirmLoss(options) };
  return inAccount(options, (session) =>
    manageContacts(session, unlockOf(options), { name, ...rules, ...(show && { show }) }),
  );
}

function describe({ names, needed, waitSeconds, ofEarlierKey }: Contacts): string {
  if (ofEarlierKey)
    return 'Your recovery contacts open an earlier backup key. Name them again: holdfast contact add NAME';
  if (names.length === 0) return 'You have no recovery contacts.';
  return `Recovery contacts: ${plainLine(names.join(', '))}. ${needed} must help, and a recovery waits ${describeSeconds(waitSeconds)}.`;
}

function add(): Command {
  return withUnlockOptions(
    command('add', 'name a contact, and print the code that they keep', 'holdfast contact add Bob'),
  )
    .argument('<name>', 'what you call them; the fleet cannot read it')
    .addOption(neededOption())
    .option('--wait <seconds>', 'how long a recovery waits, so that you can cancel it', seconds)
    .addOption(yesOption())
    .action(async (name: string, options: ChangeOptions) => {
      const { webClient, user } = await homeOf(options).load();
      const contacts = await change(name, options, (code) => {
        const link = webClient && contactLink(webClient, newContactCard(code, user, systemClock()));
        if (options.json) printJson({ code, ...(link && { link }) });
        else print(`\n  ${link ?? code}\n`);
      });
      say(`Give this to your contact. It is active. ${describe(contacts)}`);
    });
}

function list(): Command {
  return withUnlockOptions(
    command('list', 'list your contacts; asks for the passcode', 'holdfast contact list'),
  ).action(async (options: CommonOptions & UnlockOptions) => {
    const contacts = await inAccount(options, (session) => manageContacts(session, unlockOf(options)));
    if (options.json) printJson(contacts);
    else print(describe(contacts));
  });
}

function remove(): Command {
  return withUnlockOptions(
    command('remove', 'remove a contact; the others keep their codes', 'holdfast contact remove Bob'),
  )
    .argument('<name>', 'as `holdfast contact list` shows it')
    .addOption(neededOption())
    .addOption(yesOption())
    .action(async (name: string, options: ChangeOptions) => {
      const contacts = await change(name, options);
      if (options.json) printJson(contacts);
      else print(describe(contacts));
    });
}

function recover(): Command {
  return command(
    'recover',
    'ask for your key with the codes of contacts; after the waiting time, run it again to set a new passcode',
    'holdfast contact recover',
  )
    .addOption(secretOption('codes', 'the codes or links, in one line with commas between them,'))
    .addOption(secretOption('new-passcode', 'the new passcode'))
    .action(async (options: CommonOptions & { codesFd?: number; newPasscodeFd?: number }) => {
      const { codesFd, newPasscodeFd } = options;
      const ask = askFor("A contact's code or link", codesFd, '--codes-fd');
      const source = { ask: async () => splitCodes(await ask()), isInteractive: codesFd === undefined };
      const askNew = askForNew('New passcode', newPasscodeFd, '--new-passcode-fd');
      await inAccount(options, (session) => recoverByContacts(session, source, askNew));
      if (options.json) printJson({ recovered: true });
      else print('Your passcode is changed. Backups made so far open with the new one.');
    });
}

/** A comma in a sentence separates no codes. The vault finds those in a message. */
function splitCodes(text: string): readonly string[] {
  const parts = text.split(',');
  return parts.some((part) => /\S\s+\S/.test(part)) ? [text] : parts;
}
