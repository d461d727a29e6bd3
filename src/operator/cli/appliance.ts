/** `holdfast appliance`: builds the image of an appliance, and manages appliance hosts remotely. */

import { join } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { EVENT_LOG_FILE } from '#appliance/firmware';
import { buildImage, DISK_GIB, DISK_GIB_MIN, readImage, writeDisk } from '#appliance/image';
import { type AgentAccess, callAgent, fetchStatus } from '#appliance/operator-client';
import { EXIT, print, printJson, say } from '#platform/output';
import { toId } from '#protocol/base';
import * as v from '#protocol/schema';
import { checkEventLog, checkMachine, THIS_MACHINE } from '../appliance/check-machine.ts';
import {
  admitImage,
  asOperator,
  describeStatus,
  findHost,
  type Host,
  install,
  upgrade,
} from '../appliance/host-folder.ts';
import { troublesOf } from '../appliance/status.ts';
import { HOSTS, OPERATOR } from '../deployment/layout.ts';
import { readLogAccess } from '../publish/log-access.ts';
import { custodyCommands } from './appliance-custody.ts';
import { openKeyAtTerminal } from './ceremony/signing-key.ts';
import { conclude, showParts } from './doctor.ts';
import { absolute, atLeast, pemOf, withBuildOptions } from './image-options.ts';

export function applianceCommands(): Command {
  const group = new Command('appliance').description(
    'Build the image of a host on which nobody logs in, and look after such hosts',
  );
  addCheck(group);
  addBuild(group);
  const onHost = <T>(
    name: string,
    about: string,
    run: (host: Host, access: AgentAccess, options: T) => Promise<void>,
  ) =>
    group
      .command(name)
      .description(about)
      .argument('<node>', "the node's name, or the address of its agent")
      .requiredOption('--key <file>', "the operator's signing key, for which the disk was made")
      .option('--hosts <folder>', 'what "holdfast deploy" wrote', HOSTS)
      .action(async (node: string, options: T & { key: string; hosts: string }) => {
        const host = findHost(options.hosts, node);
        await run(host, await asOperator(host, await openKeyAtTerminal(options.key)), options);
      });
  onHost('install', 'send a host its settings and certificate', async (host, access) =>
    print(describeStatus(host, await install(host, access))),
  );
  onHost<{ image: string; state: string; config?: string }>(
    'upgrade',
    'have a host try a new image, which must be signed',
    async (host, access, { image, state, config = join(state, '../operator.json') }) => {
      const { measurement } = readImage(image);
      if (host.settings.custody) await admitImage(host, access, toId(measurement), readLogAccess(config));
      await upgrade(host, access, image);
      print(
        'The host restarts with the new image. If its node is not ready in 20 minutes, the old one comes back.',
      );
    },
  )
    .requiredOption('--image <folder>', 'what "holdfast appliance build" wrote')
    .option('--state <folder>', "with custody: tpm, the operator's stateDir", `${OPERATOR}/state`)
    .option(
      '--config <file>',
      "with custody: tpm, the operator's configuration (default: beside that folder)",
    );
  for (const command of custodyCommands()) group.addCommand(command);
  onHost('logs', 'print what agent, core and server have logged last', async (_, access) => {
    for (const line of await callAgent(access, '/v1/logs', v.array(v.string()))) print(line);
  });
  onHost('doctor', 'run the checks of "holdfast doctor" on a host', async (_, access) =>
    showParts(await callAgent(access, '/v1/doctor', v.array(v.string()))),
  );
  onHost('stop', 'stop the node cleanly, and power its host off', async ({ settings }, access) => {
    await callAgent(access, '/v1/stop', v.unknown(), {});
    print(`${settings.node.name} has stopped on this host, which now powers off.`);
  });
  onHost<{ repair?: string }>(
    'restart',
    'stop the node, and restart its host',
    async (_, access, { repair = '' }) => {
      await callAgent(access, `/v1/restart?${repair}`, v.unknown(), {});
    },
  ).addOption(
    new Option(
      '--repair <how>',
      'as the flags of "holdfast node start"; "token" makes the partition of a token anew, from its copy',
    ).choices(['heal', 'resync', 'token']),
  );
  group
    .command('status')
    .description(
      'show what a host says that it runs; "holdfast verify URL --root root.json --live" checks it',
    )
    .argument('<node>', "the node's name, or the address of its agent")
    .option('--hosts <folder>', 'what "holdfast deploy" wrote', HOSTS)
    .option('--json', 'print JSON')
    .action(async (node: string, { hosts, json }: { hosts: string; json?: true }) => {
      const host = findHost(hosts, node);
      const status = await fetchStatus(host.settings.url);
      if (json) printJson(status);
      else print(describeStatus(host, status));
      const { custody } = host.settings;
      const held = custody?.isSpare ? 'spare' : 'token';
      const troubles = troublesOf(status, custody ? held : 'cards');
      for (const { level, message, next } of troubles) say(`${level}: ${message}. ${next}`);
      // Fail only for a lost token: a host that waits for custodians, or until it may start again, is intact.
      if (troubles.some(({ isTokenLost }) => isTokenLost)) process.exitCode = EXIT.failure;
    });
  return group.addHelpText(
    'after',
    `
Examples:
  holdfast appliance check
  holdfast appliance build holdfast-0.10.0-linux-x64.tar --out image-1
  holdfast appliance disk image-1 --operator KEY --out disk.raw
  holdfast appliance install node-1 --key ada.key
  holdfast appliance upgrade node-1 --key ada.key --image image-2`,
  );
}

