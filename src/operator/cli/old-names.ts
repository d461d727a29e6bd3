/** `holdfast fleet`, which became `holdfast dev` and `holdfast operator`. */
import { Command } from 'commander';
import type { Commands } from '#platform/output';

const MOVED: Readonly<Record<string, readonly string[]>> = {
  dev: ['up', 'down', 'status', 'start', 'stop'],
  operator: ['publish', 'refresh', 'retire', 'evidence', 'shares'],
};

/**
 * Builds the alias `holdfast fleet`.
 * @param today today's commands by name. A release has no `dev`.
 * @param args the arguments. Only the group that they ask for is loaded.
 */
export async function fleet(today: Commands, args: readonly string[]): Promise<Command> {
  const group = new Command('fleet').description(
    'The old name of commands that are now in `holdfast dev` and `holdfast operator`',
  );
  const wanted = args[args.indexOf('fleet') + 1] ?? '';
  const asked = Object.entries(MOVED).filter(([, names]) => names.includes(wanted));
  for (const [home, names] of asked.length > 0 ? asked : Object.entries(MOVED))
    for (const command of (await today[home]?.load())?.commands ?? [])
      if (names.includes(command.name())) group.addCommand(command);
  return group;
}
