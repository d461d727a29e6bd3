/**
 * Describes the files and programs of a development fleet. It derives both from the ceremony's transcript, or in
 * TPM custody from rehearsal.ts.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { fail } from '#protocol/base';
import {
  type DevelopmentNode,
  type DevelopmentParameters,
  parseDevelopmentParameters,
  vaultPageUrl,
} from '../ceremony/plans/development-parameters.ts';
import { FLEET_FILES } from '../ceremony/steps/development-files.ts';
import { END, parseTranscript } from '../ceremony/transcript/transcript.ts';
import { developmentModule } from './modules.ts';
import { hostsOf, readRehearsal, type SimulatedHost } from './rehearsal.ts';

export const PROJECT = join(import.meta.dirname, '../../..');
export const MAIN = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));
/**
 * The default folder of a development fleet. An installed program uses the working directory, because the next
 * upgrade replaces its own folder. scripts/fleet sets the variable, so that its bundle uses the checkout's folder.
 */
export const DEFAULT_FOLDER =
  process.env['HOLDFAST_DEV_DIR'] ?? resolve(MAIN.endsWith('.ts') ? PROJECT : '.', '.holdfast');

/**
 * One program of the fleet: a node or the account service. In a fleet with a log, also the witness and the
 * cosigner.
 */
export interface Member {
  /** `node-1`, `accounts`, `witness` or `third-party`: also the name of its folder. */
  readonly name: string;
  readonly folder: string;
  readonly config: string;
  /** Arguments of `holdfast` that start it. */
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** A wrapper command that runs Node.js, if the member's PKCS#11 module needs one. */
  readonly launcher?: readonly string[];
  readonly url: string;
  /** URL that answers 200 when the program is ready. */
  readonly ready: string;
  /** URL of a node's metrics, in Prometheus' text format. */
  readonly metrics?: string;
  readonly isAppliance?: true;
  /** The URL of the agent, if the member is a simulated host. */
  readonly agent?: string;
}

export interface FleetLayout {
  readonly folder: string;
  readonly nodes: readonly Member[];
  /** In TPM custody, the hosts of the spares. They run no node. */
  readonly spares: readonly Member[];
  readonly accounts: Member;
  /** The witness and the cosigner of the fleet's log. Empty in a pinned fleet. */
  readonly witnesses: readonly Member[];
  /** URL of the web client. Older fleets have none. */
  readonly vaultPage?: string;
  /** The CA certificates that issued the members' TLS certificates, in PEM. */
  readonly authority: string;
}

/** Names of the additional files and folders of a fleet whose keys are published in a log. */
export const TRANSPARENCY_FILES = {
  operator: 'operator',
  witness: 'witness',
  cosigner: 'third-party',
  /** Configuration of the witness and of the cosigner. */
  config: 'witness.json',
  operatorConfig: 'operator.json',
  /** The CA that issued the TLS certificates of the operator, the witness and the cosigner, in PEM. */
  authority: 'witness-ca.pem',
} as const;

export const transcriptFile = (folder: string): string => join(folder, FLEET_FILES.transcript);

/**
 * Returns the layout of the development fleet in this folder.
 * @throws `missing` if the folder holds no finished fleet, `malformed` if its transcript is invalid
 */
export function requireLayout(folder: string): FleetLayout {
  const rehearsal = readRehearsal(folder);
  if (rehearsal === undefined) return layoutOf(folder, requireParameters(folder));
  const members = (areSpares: boolean): Member[] =>
    hostsOf(rehearsal).flatMap((host) => (host.isSpare === areSpares ? hostMember(folder, host) : []));
  // Use `Object.assign`, because a spread would evaluate the getter `authority` now.
  return Object.assign(layoutOf(folder, rehearsal.fleet), { nodes: members(false), spares: members(true) });
}

/**
 * Reads the parameters of a development fleet from its transcript.
 * @throws as `requireLayout`
 */
export function requireParameters(folder: string): DevelopmentParameters {
  const file = transcriptFile(folder);
  const lines = existsSync(file) ? parseTranscript(readFileSync(file, 'utf8')).lines : [];
  if (lines.at(-1)?.step !== END)
    fail('missing', `there is no fleet in ${folder}: make one with "holdfast dev up"`);
  return parseDevelopmentParameters(lines[0]?.facts['parameters']);
}

