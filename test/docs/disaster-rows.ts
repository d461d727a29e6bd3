/** The table of docs/operate/disaster-recovery.md. Each row links to a section with its commands. */
import { commandsIn, indentedCommand, readPage, sectionOf } from './pages.ts';

const PAGE = 'docs/operate/disaster-recovery.md';
const [table = ''] = /(?:^\|.*\n)+/m.exec(readPage(PAGE)) ?? [];

/** The cells of each: what is lost, what to have kept, what to type, what it costs. */
export const ROWS: readonly string[][] = table
  .trim()
  .split('\n')
  .slice(2)
  .map((line) => line.slice(2, -2).split(' | '));

/**
 * A scenario that calls this must run the commands, and end with a key from before that opens.
 * @param host a section's commands for appliances follow the words "On appliances", if they differ
 */
export function commandsAfterLosing(lost: string, host: 'systemd' | 'appliance' = 'systemd'): string[] {
  const [, , link = ''] = ROWS.find(([first]) => first === lost) ?? [];
  const [, heading] = /^\[(.+?)\.?\]\(#/.exec(link) ?? [];
  if (heading === undefined) throw new Error(`${PAGE} has no row "${lost}" that links to a section`);
  const [forSystemd = '', forAppliances = forSystemd] = sectionOf(PAGE, heading).split(/^On appliances/m);
  return commandsIn(host === 'systemd' ? forSystemd : forAppliances);
}

/** The page's form of a command for a node on SoftHSM. @param folder where the host's state is mounted */
export const onSoftHsm = (command: string, folder: string): string =>
  indentedCommand(PAGE, `${command} --softhsm`).replace('/mnt/node-1', folder);
