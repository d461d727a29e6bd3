/**
 * Runs the commands of "Restore a fleet" of docs/operate/restore.md for the pinned fleet of the production guide,
 * and counts its commands and prompts. `doctor` is asked between the steps.
 * @needs build
 */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { builtRelease } from '../built-release.ts';
import { isLong } from '../sweep.ts';
import { type Machine, pathWithCommand, user } from './machines.ts';
import { codeBlocks, commandsUnder, indentedCommand } from './pages.ts';
import { commandsOf, GUIDE, NODES, PATIENT, ProductionFleet, SITES } from './production-fleet.ts';
import { onLastRelease } from './released-device.ts';
import { whyNoSandbox } from './sandbox.ts';
import { moveToLoopback } from './trial-deployment.ts';

const PAGE = 'docs/operate/restore.md';
const [begin = '', ...atHost] = ['1.', '2.'].flatMap((step) => commandsUnder(PAGE, step));
const [finish = '', ...further] = commandsUnder(PAGE, '3.');

test('a restore takes three commands, and the hosts are installed with the usual one', () => {
  expect([atHost, further]).toEqual([[`${commandsOf('5.')[0]} --force`], []]);
});

const obstacle = await whyNoSandbox();

describe('the runbook for a restore', { timeout: 1_500_000 }, () => {
  let fleet: ProductionFleet;
  let operator: Machine;
  let hasFailed = false;
  let promptsBefore = 0;
  const file = parse(codeBlocks(GUIDE, 'yaml')[0]!);

  const prompts = (): number => [operator, ...fleet.hosts].reduce((sum, machine) => sum + machine.prompts, 0);
  const invocations = () => Promise.all(fleet.hosts.map((host) => host.invocations()));
  const doctor = async (): Promise<string> => (await operator.try('holdfast doctor')).screen;
  const doctorAt = async (site: number): Promise<string> =>
    (await fleet.host(site).try('holdfast doctor /etc/holdfast/node.json')).screen;
  const waiting = (message: string) => ({ code: 6, screen: expect.stringContaining(message) });

  function saveFile(spare: object | undefined): void {
    const sites = file.sites.map((site: object) => ({ ...site, spare }));
    writeFileSync(
      fleet.vault('holdfast.yaml'),
      stringify({ ...file, sites }, { aliasDuplicateObjects: false }),
    );
  }

  /** The nodes learn of spares, and copy shares for them, in the background. */
  async function takeSnapshot(): Promise<void> {
    const command = `rm -f monday.snapshot; ${indentedCommand(PAGE, 'holdfast deploy snapshot')}`;
    await expect.poll(() => operator.type(command), PATIENT).not.toContain('warning');
  }

  async function loseTokens(sites: readonly number[]): Promise<void> {
    for (const site of sites)
      await fleet
        .host(site)
        .type('systemctl stop holdfast-server holdfast-core && rm -r /var/lib/holdfast/tokens/* ~/node-?');
  }

  beforeEach(({ skip, onTestFailed }) => {
    skip(obstacle !== undefined, obstacle);
    skip(hasFailed, 'an earlier step failed');
    onTestFailed(() => {
      hasFailed = true;
    });
  });
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    fleet = await ProductionFleet.create();
    ({ operator } = fleet);
    await Promise.all(fleet.hosts.map((host) => host.boot()));
  });
  afterAll(() => fleet?.close());

  test('a user stores a key, and a restore is refused while the fleet works', async () => {
    const release = builtRelease(operator.home);
    cpSync(release, fleet.vault(basename(release)));
    await operator.type(`export PATH='${pathWithCommand(operator.home)}' && cd ~/vault`);
    const [observerKey = '', init = ''] = commandsOf('2.');
    file.people.observers[0].key = (await operator.type(observerKey)).trim();
    expect(await operator.type(init)).toContain('only for a trial');
    file.people.operator.key = parse(readFileSync(fleet.vault('holdfast.yaml'), 'utf8')).people.operator.key;
    Object.assign(file, { release: basename(release), pages: 1 });
    file.login.issuer = fleet.provider.issuer;
    moveToLoopback(file.sites, fleet.ports);
    for (const name of NODES) file.machines[name] = { ssh: `${name}.example.org` };
    saveFile({ module: 'softhsm' });
    await fleet.type(commandsOf('3.')[0]!);
    await fleet.installAll();
    await operator.type('mkdir ~/Documents && echo "Dear Bob" >~/Documents/letter.txt');
    for (const line of commandsOf('6.')) await operator.type(line, user());
    await takeSnapshot();
    expect((await operator.try(begin)).screen).toContain('these nodes are ready');
  });

  test('step 1 runs one ceremony that needs no blank token, and repeating it asks for nothing', async () => {
    await loseTokens(SITES);
    saveFile(undefined);
    expect(await doctorAt(0)).toMatch(/next: Connect the token.*deploy restore/);
    promptsBefore = prompts();
    expect(await operator.try(begin, fleet.room.person)).toEqual(
      waiting('holdfast deploy apply node-3 --force'),
    );
    expect(await operator.try(begin)).toEqual(waiting('holdfast deploy apply node-1 --force'));
  });

  test('during step 2, doctor names the hosts that still need installing, and then the next command to run', async () => {
    await fleet.apply('holdfast deploy apply node-1 --force --yes', 6);
    await fleet.until(0, 'resync-waits');
    expect(await doctorAt(0)).toContain('This host has the approval of a restore');
    expect(await doctor()).toMatch(
      /next: Run "holdfast deploy apply node-2 .*apply node-3 .*Then run: holdfast deploy restore/,
    );
    await fleet.apply(`${atHost[0]} --yes`, 6);
    await fleet.until(2, 'is no full voter');
    expect(await doctorAt(2)).toContain('This host has the approval of a restore');
    const screen = await doctor();
    expect(screen).toContain(`next: Run: ${begin}`);
    expect(screen).not.toMatch(/Readmit|Wait:/);
  });

  test('step 3 restarts no node, and the key opens', async () => {
    const before = await invocations();
    expect(await operator.type(finish)).toContain('The fleet is restored');
    await fleet.allVote();
    expect(prompts() - promptsBefore).toBe(24);
    expect(await invocations()).toEqual(before);
    expect(await operator.type(begin)).toContain('restored already');
    expect(await doctor()).toMatch(
      /only for a trial.*error +files of node-1.*deploy apply node-1.*holdfast deploy spare node-1/s,
    );
    await fleet.useNewDevice();
    await fleet.expectBackupOpens();
  });

  // The long tests need the hosts' earlier files. They restore the fleet twice more, in less usual ways.
  if (!isLong) {
    test('apply installs the changed entry, and doctor then finds no difference on the nodes', async () => {
      await fleet.apply(`holdfast deploy apply ${NODES.join(' ')}`);
      expect((await doctor()).match(/^ok +files of node-\d/gm)).toHaveLength(NODES.length);
    });
    return;
  }

  test('a client of the last release recovers the key while no site has a spare', async () => {
    const onDevice = onLastRelease(operator);
    await onDevice('setup --profile clients/profile.json');
    expect(await onDevice('restore ~/backups --to ~/restored-by-last-release')).toContain('Passcode');
  });

  test('at its next start a node rejoins as usual, although its fleet entry still lists the readmission', async () => {
    expect(await doctorAt(0)).toMatch(/spare of node-1: none.*deploy spare node-1/);
    await fleet.host(0).type('systemctl restart holdfast-core holdfast-server');
    await fleet.unlock(0);
    await fleet.allVote();
    const events = (await fleet.host(0).journal('holdfast-core')).match(/"(rejoined|readmitted)"/g);
    expect(events?.at(-1)).toBe('"rejoined"');
  });

  test('the sites get their next spares', async () => {
    saveFile({ module: 'softhsm' });
    const [spare = ''] = commandsUnder(PAGE, 'After a restore');
    for (const site of SITES) await fleet.typeAt(site, [`${spare} ${fleet.softHsmOption(site)}`]);
    await fleet.installAll();
    expect(await doctor()).toContain('next: Run "holdfast deploy snapshot today.snapshot"');
    await takeSnapshot();
  });

  test('the commands of release 0.5 restore the fleet again, and repeating them discards no spare', async () => {
    const replace = 'holdfast deploy replace node-1 --dead';
    const restore = 'holdfast deploy restore monday.snapshot';
    await loseTokens(SITES);
    for (const site of SITES) {
      await fleet.typeAt(site, [replace]);
      await fleet.installInQuarantine(site);
    }
    for (const site of SITES) await fleet.until(site, 'is no full voter');
    expect((await operator.try(replace)).screen).toContain('opens no earlier snapshot');
    expect(await doctor()).toMatch(/this successor.*deploy restore/);
    expect(await doctorAt(0)).toContain('do not readmit it');
    expect(await operator.try(restore)).toEqual(waiting('Install the folders'));
    for (const site of SITES) await fleet.installInQuarantine(site);
    for (const site of SITES) await fleet.until(site, 'resync-waits');
    await operator.type(restore);
    await fleet.allVote();
    expect((await operator.try(replace)).screen).toContain('opens no earlier snapshot');
    await fleet.expectBackupOpens();
    await takeSnapshot();
  });

  test('a surviving site and one spare continue when the other spare does not start', async () => {
    await loseTokens([0, 1]);
    const first = begin.replace(' node-3', '');
    expect(await operator.try(first, fleet.room.person)).toEqual(waiting('node-3 lacks the approval'));
    await fleet.installInQuarantine(0);
    await fleet.until(0, 'resync-waits');
    const second = first.replace('node-2', '--without node-2');
    expect(await operator.try(second)).toEqual(waiting('node-1 does not show the latest approval'));
    await fleet.apply('holdfast deploy apply node-1 node-3 --force --wait 20', 6);
    await operator.type(`${second} --wait`);
    await fleet.expectBackupOpens();
  });

  test('the absent site joins later', async () => {
    await fleet.install(1);
    await fleet.allVote();
    expect(await doctor()).toContain('all sites are back');
    await operator.type('holdfast deploy restore monday.snapshot');
    expect(readFileSync(fleet.vault('hosts/node-1/etc/fleet-entry.json'), 'utf8')).not.toContain('absent');
    await fleet.without(0, () => fleet.expectBackupOpens());
  });
});
