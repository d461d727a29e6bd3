/** `holdfast dev`: a fleet on this machine, for development, tests and demonstrations. */

import { resolve } from 'node:path';
import { Command, Option } from 'commander';
import { HttpClient } from '#platform/http';
import { print, printJson, say } from '#platform/output';
import { type Cell, printTable } from '#platform/table';
import { fail, NO_ID } from '#protocol/base';
import type { ReportedEvent } from '../dev/accounts/notices.ts';
import { adviceForPhones, writeAppProfile } from '../dev/fleet/apps.ts';
import { createFleet } from '../dev/fleet/create.ts';
import { type Stopped, stop } from '../dev/fleet/processes.ts';
import {
  prepareSpares,
  publishTokens,
  type ReplaceOptions,
  replaceNode,
  startSpares,
} from '../dev/fleet/replace.ts';
import { startFleet, startMember, stopFleet } from '../dev/fleet/start.ts';
import { type FleetStatus, fleetStatus, type MemberStatus } from '../dev/fleet/status.ts';
import { runVm } from '../dev/fleet/vm.ts';
import { memberOf, requireLayout } from '../local/layout.ts';
import { readRehearsal } from '../local/rehearsal.ts';
import {
  folderOption,
  hostOption,
  moduleOption,
  nodesOption,
  originOption,
  portsOption,
  showStepProgress,
} from './dev/options.ts';
import { requireSoftHsm, requireSoftwareTpm } from './dev/prerequisites.ts';

interface Common {
  readonly dir: string;
  readonly json?: true;
}

interface UpOptions extends Common {
  readonly nodes?: number;
  readonly ports?: number;
  readonly host?: string;
  readonly login?: string;
  readonly origin?: string[];
  readonly webhook?: string | false;
  readonly guessDelays?: boolean;
  readonly pinned?: true;
  readonly module?: string[];
  readonly appliance?: string;
  readonly image?: string;
  readonly custody?: 'tpm';
}

