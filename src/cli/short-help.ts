/**
 * `--help` lists only the commands for the usual setup: ordinary hosts, the deployment file and the backup command.
 * `--help-all` adds the rest. Only the printed help differs, so completion and suggestions know all commands.
 */
import { type Command, Help } from 'commander';

/** The commands that only `--help-all` lists, keyed by their parent command. */
export const ADVANCED_COMMANDS: Readonly<Record<string, readonly string[]>> = {
  holdfast: [
    ...['move', 'key', 'key64', 'accounts'],
    // Commands for the public log and for appliances.
    ...['log', 'witness', 'appliance'],
    // The files that `deploy` generates run these.
    ...['node', 'release'],
  ],
  'holdfast deploy': ['root', 'enrol', 'handover', 'build', 'observe', 'up', 'upgrade', 'tls-key'],
  'holdfast operator': [
    // Commands for the public log.
    ...['publish', 'refresh', 'recover-state', 'retire', 'evidence'],
    // The steps of `deploy snapshot`, `deploy drill` and `deploy restore`.
    ...['snapshot', 'report-drill', 'propose-restore', 'restore'],
  ],
  // `deploy` runs ceremonies without a parameter file, so most operators do not need these.
  'holdfast ceremony': ['plan', 'dry-run', 'script', 'rehearse', 'run'],
  'holdfast token': ['drill'],
  // Only the daily job uses `snapshots run`. People use `deploy snapshot`.
  'holdfast snapshots': ['run'],
};

const pathOf = (command: Command): string =>
  command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;

function formatShortHelp(command: Command, helper: Help): string {
  const advanced = ADVANCED_COMMANDS[pathOf(command)] ?? [];
  const listed = helper.visibleCommands(command).filter((below) => !advanced.includes(below.name()));
  const shortHelper: Help = Object.assign(Object.create(helper), { visibleCommands: () => listed });
  return Help.prototype.formatHelp.call(shortHelper, command, shortHelper);
}

/** The help settings of the program. Its commands inherit them. */
export const SHORT_HELP: Partial<Help> = { formatHelp: formatShortHelp };

/** Adds `--help-all` to the program or to one of its commands, if that has subcommands. */
export function withHelpAll(command: Command): Command {
  if (command.commands.length === 0) return command;
  const isShortened = [command.name(), `holdfast ${command.name()}`].some(
    (path) => path in ADVANCED_COMMANDS,
  );
  const option = command.createOption('--help-all', 'also list the commands for special cases');
  return command
    .addOption(option.hideHelp(!isShortened))
    .on('option:help-all', () => command.configureHelp({}).help());
}
