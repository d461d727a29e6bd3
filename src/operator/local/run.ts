/** Runs the ceremony of a development fleet: chooses its parameters, and creates its folder. */

import { NEW_FLEET_NEEDED } from '#hsm/config';
import { PAGES_DEFAULT } from '#hsm/provisioning';
import { withFolderLock } from '#platform/deployment';
import { fail, HOUR_MS, HoldfastError, isoSeconds, systemClock } from '#protocol/base';
import { developmentFleet } from '../ceremony/plans/development-fleet.ts';
import {
  type DevelopmentParameters,
  parseDevelopmentParameters,
  publicHostOf,
} from '../ceremony/plans/development-parameters.ts';
import { executePlan, type Progress } from '../ceremony/run/execute.ts';
import { END, Transcript } from '../ceremony/transcript/transcript.ts';
import { transcriptFile } from './layout.ts';
import { developmentModule, SOFTHSM } from './modules.ts';
import { choosePorts } from './ports.ts';
import { readRehearsal } from './rehearsal.ts';
import { DevelopmentWorkspace } from './workspace.ts';

const NODES_DEFAULT = 5;
const VALID_MS = 10 * 365 * 24 * HOUR_MS;

/**
 * How clients learn the fleet's keys: from a file that they are given (`pinned`), or from the nodes, with a proof
 * from the log (`over-the-air`).
 */
export type Mode = 'pinned' | 'over-the-air';

export const portsOfFleet = (size: number): number => 3 * size + 5;

/**
 * Chooses the parameters of a new fleet.
 * @param firstPort the first of its ports; by default it takes any free ports
 * @param address at which clients reach its nodes
 */
export async function chooseParameters(
  size = NODES_DEFAULT,
  mode: Mode = 'pinned',
  firstPort?: number,
  address = '127.0.0.1',
): Promise<DevelopmentParameters> {
  const ports = await choosePorts(portsOfFleet(size), firstPort);
  const port = (i: number): number => ports[i] ?? fail('alarm', 'too few ports');
  const now = systemClock();
  return {
    namespace: 'holdfast-development',
    tenant: 'development',
    quorum: Math.floor(size / 2) + 1,
    validFrom: isoSeconds(now - HOUR_MS),
    validUntil: isoSeconds(now + VALID_MS),
    pages: PAGES_DEFAULT,
    nodes: Array.from({ length: size }, (_, i) => ({
      name: `node-${i + 1}`,
      region: `region-${i + 1}`,
      // Give each node its own operator, because clients refuse a fleet in which one operator runs enough
      // nodes to reach the threshold.
      operator: `operator-${i + 1}`,
      url: `https://${address}:${port(3 * i)}`,
      publicPort: port(3 * i),
      peerPort: port(3 * i + 1),
      metricsPort: port(3 * i + 2),
    })),
    accountsPort: port(3 * size),
    vaultPagePort: port(3 * size + 4),
    ...(mode === 'over-the-air' && {
      overTheAir: {
        witnessPort: port(3 * size + 1),
        operatorPort: port(3 * size + 2),
        thirdPartyPort: port(3 * size + 3),
      },
    }),
  };
}

export interface Choices {
  /** The number of nodes. For an existing fleet, this and the other choices must match if they are given. */
  readonly size?: number | undefined;
  readonly firstPort?: number | undefined;
  /** The IPv4 address at which clients reach the nodes. */
  readonly address?: string | undefined;
  /** The PKCS#11 modules, assigned to the nodes in rotation (modules.ts). */
  readonly modules?: readonly string[] | undefined;
}

export interface DevelopmentCeremonyOptions extends Choices {
  readonly mode?: Mode | undefined;
  readonly report: (progress: Progress) => void;
  /** For a fleet with appliances: makes their hosts, and keeps them up during the ceremony. */
  readonly hosts?:
    | {
        make(params: DevelopmentParameters): Promise<DevelopmentParameters>;
        whileBooted(params: DevelopmentParameters, run: () => Promise<void>): Promise<void>;
      }
    | undefined;
  /** Runs after the ceremony, also for an existing fleet, while the folder is locked. */
  readonly finish?: (workspace: DevelopmentWorkspace, params: DevelopmentParameters) => Promise<void>;
}

