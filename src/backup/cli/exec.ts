/** `holdfast exec`: runs another backup program under the person's key. */
import { existsSync } from 'node:fs';
import { basename, delimiter, join, resolve } from 'node:path';
import type { Command } from 'commander';
import { endWaiting } from '#platform/prompts';
import { runWithPasswords } from '../device/backups/askpass.ts';
import { earlierToolsKey, passwordOf, toolsKey } from '../device/backups/tool-passwords.ts';
import { COMMAND_VARIABLES, HELPERS, OVERRIDING_VARIABLES, WRAPPERS } from './exec-tools.ts';
import { type CommonOptions, command, type UnlockOptions, withUnlockOptions } from './options.ts';
import { remindOwner } from './reminders.ts';
import { endWithRisks, withRisks } from './risks.ts';
import { inAccount, unlockOf } from './unlock.ts';

interface Options extends CommonOptions, UnlockOptions {
  readonly repository: string;
  readonly keep?: boolean;
  readonly earlier?: number;
}

export function exec(): Command {
  return withUnlockOptions(
    command(
      'exec',
      'run restic, borg, rclone, kopia or duplicity with a password derived from your backup key',
      'holdfast exec -- restic -r /mnt/usb/restic init',
      'holdfast exec --keep -- borg create /mnt/usb/borg::{now} ~/Documents',
      'holdfast exec -- bash          # a shell in which all of them have their passwords',
      `holdfast exec -- sh -c 'gocryptfs -extpass "$HOLDFAST_PASSWORD_COMMAND" -extpass gocryptfs ~/Vault ~/Open'`,
    ),
  )
    .argument('<program...>', 'the program and its arguments')
    .option(
      '--repository <name>',
      'a name of your own for one of several repositories: each name has its own password',
      '',
    )
    .option('--keep', 'keep the key for such programs on this device, and ask for nothing the next time')
    .option(
      '--earlier <number>',
      'use the passwords from before your last new backup key (1), or the one before it (2)',
      Number,
    )
    .passThroughOptions()
    .action(
      async (program: [string, ...string[]], { repository, keep = false, earlier, ...options }: Options) => {
        const how = unlockOf(options);
        const { result: key, risks } = await inAccount(options, async (session) => {
          const getting =
            earlier === undefined ? toolsKey(session, how, keep) : earlierToolsKey(session, how, earlier);
          return withRisks(session, getting);
        });
        endWaiting();
        const passwordFor = (tool: string) => passwordOf(key, tool, repository);
        const exitCode = await runWithPasswords(
          program,
          passwordFor,
          { ...HELPERS, ...wrappersFor(program[0]) },
          (print) => {
            const env: NodeJS.ProcessEnv = { ...process.env, HOLDFAST_PASSWORD_COMMAND: print };
            for (const name of OVERRIDING_VARIABLES) delete env[name];
            for (const [tool, name] of Object.entries(COMMAND_VARIABLES)) env[name] = `${print} ${tool}`;
            return env;
          },
        );
        endWithRisks(risks);
        // The program's own failure is the more urgent news.
        if (exitCode !== 0) process.exitCode = exitCode;
        await remindOwner(options);
      },
    );
}

/**
 * Returns a wrapper script for each installed program.
 * @param given the name or path of the program to run
 */
function wrappersFor(given: string): Record<string, string> {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  const found = Object.entries(WRAPPERS).map(([name, script]) => {
    const places =
      basename(given) === name && given !== name
        ? [resolve(given)]
        : folders.map((folder) => join(folder, name));
    const program = places.find((path) => existsSync(path));
    return program === undefined ? [] : [[name, script(program)] as const];
  });
  return Object.fromEntries(found.flat());
}
