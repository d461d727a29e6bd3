/** Finds the commands that a message advises, and checks them with the CLI's own parser. */
import { Command, CommanderError } from 'commander';
import { commands } from '../../src/cli/commands.ts';
import { withHelpAll } from '../../src/cli/short-help.ts';

/** Stands for a part of a message that is computed. */
export const COMPUTED = '…';

/** Matches a command in quotes, or one that goes to the end of its line or sentence. */
const QUOTED = /"holdfast ((?:[^"\n])+)"/g;
const BARE =
  /(?<=^ *|: +|\| |&& |\(|[Rr]un )holdfast ([a-z].*?)(?=$|[.,;)](?: |$)| +[#|<>]| \d<| &&| {2}|\)| (?:again|there|where|with|on)\b)/gm;

/** A message may name a command without advising it, as in `what "holdfast ceremony attest" wrote`. */
const NAMED_BEFORE =
  /\b(what|that|from|of|by|as|after|after each|before|until|unlike|like|only|for|so) $|\($/i;
const NAMED_AFTER = /^ (again|does|in its folder|says|holds|printed|wrote|writes|was|with (its|the) )/;

export interface Advice {
  /** The command without `holdfast`. */
  readonly line: string;
  /** Whether the message only names it, so that it needs no arguments. */
  readonly isOnlyNamed: boolean;
}

export function commandsIn(message: string): Advice[] {
  const text = message.replace(/\\\n\s*/g, '');
  return [...text.matchAll(QUOTED), ...text.matchAll(BARE)].map(({ 0: match, 1: line = '', index }) => ({
    line,
    isOnlyNamed:
      NAMED_BEFORE.test(text.slice(0, index)) || NAMED_AFTER.test(text.slice(index + match.length)),
  }));
}

/** Keeps a command's grammar, and takes away all that it does, including the parsers of values, which may read files. */
function withoutEffects(command: Command): Command {
  const silent = () => undefined;
  command.exitOverride().configureOutput({ writeOut: silent, writeErr: silent });
  Object.assign(command, { _lifeCycleHooks: {} });
  for (const part of [...command.options, ...command.registeredArguments])
    if (part.argChoices === undefined) delete part.parseArg;
  if (Reflect.get(command, '_actionHandler')) command.action(silent);
  for (const subcommand of command.commands) withoutEffects(subcommand);
  return command;
}

const program = new Command('holdfast').enablePositionalOptions();
for (const { load } of Object.values(commands).flatMap((group) => Object.values(group)))
  program.addCommand(withHelpAll(await load()));
withoutEffects(withHelpAll(program));

const INCOMPLETE = /^commander\.(missingArgument|missingMandatoryOptionValue|optionMissingArgument|help)$/;

/** @returns the parser's error, or undefined if it accepts the command */
function whyRefused({ line, isOnlyNamed }: Advice): string | undefined {
  const words = (line.match(/'[^']*'|"[^"]*"|\S+/g) ?? []).map((word) => word.replace(/(?<=\w)…+$/, ''));
  try {
    program.parse(words, { from: 'user' });
    return undefined;
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    const isAccepted = error.exitCode === 0 || (isOnlyNamed && INCOMPLETE.test(error.code));
    return isAccepted ? undefined : error.message;
  }
}

/** Lists the commands in a message that would not run, each with the parser's error. */
export const badCommandsIn = (message: string): string[] =>
  commandsIn(message).flatMap((advice) => {
    const why = whyRefused(advice);
    return why === undefined ? [] : `holdfast ${advice.line}: ${why}`;
  });