/**
 * Creates the fleet, or finishes it after an interruption. Leaves a finished fleet as it is, even if a newer
 * version of the plan would create another.
 * @throws `configuration` if the folder holds a fleet that does not match the options; any error of a step
 */
export async function runDevelopmentCeremony(
  folder: string,
  options: DevelopmentCeremonyOptions,
): Promise<void> {
  const { size, firstPort, address, modules, mode, report, hosts, finish } = options;
  for (const name of modules ?? []) developmentModule(name).requireInstalled?.();
  // The workspace creates the folder, which the lock needs.
  const workspace = new DevelopmentWorkspace(folder);
  await withFolderLock(folder, async () => {
    if (readRehearsal(folder) !== undefined)
      fail('configuration', 'the folder holds a fleet in TPM custody: choose another folder with --dir', {
        folder,
      });
    const transcript = new Transcript(transcriptFile(folder), systemClock);
    const [first] = transcript.lines;
    const existing = first && parseDevelopmentParameters(first.facts['parameters']);
    if (existing !== undefined) requireMatching(folder, existing, options);
    const chosen = existing ?? withModules(await chooseParameters(size, mode, firstPort, address), modules);
    const params = existing ?? (await hosts?.make(chosen)) ?? chosen;
    // Close the tokens while the lock is still held.
    using cleanup = new DisposableStack();
    cleanup.use(workspace);
    workspace.useModulesOf(params.nodes);
    try {
      const execute = async () =>
        void (await executePlan(developmentFleet(params), workspace, transcript, { report }));
      if (transcript.lines.at(-1)?.step !== END)
        await (hosts ? hosts.whileBooted(params, execute) : execute());
      await finish?.(workspace, params);
    } catch (error) {
      throw withRestartHint(error, folder);
    }
  });
}

/**
 * Checks that an existing fleet matches the given options.
 * @throws `configuration` naming the flag that asks for another fleet
 */
export function requireMatching(
  folder: string,
  { nodes, vaultPagePort }: DevelopmentParameters,
  { size, firstPort, address, modules, hosts }: Choices & { readonly hosts?: unknown },
): void {
  // Only fleets of format version 1 have no web client.
  if (vaultPagePort === undefined)
    fail('configuration', `the first release made the fleet in this folder. ${NEW_FLEET_NEEDED}`, { folder });
  const refuse = (difference: string, flag: string, evidence = {}): never =>
    fail(
      'configuration',
      `the folder holds a fleet ${difference}: choose another folder with --dir, or leave ${flag} out`,
      { folder, ...evidence },
    );
  if (size !== undefined && nodes.length !== size)
    refuse('of another size', '--nodes', { nodes: nodes.length });
  if (hosts !== undefined && nodes[0]?.host === undefined) refuse('without appliances', '--appliance');
  if (address !== undefined && publicHostOf({ nodes }) !== address) refuse('at another address', '--host');
  if (firstPort !== undefined && nodes[0]?.publicPort !== firstPort) refuse('with other ports', '--ports');
  if (
    modules !== undefined &&
    nodes.some(({ module = SOFTHSM }, i) => module !== modules[i % modules.length])
  )
    refuse('with other modules', '--module');
}

function withModules(
  params: DevelopmentParameters,
  modules: readonly string[] = [SOFTHSM],
): DevelopmentParameters {
  if (modules.length > params.nodes.length)
    fail('configuration', '--module names more modules than the fleet has nodes');
  const nodes = params.nodes.map((node, i) => {
    const module = modules[i % modules.length] ?? SOFTHSM;
    return module === SOFTHSM ? node : { ...node, module };
  });
  return { ...params, nodes };
}

/** Adds instructions for starting over to an error. A half-finished fleet is never replaced automatically. */
export function withRestartHint(error: unknown, folder: string): unknown {
  if (!(error instanceof HoldfastError)) return error;
  const advice = `the ceremony made no fleet: remove ${folder}, and begin the ceremony again`;
  return new HoldfastError(error.code, `${error.message}; ${advice}`, error.evidence, error);
}