export function devCommands(): Command {
  const group = new Command('dev').description(
    'Run a fleet on this machine, for development: SoftHSM stands in for HSMs, so it protects nothing',
  );
  const command = (name: string, description: string): Command =>
    group.command(name).description(description).addOption(folderOption()).option('--json', 'print JSON');

  command('up', 'make the fleet if there is none, start what does not run, wait until all are ready')
    .addOption(nodesOption())
    .addOption(portsOption())
    .addOption(hostOption().conflicts(['appliance', 'image', 'custody']))
    .addOption(
      new Option(
        '--login <file>',
        "also trust your own login from now on: JSON, as one of the nodes' tenants[].accountServices",
      ).conflicts('custody'),
    )
    .addOption(originOption())
    .option('--webhook <url>', 'post notices to your backend from now on: https, or http to this machine')
    .option('--no-webhook', 'post them to the fleet\'s own service again, for "dev events"')
    .option(
      '--guess-delays',
      'from now on, make guesses wait as in production: a minute after four wrong ones, and hours after six',
    )
    .option('--no-guess-delays', 'let no guess wait, as in a new fleet')
    .addOption(moduleOption())
    .option('--pinned', 'make a new fleet without a log: people get the fleet entry in a file')
    .addOption(
      new Option('--appliance [n]', 'run the first n nodes of a new fleet as appliances, in QEMU')
        .choices(['1', '2', '3', '4', '5', '6', '7'])
        .preset('1')
        .conflicts('module'),
    )
    .addOption(
      new Option('--image <folder>', 'their image (default: one of the last commit)').implies({
        appliance: '1',
      }),
    )
    .addOption(
      new Option(
        '--custody <who>',
        'rehearse a new fleet in TPM custody, with spares, on software TPMs (default size: 3 nodes)',
      )
        .choices(['tpm'])
        .conflicts(['pinned', 'module', 'appliance', 'image']),
    )
    .action(async (options: UpOptions) => showStatusForApps(await up(options), options.json));
  command('down', 'stop everything; the fleet stays as it is and can come up again').action(
    async ({ dir, json }: Common) => {
      showStopped(await stopFleet(resolve(dir)), json);
    },
  );
  command('status', 'show what is running, what is ready, and what each node reports').action(
    async ({ dir, json }: Common) => {
      showStatus(await fleetStatus(requireLayout(resolve(dir))), json);
    },
  );
  command('events', 'list the account events that the nodes sent to the account service').action(
    ({ dir, json }: Common) => showEvents(resolve(dir), json),
  );
  command('start', 'start one of its programs')
    .argument('<name>', 'node-1, node-2, ..., accounts, witness or third-party')
    .option('--heal', 'rebuild a lost store from the other nodes before voting')
    .option('--resync', 'if its token is in quarantine, take the counters of the other nodes and vote again')
    .action(async (name: string, { dir, json, heal, resync }: Common & { heal?: true; resync?: true }) => {
      const flags = [...(heal ? ['--heal'] : []), ...(resync ? ['--resync'] : [])];
      const layout = requireLayout(resolve(dir));
      showStatus(await startMember(layout, memberOf(layout, name), ...flags), json);
    });
  command('stop', 'stop one of its programs')
    .argument('<name>', 'node-1, node-2, ..., accounts, witness or third-party')
    .option('--kill', 'kill it at once, as a power cut would')
    .action(async (name: string, { dir, json, kill }: Common & { kill?: true }) => {
      const layout = requireLayout(resolve(dir));
      showStopped(new Map([[name, await stop(memberOf(layout, name), kill)]]), json);
    });
  group.command('vm <file>', { hidden: true }).action(runVm);
  group
    .command('host <file>', { hidden: true })
    .action(async (file: string) => (await import('../dev/simulation/host.ts')).runHost(file));
  // This hidden command is for scripts/container/container-trial, where other containers run the fleet.
  group
    .command('create', { hidden: true })
    .addOption(folderOption())
    .addOption(nodesOption())
    .addOption(portsOption())
    .action(async ({ dir, nodes, ports }: UpOptions) => {
      await createFleet(resolve(dir), nodes, showStepProgress, 'pinned', ports);
      writeAppProfile(requireLayout(resolve(dir)));
    });
  const progress = { report: showStepProgress, say };
  command('spare', 'make a spare token for each of these running nodes, and wait until it has their shares')
    .argument('<node...>', 'node-1, node-2, ...')
    .action(async (names: string[], { dir, json }: Common) => {
      refuseAppliances(dir, names);
      await prepareSpares(resolve(dir), names, progress);
      showStatusForApps(await publishTokens(resolve(dir), progress), json);
    });
  command('replace', "destroy a node's token and store, and wait until its spare votes in its place")
    .argument('<node>', 'node-1, node-2, ...')
    .option('--dead', 'as after a fire: the old token is lost, and cannot prove that it is destroyed')
    .option('--lose-shares', 'with --dead: go on although the spare lacks shares of the old token')
    .action(async (name: string, { dir, json, ...options }: Common & ReplaceOptions) => {
      refuseAppliances(dir, [name]);
      await replaceNode(resolve(dir), name, options, progress);
      showStatusForApps(await publishTokens(resolve(dir), progress), json);
    });
  command(
    'start-spare',
    'destroy the tokens and stores of stopped nodes, and start their spares for a restore',
  )
    .argument('<node...>', 'node-1, node-2, ...')
    .action(async (names: string[], { dir, json }: Common) => {
      refuseAppliances(dir, names);
      await startSpares(resolve(dir), names, progress);
      showStatus(await fleetStatus(requireLayout(resolve(dir))), json);
    });
  return group.addHelpText(
    'after',
    `
Examples:
  holdfast dev up                      5 nodes in .holdfast
  holdfast dev up --nodes 3 --pinned --dir /tmp/fleet
  holdfast dev up --nodes 3 --module softhsm,opencryptoki,nss --dir /tmp/mixed
  holdfast dev up --nodes 3 --host 192.168.1.20 --login login.json
  holdfast dev up --origin http://localhost:5173
  holdfast dev up --webhook http://127.0.0.1:8080/holdfast-events --guess-delays
  holdfast dev up --nodes 3 --appliance
  holdfast dev up --custody tpm --dir /tmp/rehearsal
  holdfast dev status --json
  holdfast dev events
  holdfast dev stop node-2 --kill      and see the others go on
  holdfast dev start node-2
  holdfast dev spare node-2
  holdfast dev replace node-2 --dead
  holdfast dev down`,
  );
}

async function up({
  nodes,
  ports,
  host,
  login,
  origin,
  webhook,
  guessDelays,
  dir,
  pinned,
  module,
  appliance,
  image,
  custody,
}: UpOptions): Promise<FleetStatus> {
  const folder = resolve(dir);
  const choices = { size: nodes, firstPort: ports, modules: module, say };
  const appliances = appliance ? { count: Number(appliance), image: image && resolve(image) } : undefined;
  if (custody === undefined && readRehearsal(folder) === undefined) {
    requireSoftHsm();
    const mode = pinned ? 'pinned' : 'over-the-air';
    return startFleet(folder, {
      ...choices,
      address: host,
      loginFile: login && resolve(login),
      origins: origin,
      webhook,
      guessDelays,
      mode,
      appliances,
      report: showStepProgress,
    });
  }
  if ([host, login, origin, webhook, guessDelays].some((option) => option !== undefined))
    fail(
      'configuration',
      'a fleet in TPM custody takes neither --host nor --login, --origin, --webhook or --guess-delays',
    );
  requireSoftwareTpm();
  // These modules are imported on demand, so that other fleets start sooner.
  const { startRehearsal } = await import('../dev/rehearsal/up.ts');
  const { holdFirstCeremony } = await import('./deploy/steps.ts');
  return startRehearsal(folder, { ...choices, hosts: appliances, holdCeremony: holdFirstCeremony });
}

