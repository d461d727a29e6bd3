/** `holdfast completion`: prints a shell's completion script, and lists candidates when that script asks. */
import { Command } from 'commander';
import { type Commands, print } from '#platform/output';
import { withHelpAll } from '../short-help.ts';
import { type Candidate, candidatesFor } from './candidates.ts';
import { SCRIPTS } from './scripts.ts';

/**
 * Creates the command `holdfast completion`.
 * @param groups all commands of the program
 */
export function completion(groups: readonly Commands[]): Command {
  const command = new Command('completion').description(
    'Print a script with which the Tab key completes commands, options and their values',
  );
  for (const [shell, script] of Object.entries(SCRIPTS))
    command
      .command(shell)
      .description(`print the script for ${shell}`)
      .action(() => print(script));
  command
    .command('candidates', { hidden: true })
    .argument('[words...]')
    .action(async (words: string[]) => {
      for (const { word, description } of await complete(command.parent ?? command, groups, words))
        print(`${word}\t${description.replace(/\s+/g, ' ')}`.trimEnd());
    });
  return command.addHelpText('after', '\nFor example, in ~/.bashrc:\n  eval "$(holdfast completion bash)"');
}

/** Returns the completions. Commands are loaded lazily, so this first loads the one that the first word names. */
async function complete(
  program: Command,
  groups: readonly Commands[],
  words: readonly string[],
): Promise<Candidate[]> {
  const [first, ...rest] = words;
  const listed = groups.flatMap((group) => Object.entries(group)).find(([name]) => name === first)?.[1];
  if (listed === undefined || rest.length === 0) return candidatesFor(program, words);
  return candidatesFor(withHelpAll(await listed.load()), rest);
}
