/** Provides what the users' commands share: the device's state folder, secret input and progress output. */

import { Command, InvalidArgumentError, Option } from 'commander';
import type { Policy } from '#client';
import { say } from '#platform/output';
import { askFor, beginWaiting, type Prompt, seconds, tellWaiting } from '#platform/prompts';
import { formatBytes } from '../device/format.ts';
import { DeviceHome } from '../device/home.ts';
import type { Progress } from '../device/ui.ts';
import { plainPath } from '../files/plain-path.ts';
import { stoppable } from './stoppable.ts';

export interface CommonOptions {
  readonly home?: string;
  readonly json?: true;
}

/**
 * Creates a command with a description and examples.
 * @param examples complete command lines
 */
export function command(name: string, description: string, ...examples: readonly string[]): Command {
  return new Command(name)
    .description(description)
    .option('--home <folder>', "where this device's state is kept (default: the platform's standard folder)")
    .option('--json', 'print JSON')
    .hook('preAction', beginWaiting)
    .addHelpText('after', `\n${examples.length > 1 ? 'Examples' : 'Example'}:\n  ${examples.join('\n  ')}`);
}

/** Makes a command that only has subcommands. */
export function group(name: string, description: string, ...commands: readonly Command[]): Command {
  const cmd = new Command(name).description(description);
  for (const subcommand of commands) cmd.addCommand(subcommand);
  return cmd;
}

export function homeOf({ home }: CommonOptions): DeviceHome {
  return new DeviceHome(home);
}

/**
 * Makes an option `--NAME-fd NUMBER`. The secret itself is never an option: other processes can read the
 * command line.
 */
export function secretOption(name: string, what: string): Option {
  return new Option(
    `--${name}-fd <number>`,
    `read ${what} from this file descriptor instead of asking`,
  ).argParser((text) => {
    if (!/^\d+$/.test(text)) throw new InvalidArgumentError('expected the number of an open file descriptor');
    return Number(text);
  });
}

export interface SecretOptions {
  readonly passcodeFd?: number;
  readonly recoveryCode?: true;
  readonly recoveryCodeFd?: number;
}

export interface UnlockOptions extends SecretOptions {
  readonly passkey?: true;
}

/** Adds the options of a command that recovers the backup key with any recovery method. */
export function withUnlockOptions(cmd: Command): Command {
  return withSecretOptions(cmd).option('--passkey', 'use a passkey instead, in a browser on this computer');
}

/**
 * Adds the options of a command that needs what the person types: the passcode, the recovery code, or both.
 */
export function withSecretOptions(cmd: Command): Command {
  return cmd
    .addOption(secretOption('passcode', 'the passcode'))
    .option('--recovery-code', 'ask for the recovery code instead of the passcode')
    .addOption(secretOption('recovery-code', 'the recovery code'));
}

export function askForRecoveryCode(fd: number | undefined): Prompt {
  return askFor('Recovery code', fd, '--recovery-code-fd');
}

export interface PolicyOptions {
  readonly coolingOff?: number;
  readonly grace?: number;
}

export function withPolicyOptions(cmd: Command): Command {
  return cmd
    .option(
      '--cooling-off <seconds>',
      'how long a stranger who wants to replace the passcode has to wait',
      seconds,
    )
    .option('--grace <seconds>', 'how long a locked key is kept before it is destroyed', seconds);
}

/** Returns what differs from the client's default policy. */
export const policyOf = ({ coolingOff, grace }: PolicyOptions): Partial<Policy> => ({
  ...(coolingOff !== undefined && { coolingOffSeconds: coolingOff }),
  ...(grace !== undefined && { graceSeconds: grace }),
});

const MIB = 1 << 20;

/** Shows how many bytes were stored or read, of how many. Stops the work at the next call after Ctrl-C. */
export function progress(): Progress {
  let stop: (() => void) | undefined;
  let total = 0;
  let isUpperBound = false;
  const setTotal = (bytes: number, isBound: boolean): void => {
    [total, isUpperBound] = [bytes, isBound];
  };
  return {
    log: say,
    ...(process.stderr.isTTY && { total: setTotal }),
    bytes(count, produced = count) {
      stop ??= stoppable();
      stop();
      const all = Math.max(total, produced);
      // Uploads go in parts, so the stored bytes always lag a little.
      const done = produced - count < 2 * MIB ? produced : count;
      const percent = Math.floor((100 * done) / Math.max(all, 1));
      tellWaiting(
        `${formatBytes(done)} of ${isUpperBound ? `at most ${formatBytes(all)}` : `${formatBytes(all)} (${percent}%)`}`,
      );
    },
  };
}

const PROBLEMS_SHOWN = 10;

/** Prints the first few problems with individual files. */
export function warnOfProblems(
  what: string,
  problems: readonly { readonly path: string; readonly why: string; readonly at?: string }[],
): void {
  for (const { path, why, at } of problems.slice(0, PROBLEMS_SHOWN))
    say(
      `warning: ${what}: ${path === '.' ? '' : `${plainPath(path)}: `}${why}${at === undefined ? '' : `. It is in ${plainPath(at)}`}`,
    );
  if (problems.length > PROBLEMS_SHOWN)
    say(`warning: ${what}: ${problems.length - PROBLEMS_SHOWN} more (--json names all)`);
}

/** The options of the commands that open a backup. */
export interface OpenOptions extends CommonOptions, UnlockOptions {
  readonly version?: string;
  readonly key64?: true;
  readonly key64Fd?: number;
}

export const usesKey64 = ({ key64, key64Fd }: OpenOptions): boolean =>
  key64 === true || key64Fd !== undefined;