export const membersOf = ({ nodes, spares, accounts, witnesses }: FleetLayout): readonly Member[] => [
  ...nodes,
  ...spares,
  accounts,
  ...witnesses,
];

/**
 * Finds a member by its name.
 * @throws `missing` if the fleet has no member of this name
 */
export function memberOf(layout: FleetLayout, name: string): Member {
  const members = membersOf(layout);
  const found = members.find((member) => member.name === name);
  return (
    found ??
    fail('missing', `${name} is not part of this fleet`, {
      known: members.map((member) => member.name).join(' '),
    })
  );
}

function layoutOf(
  folder: string,
  { nodes, accountsPort, vaultPagePort, overTheAir }: DevelopmentParameters,
): FleetLayout {
  const authorities = [
    FLEET_FILES.authority,
    ...(overTheAir === undefined ? [] : [TRANSPARENCY_FILES.authority]),
  ];
  return {
    folder,
    nodes: nodes.map((node) => (node.host ? vmMember : nodeMember)(folder, node)),
    spares: [],
    accounts: {
      name: 'accounts',
      folder: join(folder, 'accounts'),
      config: join(folder, ...FLEET_FILES.accounts),
      command: ['accounts', 'start', '--config', join(folder, ...FLEET_FILES.accounts)],
      environment: {},
      url: `http://127.0.0.1:${accountsPort}`,
      ready: `http://127.0.0.1:${accountsPort}/health`,
    },
    ...(vaultPagePort !== undefined && { vaultPage: vaultPageUrl(vaultPagePort) }),
    witnesses:
      overTheAir === undefined
        ? []
        : [
            witnessMember(folder, TRANSPARENCY_FILES.witness, overTheAir.witnessPort),
            witnessMember(folder, TRANSPARENCY_FILES.cosigner, overTheAir.thirdPartyPort),
          ],
    // Read the CA certificates on each use, because replacing a node adds one.
    get authority() {
      return authorities.map((name) => readFileSync(join(folder, name), 'utf8')).join('');
    },
  };
}

function nodeMember(fleetFolder: string, { name, url, metricsPort, module }: DevelopmentNode): Member {
  const metrics = `http://127.0.0.1:${metricsPort}/metrics`;
  const member = withToken(fleetFolder, name, 'node', FLEET_FILES.node);
  const { environment, launcher } = developmentModule(module);
  return {
    ...member,
    environment: environment(member.folder),
    launcher: launcher(member.folder),
    url,
    ready: `${url}/ready`,
    metrics,
  };
}

/** Describes a node that is an appliance. Its process is its virtual machine. */
export function vmMember(fleetFolder: string, node: DevelopmentNode): Member {
  const member = nodeMember(fleetFolder, node);
  const config = join(member.folder, 'vm.json');
  return { ...member, config, command: ['dev', 'vm', config], isAppliance: true };
}

function hostMember(fleetFolder: string, { name, node, isSpare, agentPort }: SimulatedHost): Member {
  const folder = join(fleetFolder, name);
  const agent = `https://127.0.0.1:${agentPort}`;
  const config = join(folder, 'host.json');
  const host = { name, folder, config, command: ['dev', 'host', config], environment: {}, agent };
  return isSpare ? { ...host, url: agent, ready: agent } : { ...nodeMember(fleetFolder, node), ...host };
}

/** Describes a witness. The cosigner is the same program without its own log. */
function witnessMember(fleetFolder: string, name: string, port: number): Member {
  const url = `https://127.0.0.1:${port}`;
  return {
    ...withToken(fleetFolder, name, 'witness', TRANSPARENCY_FILES.config),
    url,
    ready: `${url}/health`,
  };
}

function withToken(fleetFolder: string, name: string, program: string, file: string) {
  const folder = join(fleetFolder, name);
  const config = join(folder, file);
  return {
    name,
    folder,
    config,
    command: [program, 'start', '--config', config],
    environment: tokenEnvironment(folder),
  };
}

/**
 * Returns the environment variables that the fleet's programs inherit. Without the compile cache, they spend
 * half of their start compiling.
 */
export function inheritedEnvironment(): NodeJS.ProcessEnv {
  const { PATH, NODE_COMPILE_CACHE } = process.env;
  return { PATH, NODE_COMPILE_CACHE };
}

/** Returns the environment variable for SoftHSM, which has no other setting for its folder. */
export function tokenEnvironment(folder: string): Readonly<Record<string, string>> {
  return developmentModule().environment(folder);
}
