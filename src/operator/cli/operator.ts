/** `holdfast operator`: the operator's commands to publish fleets, and to inspect and maintain their nodes. */
import { Command } from 'commander';
import { account } from './operator/account.ts';
import { evidence } from './operator/evidence.ts';
import { page } from './operator/page.ts';
import { publishCommands } from './operator/publish.ts';
import { shares } from './operator/shares.ts';
import { snapshotCommands } from './operator/snapshot.ts';

export function operatorCommands(): Command {
  const group = new Command('operator').description('Publish fleets, and look after their nodes');
  for (const command of [
    ...publishCommands(),
    evidence(),
    page(),
    shares(),
    ...snapshotCommands(),
    account(),
  ])
    group.addCommand(command);
  return group.addHelpText(
    'after',
    `
Examples:
  holdfast operator page
  holdfast operator shares --metrics http://127.0.0.1:9464
  holdfast operator account --key ada.key --tenant acme --issuer https://login.acme.org --user carol --reason 'ticket 4711'`,
  );
}
