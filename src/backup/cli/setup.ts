/** `holdfast setup`. */
import type { Command } from 'commander';
import { readPublishedProfile } from '#platform/deployment';
import { print, printJson, say } from '#platform/output';
import { setUpDevice } from '../device/fleet/connect.ts';
import { type CommonOptions, command, homeOf } from './options.ts';

export function setup(): Command {
  return command(
    'setup',
    'choose the fleet that this device trusts, and who you are',
    'holdfast setup --profile profile.json --user alice',
  )
    .requiredOption(
      '--profile <file>',
      "the fleet's published profile: its pinned entry, and where access tokens come from",
    )
    .option('--user <name>', 'your name at the account service, unless you sign in there in a browser')
    .action(
      async ({ profile, user: named, ...common }: CommonOptions & { profile: string; user?: string }) => {
        const home = homeOf(common);
        const published = await readPublishedProfile(profile);
        const user = await setUpDevice(home, published, named, (url, code) => {
          say(
            `To sign in, open this page in any browser:\n\n  ${url}\n\nIt asks for this code, or shows it: ${code}`,
          );
        });
        if ((await home.load()).previous)
          say('Your backup key is still in the old fleet. Bring it to this one: holdfast move');
        if (common.json) printJson({ home: home.path });
        else
          print(
            `This device is set up for ${user} (${home.path}).\nNext: holdfast backup FOLDER --to TARGET, or holdfast restore FROM --to FOLDER.`,
          );
      },
    );
}
