/** The steps that empty a node's token for good: its keys, the sealing key first, and then its counters. */
import { NODE_KEYS, type NodeRole } from '#hsm/config';
import type { Confirmation, Step } from '../plan.ts';
import { requireToken, type TokenFolder } from './create-key.ts';
import { destroyKeyStep } from './destroy-key.ts';
import { identifyStepId } from './existing-fleet.ts';
import { isEmpty, KEY_PURPOSES } from './node-token.ts';

const ROLES = ['sealing', 'tags', 'tls', 'identity'] as const;
export const goneStepId = (token: string, role: NodeRole): string => `${token}/${role}-gone`;
export const emptyStepId = (token: string): string => `${token}/empty`;

interface Destruction {
  /** The steps that must precede the first key's destruction, and what people confirm at that point. */
  readonly dependsOn: readonly string[];
  readonly confirm: readonly Confirmation[];
  /** Whether the token has certified a spare that this ceremony accounts for. */
  readonly hasSpare: boolean;
}

export function destroyTokenSteps(
  name: string,
  { dependsOn, confirm, hasSpare }: Destruction,
): Step<TokenFolder>[] {
  return [
    ...ROLES.map((role, i) =>
      destroyKeyStep({
        id: goneStepId(name, role),
        token: name,
        spec: NODE_KEYS[role],
        purpose: KEY_PURPOSES[role],
        dependsOn: i === 0 ? dependsOn : [goneStepId(name, ROLES[i - 1] as NodeRole)],
        publicKey: (recorded) => (role === 'tags' ? undefined : recorded.get(identifyStepId(name))?.[role]),
        ...(i === 0 && { confirm }),
      }),
    ),
    {
      id: emptyStepId(name),
      role: 'observer',
      title: `destroy the counters in ${name}, and check that nothing is left`,
      dependsOn: ROLES.map((role) => goneStepId(name, role)),
      creates: [`${name}: nothing`],
      execute: async (workspace) => {
        if (hasSpare) await requireToken(workspace, name).destroySpareMark();
        await requireToken(workspace, name).destroyData();
      },
      readBack: async (workspace) => {
        const { objects, serial } = await requireToken(workspace, name).describe();
        return objects === 0 ? { objects, serial: String(serial) } : undefined;
      },
      postconditions: [isEmpty],
    },
  ];
}