function refuseAppliances(dir: string, names: readonly string[]): void {
  if (readRehearsal(resolve(dir)) !== undefined)
    fail(
      'not-allowed',
      'this fleet is in TPM custody and has its spares: use "holdfast deploy" in its folder',
    );
  const found = requireLayout(resolve(dir)).nodes.find(
    ({ name, isAppliance }) => isAppliance && names.includes(name),
  );
  if (found)
    fail('not-allowed', `the token of ${found.name} is inside its appliance, where no ceremony reaches it`);
}

/** Explains the states in which a node runs but does not vote. */
const HINTS: Readonly<Record<string, string>> = {
  quarantined:
    'its token was rolled back: it answers certified attempts, and votes only on what was registered since',
  replaced: 'a successor has taken the place of its token: stop it',
  starting:
    'it votes once enough voting nodes, or all other nodes, have told it what they know of its token: start them',
};

function showStatus(status: FleetStatus, json: true | undefined): void {
  for (const { name, membership } of status.members) {
    const hint = membership === undefined ? undefined : HINTS[membership];
    if (hint !== undefined) say(`note: ${name} is ${membership}: ${hint}`);
  }
  if (json) {
    printJson(status);
    return;
  }
  printTable(
    ['NAME', 'PROCESS', 'READY', 'MEMBERSHIP', 'SEQUENCE', 'IN REACH', 'CODE', 'ADDRESS'],
    status.members.map(row),
  );
  const pinned =
    status.rootFile === undefined
      ? `Fleet entry for clients: ${status.entryFile}`
      : `Root for clients:        ${status.rootFile}`;
  say(`${pinned}\nTheir TLS authority:     ${status.authorityFile}`);
  if (status.vaultPage !== undefined) say(`Web client:              ${status.vaultPage}`);
}

/**
 * Rewrites the apps' profile and shows the status, after a command that may have changed the fleet's keys or
 * certificates.
 */
function showStatusForApps(status: FleetStatus, json: true | undefined): void {
  const layout = readRehearsal(status.folder) === undefined ? requireLayout(status.folder) : undefined;
  if (layout !== undefined) writeAppProfile(layout);
  showStatus(status, json);
  if (layout !== undefined && !json) say(adviceForPhones(layout));
}

function row({
  name,
  pid,
  ready,
  why,
  membership,
  sequence,
  inReach,
  quorum,
  measurement,
  url,
}: MemberStatus): Cell[] {
  return [
    { text: name },
    pid === undefined ? { text: 'down', colour: 'red' } : { text: `${pid}` },
    ready ? { text: 'yes', colour: 'green' } : { text: 'no', colour: 'red' },
    { text: membership ?? '-', ...(membership === 'quarantined' && { colour: 'red' as const }) },
    { text: sequence ?? '-' },
    { text: inReach === undefined ? '-' : `${inReach}, needs ${quorum}` },
    codeCell(measurement),
    { text: pid !== undefined && why !== undefined ? `${url} (${why})` : url },
  ];
}

/** Formats the measurement that a node reports. The node could lie: it is for comparison, not proof. */
function codeCell(measurement: string | undefined): Cell {
  if (measurement === undefined) return { text: '-' };
  return measurement === NO_ID
    ? { text: 'DEVELOPMENT', colour: 'yellow' }
    : { text: measurement.slice(0, 12) };
}

function showStopped(stopped: ReadonlyMap<string, Stopped>, json: true | undefined): void {
  if (json) printJson(Object.fromEntries(stopped));
  else for (const [name, how] of stopped) print(`${name}: ${how}`);
}

/**
 * Prints the events that the account service has received.
 * @throws `unreachable` if it does not run
 */
async function showEvents(folder: string, json: true | undefined): Promise<void> {
  const { accounts, nodes } = requireLayout(folder);
  const { body } = await new HttpClient()
    .read(`${accounts.url}/events`)
    .catch((error: unknown) =>
      fail('unreachable', 'the account service of this fleet does not run: holdfast dev up', {}, error),
    );
  const events = JSON.parse(body.toString()) as readonly ReportedEvent[];
  if (json) return printJson(events);
  if (events.length === 0) return print('Nothing happened to any account since the account service started.');
  printTable(
    ['TIME', 'PERSON', 'EVENT', 'METHOD', 'TOLD BY'],
    events.map(({ time, person, event, way: method, attempt, skipped, nodes: by }) =>
      [
        new Date(time).toISOString().replace('T', ' ').slice(0, 19),
        person,
        attempt > 0
          ? `${event} ${attempt}${skipped ? ` (a readmission skipped ${skipped} numbers)` : ''}`
          : event,
        method,
        `${by.length} of ${nodes.length} nodes`,
      ].map((text) => ({ text })),
    ),
  );
}
