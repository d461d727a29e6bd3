/**
 * `holdfast key`: prints the backup key, which no other command does, and chooses whether this device keeps
 * it.
 */

import { type Command, Option } from 'commander';
import { print, printJson, say } from '#platform/output';
import { systemClock } from '#protocol/base';
import { adoptKey, exportAllKeys, exportKey, forgetKey, keepKey } from '../device/account/key.ts';
import { formatKey64 } from '../device/account/key64.ts';
import { formatDate, shortRecipient } from '../device/format.ts';
import {
  type BackupKey,
  identityOf,
  legacyIdentityOf,
  recipientOf,
  x25519IdentityOf,
} from '../format/key.ts';
import { type ConfirmOptions, confirmLoss, yesOption } from './confirm.ts';
import { type CommonOptions, command, type UnlockOptions, withUnlockOptions } from './options.ts';
import { inAccount, unlockOf } from './unlock.ts';

interface Options extends CommonOptions, UnlockOptions, ConfirmOptions {
  readonly digits?: true;
  readonly x25519?: true;
  readonly all?: true;
  readonly adopt?: true;
  readonly keep?: true;
  readonly forget?: true;
  readonly claim?: true;
}

export function key(): Command {
  return withUnlockOptions(
    command(
      'key',
      'print the backup key and the keys before it, for paper or for other tools',
      'holdfast key --digits',
      'holdfast key | age -d -i - /mnt/usb/VERSION/backup.tar.age | tar x',
    ),
  )
    .option('--digits', 'print 64 digits instead of an age identity')
    .option(
      '--x25519',
      'print the identities for backups made with --x25519, or by earlier releases, for age before 1.3',
    )
    .option('--all', 'with --json: list the earlier keys too')
    .addOption(
      new Option(
        '--adopt',
        "print no key, and let this device back up under the account's current one, as after a rotation",
      ).conflicts(['keep', 'forget']),
    )
    .option(
      '--keep',
      'keep the key on this device instead of printing it; any backup then also moves it to a newer fleet',
    )
    .option('--forget', 'remove what --keep stored on this device, including earlier keys')
    .addOption(yesOption())
    .option(
      '--claim',
      'print the claim that two people of your organisation need to reset your account, if a stranger registered it',
    )
    .action(async (options: Options) => {
      const { x25519, keep, forget, claim, all, adopt, json } = options;
      if (claim) return printClaim(options);
      if (forget) return forgetLocalKey(options);
      if (adopt) return adoptCurrentKey(options);
      if (keep) return keepKeyHere(options);
      const unlock = unlockOf(options);
      const keys = await inAccount(options, async (session) =>
        all || !json ? exportAllKeys(session, unlock) : [await exportKey(session, unlock)],
      );
      say('warning: anyone who sees this key can open all your backups; no passcode protects it any more');
      if (x25519) printX25519(keys, options);
      else if (json) await printKeysAsJson(keys, options);
      else await printSheet(keys, options);
    });
}

/** Writes a key as 64 digits, or as an identity for `age -i` from version 1.3 on. */
const textOf = (key: BackupKey, { digits }: Options): string =>
  (digits ? formatKey64(key) : identityOf(key)).reveal();

/** Prints the current key on the first line, for scripts. Comments are those of an age identity file. */
async function printSheet(keys: readonly BackupKey[], options: Options): Promise<void> {
  for (const [index, key] of keys.entries()) {
    print(textOf(key, options));
    const name = shortRecipient(await recipientOf(key));
    print(`# Above: ${index === 0 ? 'your backup key' : 'an earlier key'}, named ${name}`);
  }
  print(`# Printed on ${formatDate(systemClock())}. Print it again after a rotation or a reset.`);
  print('# To restore without the fleet: holdfast restore FROM --to FOLDER --key64');
}

async function printKeysAsJson(keys: readonly BackupKey[], options: Options): Promise<void> {
  const [current, ...earlier] = await Promise.all(
    keys.map(async (key) => ({
      [options.digits ? 'key64' : 'identity']: textOf(key, options),
      recipient: await recipientOf(key),
    })),
  );
  printJson(options.all ? { ...current, earlier } : current);
}

/** Prints the identities that open backups for X25519 alone, with `age -i` of any version. None is the backup key. */
function printX25519(keys: readonly BackupKey[], { json }: Options): void {
  const lines = keys.flatMap((key) => [x25519IdentityOf(key).reveal(), legacyIdentityOf(key).reveal()]);
  if (json) printJson({ identities: lines });
  else
    print(
      [
        '# These open backups made with --x25519 or by earlier releases. They are not your backup key.',
        ...lines,
      ].join('\n'),
    );
}

async function printClaim(options: Options): Promise<void> {
  const claim = await inAccount(options, ({ account }) => account.resetClaim());
  if (options.json) printJson({ claim });
  else print(claim);
}

async function adoptCurrentKey(options: Options): Promise<void> {
  const recipient = await inAccount(options, (session) => adoptKey(session, unlockOf(options)));
  if (options.json) printJson({ recipient });
  else print('This device backs up under the current key of your account.');
}

async function keepKeyHere(options: Options): Promise<void> {
  await inAccount(options, (session) => keepKey(session, unlockOf(options)));
  say('warning: anyone who gets the files of this device can open all your backups');
  if (options.json) printJson({ kept: true });
  else print('This device keeps your backup key. To undo it: holdfast key --forget.');
}

async function forgetLocalKey(options: Options): Promise<void> {
  const there = await inAccount(options, (session) => forgetKey(session, confirmLoss(options)), {
    keep: 'cancel-key',
  });
  if (options.json) printJson({ kept: false });
  else
    print(
      there
        ? 'This device does not keep your backup key any more.'
        : 'This device did not keep a backup key.',
    );
}
