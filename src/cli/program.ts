/**
 * The command line of Holdfast. commands.ts lists all commands. This file prints their errors ("error: CODE:
 * what happened", and the next step) and sets the exit code (report.ts).
 */

import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { Command, CommanderError } from 'commander';
import { readArguments } from '#backup/commands';
import { EXIT, EXIT_CODES, exitCodeOf, plain, printError, say, watchOutput } from '#platform/output';
import { endWaiting, Stopped } from '#platform/prompts';
import { commands } from './commands.ts';
import { SHORT_HELP, withHelpAll } from './short-help.ts';

const SIMILAR_COMMANDS = `Commands that sound alike:
  "setup" prepares your device. "init" is an operator's first step to a fleet.
  "check" tests a backup, "verify" audits a fleet's published keys, and
  "doctor" finds faults in a fleet's configuration, hosts and nodes.`;

const MANUAL = `The manual, whose pages messages cite as docs/..., is in this folder:
  ${fileURLToPath(new URL('../../docs', import.meta.url))}`;

const newProgram = (): Command =>
  new Command('holdfast')
    .description('A key vault for end-to-end encrypted backups')
    .version(
      (
        JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as {
          version: string;
        }
      ).version,
    )
    // Sanitise commander's errors, because they quote arguments, which may be file names.
    .configureOutput({ outputError: (text, write) => write(plain(text)) })
    .configureHelp(SHORT_HELP)
    .showHelpAfterError('(--help says more)')
    // `restore` has a --version of its own.
    .enablePositionalOptions()
    .commandsGroup('More:')
    .helpCommand('help [command]', 'say how to use a command')
    .exitOverride()
    .addHelpText('after', `\n${SIMILAR_COMMANDS}\n\n${MANUAL}\n\n${EXIT_CODES}`);

async function addCommands(program: Command, args: readonly string[]): Promise<void> {
  const requested = args.find((word) => word !== 'help' && !word.startsWith('-'));
  for (const [heading, listed] of Object.entries(commands))
    for (const [name, { about, load }] of Object.entries(listed)) {
      // Load only the requested command. For the others, the help needs only their one-line descriptions.
      const command = name === requested ? inheriting(withHelpAll(await load()), program) : new Command(name);
      program.addCommand(command.summary(about).helpGroup(`${heading}:`));
    }
}

/**
 * Copies settings to all subcommands. Commander copies them only to commands that are created after the
 * settings.
 */
function inheriting(command: Command, parent: Command): Command {
  command.copyInheritedSettings(parent);
  warnOfRepeatedOptions(command, say);
  for (const subcommand of command.commands) inheriting(subcommand, command);
  return command;
}

export async function runProgram(): Promise<void> {
  watchOutput();
  try {
    const program = newProgram();
    const args = await readArguments();
    await addCommands(program, args);
    await withHelpAll(program).parseAsync(args, { from: 'user' });
  } catch (error) {
    endWaiting();
    if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? EXIT.ok : EXIT.usage;
    else if (error instanceof Stopped) {
      say('stopped: nothing is half done. You can run the command again.');
      process.removeAllListeners(error.signal);
      // End by the same signal, so that the parent process sees it: a shell ends its loop then.
      process.kill(process.pid, error.signal);
    } else {
      printError(error, process.argv.includes('--json'));
      process.exitCode = exitCodeOf(error);
    }
  }
}

const itemsOf = (value: unknown): unknown[] =>
  Array.isArray(value) || value instanceof Map || value instanceof Set ? [...value] : [value];

/** Whether an option's new value preserves the earlier one: it is equal, or is a collection that has grown. */
function keeps(now: unknown, before: unknown): boolean {
  const earlier = itemsOf(before);
  return isDeepStrictEqual(itemsOf(now).slice(0, earlier.length), earlier);
}

/**
 * Warns if an option is passed twice with different values, because the user may have meant both. The last value
 * wins, so that a wrapper's default can be overridden.
 */
export function warnOfRepeatedOptions(command: Command, warn: (text: string) => void): void {
  for (const option of command.options.filter(({ variadic }) => !variadic)) {
    let before: unknown;
    // Commander's own listener has stored the value by then.
    command.on(`option:${option.name()}`, () => {
      const now: unknown = command.getOptionValue(option.attributeName());
      if (before !== undefined && !keeps(now, before))
        warn(`warning: option '${option.flags}' is given twice with different values: the last one counts`);
      before = now;
    });
  }
}
