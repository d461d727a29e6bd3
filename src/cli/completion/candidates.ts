/** Finds what may come next on a command line, from commander's definitions of the commands. */
import { type Command, Help, type Option } from 'commander';

export interface Candidate {
  readonly word: string;
  readonly description: string;
}

/** The parser's state after the fully typed words of a command line. */
interface Position {
  readonly command: Command;
  /** How many positional arguments have been typed for the command. */
  readonly operands: number;
  /** The option whose value comes next. */
  readonly option?: Option | undefined;
  /** Whether `--` has ended the options. */
  readonly isLiteral?: boolean;
}

const help = new Help();

const optionOf = (command: Command, flag: string): Option | undefined =>
  command.options.find(({ long, short }) => flag === long || flag === short);

function advance(position: Position, word: string): Position {
  const { command, operands, option, isLiteral } = position;
  if (option !== undefined) return { command, operands };
  if (isLiteral || word === '--') return { ...position, isLiteral: true };
  if (word.startsWith('-')) {
    const named = optionOf(command, word);
    return { ...position, option: named?.required ? named : undefined };
  }
  if (operands === 0 && command.commands.length > 0) {
    if (word === 'help') return position;
    const subcommand = command.commands.find((command) =>
      [command.name(), ...command.aliases()].includes(word),
    );
    if (subcommand !== undefined) return { command: subcommand, operands: 0 };
  }
  return { command, operands: operands + 1 };
}

const valuesOf = (choices: readonly string[] = [], prefix = ''): Candidate[] =>
  choices.map((choice) => ({ word: prefix + choice, description: '' }));

function allowedAt({ command, operands, option, isLiteral }: Position, typed: string): Candidate[] {
  if (isLiteral) return [];
  if (option !== undefined) return valuesOf(option.argChoices);
  const flag = /^(--[^=]+)=/.exec(typed)?.[1];
  if (flag !== undefined) return valuesOf(optionOf(command, flag)?.argChoices, `${flag}=`);
  if (typed.startsWith('-'))
    return help
      .visibleOptions(command)
      .map(({ long, short = '', description }) => ({ word: long ?? short, description }));
  const subcommands = operands === 0 ? help.visibleCommands(command) : [];
  return [
    ...subcommands.map((subcommand) => ({
      word: subcommand.name(),
      description: help.subcommandDescription(subcommand),
    })),
    ...valuesOf(command.registeredArguments[operands]?.argChoices),
  ];
}

/**
 * Returns the completions for the word that is being typed.
 * @param words the words after the name of `command`; the last is being typed, and may be empty
 * @returns nothing where any text may follow, such as a path
 */
export function candidatesFor(command: Command, words: readonly string[]): Candidate[] {
  const typed = words.at(-1) ?? '';
  const position = words.slice(0, -1).reduce(advance, { command, operands: 0 });
  return allowedAt(position, typed).filter(({ word }) => word.startsWith(typed));
}
