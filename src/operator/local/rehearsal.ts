/**
 * Defines the settings of a development fleet in TPM custody, which are saved in its folder before the
 * ceremony.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { port, readConfiguration } from '#platform/system';
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';
import { type DevelopmentNode, developmentParameters } from '../ceremony/plans/development-parameters.ts';
import { tokenName } from '../ceremony/plans/development-spare.ts';

export const REHEARSAL_FILE = 'rehearsal.json';

const rehearsal = v.strictObject({
  fleet: developmentParameters,
  /** The ports of the agents, two per node: one for its host and one for its spare's host. */
  agentPorts: v.array(port),
});
export type Rehearsal = v.Output<typeof rehearsal>;

export interface SimulatedHost {
  /** The name of the host's token, and of its folder. */
  readonly name: string;
  readonly node: DevelopmentNode;
  readonly isSpare: boolean;
  readonly agentPort: number;
}

/**
 * Reads the settings of a development fleet in TPM custody.
 * @returns undefined if the folder has no such fleet
 * @throws `configuration`
 */
export function readRehearsal(folder: string): Rehearsal | undefined {
  const file = join(folder, REHEARSAL_FILE);
  return existsSync(file) ? readConfiguration(file, rehearsal).value : undefined;
}

export function hostsOf({ fleet, agentPorts }: Rehearsal): SimulatedHost[] {
  return fleet.nodes.flatMap((node, i) =>
    [0, 1].map((incarnation) => ({
      name: tokenName(node.name, incarnation),
      node,
      isSpare: incarnation > 0,
      agentPort: agentPorts[2 * i + incarnation] ?? fail('malformed', `${REHEARSAL_FILE} has too few ports`),
    })),
  );
}
