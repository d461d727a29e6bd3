/**
 * The appliances of a development fleet. One program plays the release key, the operator and the custodians, with
 * the commands and the files of production.
 *
 *   appliance/      image/  maker/  release.key  operator.key  cards/NODE-CUSTODIAN
 *   hosts/NODE/     as `holdfast deploy` writes it
 *   NODE/           vm.json  disk.raw  tpm/  variables.fd  trace.log
 */
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomUUID,
  sign,
} from 'node:crypto';
import { cpSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  buildImage,
  DISK_GIB_MIN,
  IMAGE,
  type ImageFacts,
  PORTS,
  readImage,
  writeDisk,
} from '#appliance/image';
import { type AgentStatus, agentStatus, callAgent } from '#appliance/operator-client';
import { APPLIANCE_FILE, type ApplianceFile } from '#appliance/settings';
import { runTool } from '#appliance/tpm';
import { readPin } from '#hsm/config';
import { NOTE_FILE, noteText } from '#node/release';
import { HttpClient } from '#platform/http';
import { readJson, readText, writeAtomically } from '#platform/system';
import { fail, jsonText, systemRandom } from '#protocol/base';
import { formatNote, makeVkey, NOTE_KEY, signNote } from '#protocol/notes';
import { cardOf } from '../../ceremony/cards/print.ts';
import { splitPin } from '../../ceremony/cards/split.ts';
import type { DevelopmentNode, DevelopmentParameters } from '../../ceremony/plans/development-parameters.ts';
import { Folder } from '../../ceremony/run/folder.ts';
import { FLEET_FILES } from '../../ceremony/steps/development-files.ts';
import { nodeConfig, tokenConfig } from '../../deployment/hosts/configs.ts';
import { HOSTS, RELEASE_KEYS } from '../../deployment/layout.ts';
import { developmentDeployment } from '../../local/configs.ts';
import {
  type FleetLayout,
  MAIN,
  type Member,
  memberOf,
  PROJECT,
  requireParameters,
  vmMember,
} from '../../local/layout.ts';
import { freePorts } from '../../local/ports.ts';
import { manufactureTpm, vendorCertificatesIn } from '../simulation/software-tpm.ts';
import { logTail, pidOf, start, stop } from './processes.ts';
import { OUTSIDE, requireQemu, type VmFile } from './vm.ts';

export interface ApplianceOptions {
  /** How many nodes of a new fleet are appliances, counted from the first node. */
  readonly count: number;
  /** The appliance image. By default one is built from the last commit. */
  readonly image?: string | undefined;
}

type Say = (line: string) => void;

const CEREMONY = 'development';
const CUSTODIANS = ['carl', 'dora', 'eve'];
/** The time limit for a boot. It allows for emulation without KVM on a busy machine. */
export const BOOT_MS = 20 * 60_000;

const own = (folder: string, ...path: readonly string[]): string => join(folder, 'appliance', ...path);

function keyIn(file: string): KeyObject {
  if (!existsSync(file))
    writeAtomically(file, generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));
  return createPrivateKey(readFileSync(file));
}

/** Makes the machines of a new fleet. @returns its parameters with their hosts */
export async function makeHosts(
  folder: string,
  params: DevelopmentParameters,
  { count, image: given }: ApplianceOptions,
  say: Say,
): Promise<DevelopmentParameters> {
  requireQemu();
  if (count > params.nodes.length) fail('configuration', '--appliance names more nodes than the fleet has');
  const image = given ?? (await buildFromCheckout(own(folder, 'image'), say));
  const facts = readImage(image);
  writeAtomically(own(folder, IMAGE.facts), jsonText(facts));
  const operatorKey = createPublicKey(keyIn(own(folder, 'operator.key'))).export({
    type: 'spki',
    format: 'pem',
  });
  const nodes: DevelopmentNode[] = [];
  for (const [i, port] of (await freePorts(count)).entries()) {
    const node = params.nodes[i] as DevelopmentNode;
    const at = (name: string) => join(folder, node.name, name);
    const vm: VmFile = {
      inward: [
        [node.publicPort, PORTS.public],
        [node.peerPort, PORTS.peer],
        [node.metricsPort, PORTS.metrics],
        [port, PORTS.agent],
      ],
      outward: params.nodes.filter((other) => other !== node).map(({ peerPort }) => peerPort),
    };
    writeAtomically(at('vm.json'), jsonText(vm));
    await manufactureTpm(at('tpm'), own(folder, 'maker'));
    await writeDisk(image, at('disk.raw'), { operatorKey: String(operatorKey), sizeGib: DISK_GIB_MIN });
    const vendors = vendorCertificatesIn(own(folder, 'maker'));
    nodes.push({
      ...node,
      host: { url: `https://127.0.0.1:${port}`, image: facts.measurement, makers: vendors },
    });
  }
  return { ...params, nodes: [...nodes, ...params.nodes.slice(count)] };
}

async function buildFromCheckout(out: string, say: Say): Promise<string> {
  if (existsSync(join(out, IMAGE.facts))) return out;
  const script = join(PROJECT, 'scripts/release/main.ts');
  if (!existsSync(script)) fail('configuration', 'outside of a checkout, --appliance needs --image');
  say('Building a release of the last commit, and its image.');
  const { file } = JSON.parse(String(await runTool(process.execPath, [script, '--out', out])));
  await buildImage({ release: file, out, serial: 1 }, say);
  return out;
}

