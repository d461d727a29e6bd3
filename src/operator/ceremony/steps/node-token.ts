/**
 * The steps for every node's token, in any ceremony: generate four keys and read them back, write the pages of
 * guess counters, and test that misuse is refused. The keys come before the pages, because one of the keys makes
 * the pages' authentication tags. The root object of the pages is written last.
 */

import { NODE_KEYS, type NodeRole } from '#hsm/config';
import { fromBase64url } from '#protocol/base';
import type { Condition, RecordedFacts, Step } from '../plan.ts';
import { type CounterRoom, countersStep } from './counters.ts';
import { createKeyStep, misuseStep, type TokenWorkspace, tokenStepId } from './create-key.ts';

export const keyStepId = (node: string, role: NodeRole): string => `${node}/${role}`;
export const misuseStepId = (node: string): string => `${node}/misuse`;

export const opensShares: Condition = {
  must: 'a share sealed on the host is opened and evaluated inside as RFC 9497 says',
  holds: ({ wrapping }) => wrapping !== undefined,
};
export const isEmpty: Condition = { must: 'there is nothing in it', holds: ({ objects }) => objects === 0 };

export const KEY_PURPOSES: Readonly<Record<NodeRole, string>> = {
  tags: 'for keyed tags of the counters',
  identity: 'that signs the statements of the node',
  sealing: 'that opens shares sealed for the node',
  tls: 'for TLS',
};
const ROLES = ['tags', 'identity', 'sealing', 'tls'] as const;

/** Makes a token unattended. `initialiseTokenSteps` in common.ts makes one whose PIN no single person knows. */
export function developmentTokenStep(node: string): Step<TokenWorkspace> {
  return {
    id: tokenStepId(node),
    role: 'operator',
    title: `initialise the token of ${node} and probe what it can do`,
    dependsOn: [],
    creates: [node],
    execute: (workspace) => workspace.initialise(node),
    readBack: async (workspace) => workspace.token(node)?.probe(),
    postconditions: [isEmpty, opensShares],
  };
}

/** Builds the steps that create the keys and counters in a node's token, and test it for misuse. */
export function nodeTokenSteps(node: string, room: CounterRoom): Step<TokenWorkspace>[] {
  const keys = ROLES.map((role) => keyStepId(node, role));
  return [
    ...ROLES.map((role) => createKeyStep(keyStepId(node, role), node, NODE_KEYS[role], KEY_PURPOSES[role])),
    countersStep(node, room, keys),
    nodeMisuseStep(node, keys),
  ];
}

export function nodeMisuseStep(node: string, dependsOn: readonly string[]): Step<TokenWorkspace> {
  const kinds = ROLES.map((role) => NODE_KEYS[role].kind);
  return misuseStep(misuseStepId(node), node, dependsOn, kinds);
}

/** Returns a public key that was read back. Call it only for recorded steps. */
export function publicKeyOf(
  recorded: RecordedFacts,
  node: string,
  role: Exclude<NodeRole, 'tags'>,
): Uint8Array {
  return fromBase64url(String(recorded.get(keyStepId(node, role))?.['publicKey']));
}
