/** Flags and commands for a person's device that earlier releases had. */
import { type Command, Option } from 'commander';
import { print, printJson } from '#platform/output';
import { askForRecoveryCode, type CommonOptions, command, homeOf, secretOption } from './options.ts';
import { openBrowser, webClientOf } from './web-client.ts';

export interface ReplaceOptions {
  readonly replace?: true;
  readonly recoveryCodeFd?: number;
}

/**
 * `recovery-code generate` once needed the earlier code to replace it at once. Now the passcode is enough.
 */
export function withReplaceOptions(generate: Command): Command {
  return generate
    .addOption(
      new Option(
        '--replace',
        'ask for the earlier recovery code, and replace it only if that is right',
      ).hideHelp(),
    )
    .addOption(secretOption('recovery-code', 'the earlier recovery code').hideHelp());
}

export function askForEarlierCode({
  replace,
  recoveryCodeFd,
}: ReplaceOptions): ReturnType<typeof askForRecoveryCode> | undefined {
  return replace || recoveryCodeFd !== undefined ? askForRecoveryCode(recoveryCodeFd) : undefined;
}

/** `passkey use` led to the page that restores. Now every command takes `--passkey`. */
export function withPasskeyUse(passkey: Command): Command {
  const use = command(
    'use',
    'restore a backup with a passkey, in the web client',
    'holdfast passkey use',
  ).action(async (common: CommonOptions) => {
    const address = new URL('#restore', await webClientOf(homeOf(common))).href;
    if (common.json) return printJson({ address });
    print(`Sign in here: ${address}`);
    if (process.stdout.isTTY) openBrowser(address);
  });
  return passkey.addCommand(use, { hidden: true });
}
