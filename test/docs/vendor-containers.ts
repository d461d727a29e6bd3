/** Hosts' folders with the presets of `holdfast init --hsm`: node-1 on the double of a Luna, and node-2 on that of an nShield. */
import { cpSync } from 'node:fs';
import { parse } from 'yaml';
import { load, writeFiles } from '../../src/operator/cli/deploy/steps.ts';
import { template } from '../../src/operator/deployment/file/template.ts';
import { holdfast } from '../cli/holdfast.ts';
import { save } from '../operator/deployment/example.ts';
import { OnDoubles } from '../operator/deployment/on-doubles.ts';
import { type Machine, Room } from './machines.ts';
import { indentedCommand } from './pages.ts';
import { moveToLoopback } from './trial-deployment.ts';
import { ASSIGN_PARTITIONS, LIBRARIES, PAGES, PARTITIONS, type Vendor } from './vendor-clients.ts';

const GROUPS: Readonly<Record<string, number>> = { hsmusers: 1500, nfast: 1501 };

const presetOf = (hsm: Vendor) => parse(template({ sites: 3, hsm, runtime: 'compose' })).modules[hsm];

/** The ceremony has the doubles in its own folder. The hosts' files are then written with the presets. */
export async function prepareHosts(settings: object) {
  const world = await OnDoubles.create();
  const { file } = world;
  const presets = { luna: presetOf('luna'), nshield: presetOf('nshield') };
  const luna = world.addHsm('luna', 'lunaClient').path;
  const nshield = world.addHsm('nshield', 'nShieldClient').path;
  file.modules.luna = {
    ...presets.luna,
    path: luna,
    environment: { ChrystokiConfigurationPath: world.at('luna') },
  };
  file.modules.nshield = { ...presets.nshield, path: nshield };
  file.sites[0].token = world.addToken('luna', 'node-1');
  file.sites[1].token = world.addToken('nshield', 'node-2');
  cpSync(world.at('luna/conf'), world.at('luna/Chrystoki.conf'));
  cpSync(world.at('nshield/tokens'), world.at('kmdata/node-2'), { recursive: true });
  await holdfast('init', '--authority', '--file', world.at('unused.yaml'));
  Object.assign(file, { pages: undefined, tls: { caFile: 'ca.pem', caKeyFile: 'ca-key.pem' } });
  // The host has a network of its own.
  moveToLoopback(
    file.sites,
    Array.from({ length: 9 }, (_, i) => 8001 + i),
  );
  await world.hold();

  Object.assign(file, { modules: presets, ...settings });
  // A pod knows groups only by their numbers.
  if (file.runtime === 'kubernetes')
    for (const preset of Object.values(presets)) preset.groups = [String(GROUPS[preset.groups[0]])];
  file.login.issuer = 'https://127.0.0.1:8000';
  await writeFiles(await load({ file: save(world.folder, file) }), { hidesAccounts: true });
  return { world, luna, nshield };
}

/** @param shell in a sandbox with its own /etc, /opt and /usr */
export async function installDoubles(
  shell: Machine,
  { world, luna, nshield }: Awaited<ReturnType<typeof prepareHosts>>,
) {
  for (const [name, number] of Object.entries(GROUPS))
    await shell.type(`groupadd -f --gid ${number} ${name}`);
  await shell.type(
    `install -D ${luna} ${LIBRARIES.lunaClient} && install -D ${nshield} ${LIBRARIES.nShieldClient}`,
  );
  await shell.type('mkdir -p /opt/nfast/sockets');
  await shell.type(`echo "directories.tokendir = ${PARTITIONS}" >/etc/Chrystoki.conf`);
  await shell.type(indentedCommand(PAGES.luna, 'install -d'));
  await shell.type(`cp -r ${world.at('luna/tokens')} ${PARTITIONS} && ${ASSIGN_PARTITIONS}`);
}

/** Two custodians of the site run the command. */
export async function givePin(shell: Machine, { file, prompter }: OnDoubles, name: string, command: string) {
  const { custodians } = file.sites.find((site: { name: string }) => site.name === name);
  const room = new Room();
  for (const custodian of custodians.slice(0, 2)) {
    room.cards.set(`${custodian}: ${name}`, prompter.cardsOf.get(custodian)!);
    await shell.type(command, room.custodian(custodian, name));
  }
}
