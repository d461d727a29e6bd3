/**
 * `holdfast passkey list|add|remove`. A terminal has no authenticator, and a passkey belongs to the domain of
 * a page. A passkey made on a page that this command serves would work nowhere else. So `add` opens the web
 * client, where the person signs in, and so does the option `--passkey` of every command that needs the
 * backup key (web-client.ts).
 */

import type { Command } from 'commander';
import { print, printJson } from '#platform/output';
import { printTable } from '#platform/table';
import { fail } from '#protocol/base';
import { listPasskeys, removePasskey } from '../device/account/methods.ts';
import { dismissAlerts } from '../device/account/status.ts';
import { type ConfirmOptions, confirmLoss, yesOption } from './confirm.ts';
import { type CommonOptions, command, group, type UnlockOptions, withUnlockOptions } from './options.ts';
import { inAccount, unlockOf } from './unlock.ts';
import { askWebClient } from './web-client.ts';

export function passkey(): Command {
  return group(
    'passkey',
    'manage passkeys, which open your backups without the passcode',
    list(),
    add(),
    remove(),
  );
}

function list(): Command {
  return command('list', 'list the passkeys of your account', 'holdfast passkey list').action(
    async (common: CommonOptions) => {
      const passkeys = await inAccount(common, listPasskeys);
      if (common.json)
        return printJson(
          passkeys.map(({ name, relyingParty, origins }) => ({ name, relyingParty, origins })),
        );
      if (passkeys.length === 0) return print('No passkey opens this account.');
      printTable(
        ['name', 'works at'],
        passkeys.map(({ name, origins }) => [name, origins.join(', ')].map((text) => ({ text }))),
      );
    },
  );
}

function add(): Command {
  return command(
    'add',
    'add a passkey to your account, in a browser on this computer',
    'holdfast passkey add',
  ).action(async (common: CommonOptions) => {
    const added = await inAccount(common, async (session) => {
      const names = async () => (await listPasskeys(session)).map(({ name }) => name);
      const before = await names();
      await askWebClient(session.home, 'passkey');
      const fresh = (await names()).filter((name) => !before.includes(name));
      // The account treats the web client as another device.
      const own = session.account.state.alerts.filter(
        (alert) => alert.kind === 'method-added' && fresh.some((name) => name === alert.name),
      );
      await dismissAlerts(session, own);
      return fresh;
    });
    if (added.length === 0) fail('passkey-refused', 'no passkey was added');
    if (common.json) return printJson({ added });
    for (const name of added)
      print(`Added "${name}". To use it: holdfast restore FROM --to FOLDER --passkey`);
  });
}

function remove(): Command {
  return withUnlockOptions(
    command(
      'remove',
      'remove a passkey from your account: it opens nothing any more',
      'holdfast passkey remove "blue YubiKey"',
    ),
  )
    .argument('<name>', 'its name, as `holdfast passkey list` shows it')
    .addOption(yesOption())
    .action(async (name: string, options: CommonOptions & UnlockOptions & ConfirmOptions) => {
      await inAccount(options, (session) =>
        removePasskey(session, name, unlockOf(options), confirmLoss(options)),
      );
      if (options.json) printJson({ removed: name });
      else
        print(`Removed "${name}". Delete it on the device that has it, too: it is no longer needed there.`);
    });
}
