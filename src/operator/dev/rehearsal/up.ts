/**
 * `holdfast dev up --custody tpm`: follows docs/operate/tpm-custody.md on one machine. The folder is an ordinary
 * deployment, made by the steps of `holdfast deploy` and `holdfast witness`. Only people and hosts are simulated.
 * Each step is skipped if its result is there.
 */
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { withFolderLock } from '#platform/deployment';
import { Stopped } from '#platform/prompts';
import { readText, requireSafeNode, writeAtomically } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import type { Prompter } from '../../ceremony/run/session.ts';
import { FLEET_FILES } from '../../ceremony/steps/development-files.ts';
import { DEPLOYMENT_FILE } from '../../deployment/file/read.ts';
import { CLIENTS, OPERATOR as OPERATOR_FOLDER, REQUEST_FILE } from '../../deployment/layout.ts';
import { type FleetLayout, type Member, membersOf, requireLayout } from '../../local/layout.ts';
import { choosePorts } from '../../local/ports.ts';
import { REHEARSAL_FILE, type Rehearsal, readRehearsal } from '../../local/rehearsal.ts';
import {
  type Choices,
  chooseParameters,
  portsOfFleet,
  requireMatching,
  withRestartHint,
} from '../../local/run.ts';
import { pidOf, start, stop } from '../fleet/processes.ts';
import { publishOrRefresh, runHoldfast } from '../fleet/publish.ts';
import { agentsListen, ready, requireRunning } from '../fleet/start.ts';
import type { FleetStatus } from '../fleet/status.ts';
import { joinPartners } from './partners.ts';
import { OPERATOR, ScriptedPeople } from './people.ts';
import { prepare } from './prepare.ts';

export interface RehearsalOptions extends Choices {
  /** Set if the flags ask for virtual machines, which a fleet in TPM custody does not have. */
  readonly hosts?: unknown;
  /** Does what `holdfast deploy ceremony --root` does. */
  readonly holdCeremony: (file: string, prompter: Prompter) => Promise<void>;
  readonly say: (line: string) => void;
}

const SITES_DEFAULT = 3;
const WATCH_MS = 1_000;
/** The files that a run can leave if it is interrupted before it has saved its choices. */
const OWN_FILE = /^(lock(\.held)?|rehearsal\.json\.new)$/;
/**
 * The longest path of the fleet's folder. A Unix socket's path has at most 107 bytes, and a host's sockets
 * are in this folder.
 */
const FOLDER_BYTES_MAX = 107 - '/node-1-spare-1/quotes'.length;

/**
 * Starts a development fleet in TPM custody, as `startFleet` does for others.
 * @param folder absolute path
 */
export async function startRehearsal(folder: string, options: RehearsalOptions): Promise<FleetStatus> {
  requireSafeNode();
  if (Buffer.byteLength(folder) > FOLDER_BYTES_MAX)
    fail('configuration', `--dir: simulated hosts need a path of at most ${FOLDER_BYTES_MAX} bytes`, {
      folder,
    });
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  return withFolderLock(folder, async () => {
    const rehearsal = readRehearsal(folder) ?? (await begin(folder, options));
    requireMatching(folder, rehearsal.fleet, options);
    const layout = requireLayout(folder);
    const people = new ScriptedPeople(folder);
    await prepare(layout, rehearsal, people);
    const started: Member[] = [];
    const startAll = (members: readonly Member[]) =>
      started.push(...members.filter((member) => start(member)));
    try {
      return await bringUp(layout, people, startAll, options);
    } catch (error) {
      await Promise.allSettled(started.map((member) => stop(member)));
      throw error;
    }
  });
}

async function begin(folder: string, { size = SITES_DEFAULT, firstPort }: Choices): Promise<Rehearsal> {
  // Refuse a folder with other files, so as not to overwrite the keys of another fleet, or of a real
  // deployment.
  if (readdirSync(folder).some((name) => !OWN_FILE.test(name)))
    fail('configuration', 'a fleet in TPM custody needs an empty folder: choose another with --dir', {
      folder,
    });
  const fleet = await chooseParameters(size, 'over-the-air', firstPort);
  const agentPorts = await choosePorts(2 * size, firstPort && firstPort + portsOfFleet(size));
  const rehearsal = { fleet, agentPorts };
  writeAtomically(join(folder, REHEARSAL_FILE), jsonText(rehearsal));
  return rehearsal;
}

async function bringUp(
  layout: FleetLayout,
  people: ScriptedPeople,
  startAll: (members: readonly Member[]) => void,
  { holdCeremony, say }: RehearsalOptions,
): Promise<FleetStatus> {
  const at = (path: string): string => join(layout.folder, path);
  const hosts = [...layout.nodes, ...layout.spares];

  startAll([...hosts, layout.accounts]);
  if (!existsSync(at(REQUEST_FILE))) {
    await agentsListen(hosts);
    await ready(layout, [layout.accounts]);
    await holdCeremony(at(DEPLOYMENT_FILE), people).catch((error: unknown) => {
      throw withRestartHint(error, layout.folder);
    });
  }
  await joinPartners(layout);
  startAll(layout.witnesses);
  // The profile marks this step as done, not the bundle, because `deploy up` saves its bundle before the nodes have
  // it.
  if (!existsSync(at(FLEET_FILES.profile))) {
    await agentsListen(hosts);
    await ready(layout, [layout.accounts, ...layout.witnesses]);
    say('\nInstalling the hosts, and publishing the fleet, as "holdfast deploy up" does');
    const up = [
      'deploy',
      'up',
      '--file',
      at(DEPLOYMENT_FILE),
      '--key',
      people.keyFileOf(OPERATOR),
      '--no-wait',
    ];
    const input = people.typedCards('publishing');
    await whileRunning(hosts, (signal) => runHoldfast(up, at(OPERATOR_FOLDER), { say, input, signal }));
    // Copy the clients' files to the top of the folder, where every development fleet has them.
    for (const name of [FLEET_FILES.entry, FLEET_FILES.root, FLEET_FILES.profile])
      writeAtomically(at(name), readText(at(`${CLIENTS}/${name}`)));
  }
  const status = await ready(layout, membersOf(layout));
  await publishOrRefresh(layout, say);
  return status;
}

/**
 * Runs `work`, and aborts it if a host exits, because `deploy up` would wait for that host as long as for a real
 * one. SIGTERM aborts it too, because `dev down` does not know its process.
 */
async function whileRunning<T>(
  hosts: readonly Member[],
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const lost = new AbortController();
  const abort = (): void => lost.abort();
  const watch = setInterval(() => hosts.some((host) => pidOf(host) === undefined) && abort(), WATCH_MS);
  process.once('SIGTERM', abort);
  using cleanup = new DisposableStack();
  cleanup.defer(() => clearInterval(watch));
  cleanup.defer(() => process.off('SIGTERM', abort));
  try {
    return await work(lost.signal);
  } catch (error) {
    requireRunning(hosts);
    throw lost.signal.aborted ? new Stopped('SIGTERM') : error;
  }
}