/** Runs `enrol` while the hosts are up. They stay up if it succeeds. */
export async function whileBooted(
  folder: string,
  { nodes }: DevelopmentParameters,
  enrol: () => Promise<void>,
) {
  const machines = nodes.flatMap((node) =>
    node.host ? [{ member: vmMember(folder, node), ...node.host }] : [],
  );
  try {
    for (const { member } of machines) start(member);
    for (const { member, url } of machines) await agentOf(member, url);
    await enrol();
  } catch (error) {
    await Promise.allSettled(machines.map(({ member }) => stop(member)));
    throw error;
  }
}

/** Waits until the agent answers. */
async function agentOf(member: Member, url: string): Promise<AgentStatus> {
  for (
    const began = Date.now();
    pidOf(member) !== undefined && Date.now() - began < BOOT_MS;
    await pause(1_000)
  ) {
    const status = await callAgent({ url, silenceMs: 5_000 }, '/v1/status', agentStatus).catch(
      () => undefined,
    );
    if (status !== undefined) return status;
  }
  return fail('timeout', `the appliance ${member.name} does not boot: ${logTail(member)}`);
}

/** Gives each appliance what it waits for: its settings, and the shares of two custodians. */
export async function attendHosts(layout: FleetLayout, say: Say): Promise<void> {
  const { folder } = layout;
  const params = requireParameters(folder);
  for (const { name, host } of params.nodes) {
    if (host === undefined) continue;
    const { state } = await agentOf(memberOf(layout, name), host.url);
    const holdfast = async (args: readonly string[], input?: string) =>
      say(String(await runTool(process.execPath, [MAIN, ...args], { cwd: folder, input })).trim());
    if (state === 'unconfigured') {
      await writeHost(layout, params, name, host.url);
      await holdfast(['appliance', 'install', name, '--key', own(folder, 'operator.key')]);
    }
    if (state === 'unconfigured' || state === 'custodians')
      for (const custodian of CUSTODIANS.slice(0, 2)) {
        const card = readText(own(folder, 'cards', `${name}-${custodian}`));
        await holdfast(['custodian', 'give', '--node', host.url, '--card-fd', '0'], card);
      }
  }
}

async function writeHost(
  { folder, accounts }: FleetLayout,
  params: DevelopmentParameters,
  name: string,
  url: string,
) {
  const at = (...path: readonly string[]) => join(folder, HOSTS, name, ...path);
  const entrusted = { ceremony: CEREMONY, token: name, pin: 'user' } as const;
  for (const share of await splitPin(
    readPin(join(folder, name, 'pin')),
    entrusted,
    CUSTODIANS,
    2,
    systemRandom,
  ))
    writeAtomically(own(folder, 'cards', `${name}-${share.custodian}`), cardOf(share).reveal());
  const fleet = developmentDeployment(params, new Folder(folder));
  // Without TLS a node speaks only to its own machine, so it gets the service's keys as a file, and sends no events.
  const inside = {
    entryFile: FLEET_FILES.entry,
    // QEMU forwards a port of this machine's loopback to the guest's network address.
    metrics: { host: '::' },
    peers: Object.fromEntries(
      params.nodes
        .filter((node) => node.name !== name)
        .map((node) => [node.name, `${OUTSIDE}:${node.peerPort}`]),
    ),
    tenants: [{ eventsUrl: null, accountServices: [{ jwksUrl: null, jwksFile: 'jwks.json' }] }],
    ...(params.overTheAir && { transparency: { rootFile: FLEET_FILES.root, intervalMs: 10_000 } }),
  };
  const sites = fleet.sites.map((site) => ({ ...site, node: { ...site.node, ...inside } }));
  const appliance: ApplianceFile = { url, ticket: randomUUID(), sealPin: true, replaced: 0, timeServers: [] };
  const texts = {
    'node.json': jsonText(
      nodeConfig({ ...fleet, sites }, name, tokenConfig({ name, token: { softhsm: name } }, CEREMONY)),
    ),
    [APPLIANCE_FILE]: jsonText(appliance),
    'jwks.json': (await new HttpClient().read(`${accounts.url}/.well-known/jwks.json`)).body,
  };
  for (const [file, text] of Object.entries(texts)) writeAtomically(at('etc', file), text);
  for (const file of [FLEET_FILES.entry, ...(params.overTheAir ? [FLEET_FILES.root] : [])])
    cpSync(join(folder, file), at('etc', file));
  cpSync(join(folder, name, 'tls.pem'), at('tls.pem'));
  cpSync(join(folder, name, 'tokens'), at('softhsm/tokens'), { recursive: true });
  await signImage(folder, name, readJson(own(folder, IMAGE.facts)) as ImageFacts);
}

/** Signs an image with the fleet's release key, for this node's host. */
export async function signImage(folder: string, node: string, image: ImageFacts): Promise<void> {
  const key = keyIn(own(folder, 'release.key'));
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' }).subarray(-32);
  const vkey = makeVkey('holdfast.localhost/code', NOTE_KEY, publicKey);
  const text = noteText(image, image.measurement);
  const signature = await signNote(text, vkey, async (bytes) => sign(null, bytes, key));
  writeAtomically(join(folder, HOSTS, node, 'etc', RELEASE_KEYS), `${vkey.text}\n`);
  writeAtomically(join(folder, HOSTS, node, NOTE_FILE), formatNote({ text, signatures: [signature] }));
}