interface CheckOptions {
  readonly eventLog?: string;
  readonly vendors?: string;
  readonly json?: true;
}

function addCheck(group: Command): void {
  group
    .command('check')
    .description('say whether a machine will do as an appliance; run it as root on any Linux there')
    .option('--event-log <file>', `in place of this machine: a copy of another one's ${EVENT_LOG_FILE}`)
    .addOption(
      new Option('--vendors <path>', "check the TPM's certificate against those of these vendors").conflicts(
        'eventLog',
      ),
    )
    .option('--json', 'print JSON')
    .action(async ({ eventLog, vendors, json }: CheckOptions) => {
      const checking =
        eventLog === undefined ? checkMachine({ ...THIS_MACHINE, vendors }) : checkEventLog(eventLog);
      conclude(await checking, json);
    });
}

function addBuild(group: Command): void {
  withBuildOptions(group.command('build'))
    .description('build an image from a release, and print its measurement')
    .requiredOption('--out <folder>', 'a new folder for the image', absolute)
    .option('--serial <n>', 'hosts upgrade only to an image with a higher one', atLeast(1), 1)
    .option('--operator <key>', 'also write disk.raw, as the command "disk" does')
    .action(async (release: string, options) => {
      const operatorKey = options.operator && pemOf(options.operator);
      const { measurement } = await buildImage({ ...options, release }, say);
      if (operatorKey)
        await writeDisk(options.out, join(options.out, 'disk.raw'), { operatorKey, sizeGib: DISK_GIB });
      print(measurement);
    });
  group
    .command('disk')
    .description('write a bootable disk with an image, for another size or a fixed address')
    .argument('<image>', 'what "holdfast appliance build" wrote')
    .requiredOption('--out <file>', 'the raw disk')
    .requiredOption('--operator <key>', 'the line that "holdfast ceremony key" printed for the operator')
    .option('--size <GiB>', 'of the disk', atLeast(DISK_GIB_MIN), DISK_GIB)
    .option('--network <address/prefix,router,dns>', 'in place of DHCP', (text) => {
      if (!/^[\da-f.:]+\/\d+(,[\da-f.:]+){2}$/.test(text))
        throw new InvalidArgumentError('Expected such as 192.0.2.5/24,192.0.2.1,192.0.2.53.');
      return text.split(',');
    })
    .action(async (image: string, { out, operator, size, network }) => {
      readImage(image);
      await writeDisk(image, out, { operatorKey: pemOf(operator), sizeGib: size, network });
    });
}
