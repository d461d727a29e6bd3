/**
 * The steps in which a node's token gets its spare (docs/operate/restore.md). They only read and sign with
 * the certifying token, and add one object to it (the spare mark), so its node may keep running.
 */
import { isDeepStrictEqual } from 'node:util';
import { NODE_KEYS } from '#hsm/config';
import { certifySpare, type SpareToken } from '#hsm/provisioning';
import { concatBytes, equalBytes, toBase64url } from '#protocol/base';
import type { EntryNode, SealingSuite } from '#protocol/fleet';
import {
  encodeSuccession,
  type Incarnation,
  parseSuccession,
  type Succession,
  successionFileName,
} from '#protocol/spares';
import type { WithdrawalVotes } from '#protocol/votes';
import { ApplianceToken, type Wait } from '../../appliance/ceremony-token.ts';
import type { Confirmation, RecordedFacts, Step } from '../plan.ts';
import { type CounterRoom, pagesStepId } from './counters.ts';
import { requireToken, type TokenFolder, tokenStepId } from './create-key.ts';
import { identifyNodeStep, identifyStepId } from './existing-fleet.ts';
import { tokenKindOf } from './fleet-entry.ts';
import { misuseStepId, nodeTokenSteps, publicKeyOf } from './node-token.ts';
import { applianceToken } from './tpm-custody.ts';
import { verifySignature } from './verify-signature.ts';

export interface SparePlan {
  readonly node: EntryNode;
  /** The node's chain of tokens before this ceremony. The last token in it certifies the new spare. */
  readonly succession: Succession;
  /** The names of the certifying token and of the new one. */
  readonly certifier: string;
  readonly spare: string;
  readonly room: CounterRoom;
}

export const CERTIFIED = 'spare/certified';
const unmarkedStepId = (token: string): string => `${token}/no-spare`;

export const lastOf = ({ incarnations }: Succession): Incarnation => incarnations.at(-1) as Incarnation;

/**
 * Builds the steps that check the certifying token: its keys, and that it has no spare yet. They come before
 * the spare is made, so that nobody makes one in vain.
 */
export function certifierSteps({ succession, certifier }: Omit<SparePlan, 'room'>): Step<TokenFolder>[] {
  return [
    identifyNodeStep(certifier, lastOf(succession)),
    copiesStep(certifier),
    {
      id: unmarkedStepId(certifier),
      role: 'observer',
      title: `check that ${certifier} has no spare yet`,
      dependsOn: [identifyStepId(certifier)],
      readBack: async (workspace) => ({
        hasSpare: (await requireToken(workspace, certifier).readSpareMark()) !== undefined,
      }),
      postconditions: [
        {
          must: 'it never certified a spare: a token does that once',
          holds: ({ hasSpare }) => hasSpare === false,
        },
      ],
    },
  ];
}

/**
 * Builds the steps that create the keys and counters in the spare's initialised token, and certify it.
 * @param binding the extra steps for a spare on an appliance (tpm-custody.ts)
 */
export function spareSteps(plan: SparePlan, binding: readonly Step<TokenFolder>[] = []): Step<TokenFolder>[] {
  const { node, certifier, spare, room } = plan;
  const certification = { id: CERTIFIED, name: node.name, certifier, spare, planOf: () => plan };
  return [
    copiesStep(spare),
    ...nodeTokenSteps(spare, room),
    ...binding,
    markStep(certification, [unmarkedStepId(certifier), ...filled(certifier, spare)]),
    certifyStep(certification),
  ];
}

export const certifiedStepId = (node: string): string => `${node}/certified`;

/** Builds the steps of a spare for a node whose token is made in this ceremony, and so has no spare yet. */
export function firstSpareSteps(
  { certifier, spare, room }: Pick<SparePlan, 'certifier' | 'spare' | 'room'>,
  planOf: Certification['planOf'],
  binding: readonly Step<TokenFolder>[],
): Step<TokenFolder>[] {
  const certification = { id: certifiedStepId(certifier), name: certifier, certifier, spare, planOf };
  return [
    copiesStep(certifier),
    copiesStep(spare),
    ...nodeTokenSteps(spare, room),
    ...binding,
    markStep(certification, [misuseStepId(certifier), ...filled(certifier, spare)]),
    certifyStep(certification),
  ];
}

/**
 * Builds the steps that certify a spare in TPM custody that an earlier ceremony made.
 * @param identifying the steps that check that it is the same token
 */
export function waitedSpareSteps(
  plan: Omit<SparePlan, 'room'>,
  identifying: readonly Step<TokenFolder>[],
  waited: Required<Pick<Certification, 'keys' | 'wait'>>,
): Step<TokenFolder>[] {
  const { node, certifier, spare } = plan;
  const certification = { id: CERTIFIED, name: node.name, certifier, spare, planOf: () => plan, ...waited };
  const before = [...certifierSteps(plan), ...identifying];
  return [
    ...before,
    markStep(
      certification,
      before.map(({ id }) => id),
    ),
    certifyStep(certification),
  ];
}

export interface Certification extends Pick<SparePlan, 'certifier' | 'spare'> {
  /** The id of the step that certifies. */
  readonly id: string;
  /** The node's name. */
  readonly name: string;
  readonly planOf: (recorded: RecordedFacts) => Pick<SparePlan, 'node' | 'succession'>;
  /** The spare's keys. By default the keys that this ceremony made. */
  readonly keys?: Pick<SpareToken, 'identityKey' | 'sealingKey'>;
  readonly wait?: Wait;
  /** Returns the votes for a withdrawal, if the spare replaces the last token of the succession (withdrawal.ts). */
  readonly withdrawalIn?: (recorded: RecordedFacts) => WithdrawalVotes;
}

export const copiesStepId = (token: string): string => `${token}/copies`;

export function copiesStep(token: string): Step<TokenFolder> {
  return {
    id: copiesStepId(token),
    role: 'observer',
    title: `copy a test share between temporary keys in ${token}`,
    dependsOn: [tokenStepId(token)],
    worksOn: token,
    readBack: async (workspace) => {
      await requireToken(workspace, token).probeCopies();
      return { opened: true };
    },
    postconditions: [{ must: 'the share opens through its copy', holds: ({ opened }) => opened === true }],
  };
}

const filled = (certifier: string, spare: string): string[] => [
  ...[certifier, spare].map(copiesStepId),
  pagesStepId(spare),
  misuseStepId(spare),
];

export const markStepId = (token: string): string => `${token}/marked`;

export function spareIn(recorded: RecordedFacts, spare: string, keys: Certification['keys']): SpareToken {
  return {
    identityKey: keys?.identityKey ?? publicKeyOf(recorded, spare, 'identity'),
    sealingKey: keys?.sealingKey ?? publicKeyOf(recorded, spare, 'sealing'),
    token: tokenKindOf(recorded.get(tokenStepId(spare))),
  };
}

export const keysOf = ({
  identityKey,
  sealingKey,
}: Pick<SpareToken, 'identityKey' | 'sealingKey'>): Uint8Array => concatBytes(identityKey, sealingKey);

export const confirmSpare = (spare: string, node: string): Confirmation => ({
  by: 'observer',
  statement: `${spare} will be able to open every share of ${node}. It will be kept offline, and in another place than the node`,
});

/**
 * Builds the step that records the spare's keys in the certifying token. It comes before the signature, so that an
 * interrupted ceremony cannot lead to two certified spares.
 */
function markStep(
  { name, certifier, spare, planOf, keys: known, wait }: Certification,
  dependsOn: readonly string[],
): Step<TokenFolder> {
  const isWeaker = (recorded: RecordedFacts) =>
    spareIn(recorded, spare, known).token.simulated && !planOf(recorded).node.token.simulated;
  return {
    id: markStepId(certifier),
    role: 'operator',
    title: `record in ${certifier} that ${spare} is its only spare`,
    dependsOn,
    confirm: [confirmSpare(spare, name)],
    certifies: { node: name, certifier, spare },
    creates: [`${certifier}: its spare`],
    execute: async (workspace, recorded) => {
      if (isWeaker(recorded)) return;
      const token = requireToken(workspace, certifier);
      if (token instanceof ApplianceToken) await token.acceptSpare(applianceToken(workspace, spare), wait);
      else await token.writeSpareMark(keysOf(spareIn(recorded, spare, known)));
    },
    readBack: async (workspace, recorded) => {
      const mark = await requireToken(workspace, certifier).readSpareMark();
      // If the spare was refused because it is simulated, return an empty mark, so that the step's conditions
      // report that reason.
      if (mark === undefined) return isWeaker(recorded) ? { keys: '' } : undefined;
      return { keys: toBase64url(mark) };
    },
    postconditions: [
      {
        must: 'the spare is in a real HSM, unless the fleet entry says that the node is simulated',
        holds: (_, recorded) => !isWeaker(recorded),
      },
      {
        must: 'the mark names the identity key and the sealing key of this spare',
        holds: ({ keys }, recorded) => keys === toBase64url(keysOf(spareIn(recorded, spare, known))),
      },
    ],
  };
}

/**
 * Returns the succession after the ceremony.
 * @throws `not-signed`, `malformed`
 */
export function certifiedIn(recorded: RecordedFacts, { fleet }: Succession): Succession {
  return parseSuccession(String(recorded.get(CERTIFIED)?.['succession']), [fleet], verifySignature);
}

export function certifyStep({
  id,
  name,
  certifier,
  spare,
  planOf,
  keys: known,
  withdrawalIn,
}: Certification): Step<TokenFolder> {
  const keptOf = ({ steps }: Succession) => (withdrawalIn ? steps.slice(0, -1) : steps);
  const file = successionFileName(name);
  return {
    id,
    role: 'operator',
    title: `sign with the identity key of ${certifier} that ${spare} succeeds it (${file})`,
    dependsOn: [markStepId(certifier)],
    creates: [file],
    execute: async (workspace, recorded) => {
      const { node, succession } = planOf(recorded);
      const token = requireToken(workspace, certifier);
      const next = spareIn(recorded, spare, known);
      const withdrawal = withdrawalIn?.(recorded);
      const suite = keptOf(succession).length === 0 ? node.sealing : (await token.probe())['sealing'];
      const sealing = (suite ?? 'aes-cbc') as SealingSuite;
      const sign = (bytes: Uint8Array) => token.sign(NODE_KEYS.identity, bytes);
      workspace.write(
        [file],
        token instanceof ApplianceToken
          ? await token.certifySpare(succession, sealing, next, withdrawal)
          : encodeSuccession(await certifySpare(succession, { sign, sealing }, next, withdrawal)),
      );
    },
    readBack: async (workspace) => {
      const text = workspace.read(file);
      return text === undefined ? undefined : { succession: text };
    },
    postconditions: [
      {
        must: 'every signature in the file verifies, and it adds this spare and nothing else',
        holds: (facts, recorded) => {
          const { succession } = planOf(recorded);
          const after = certifiedIn(new Map([[CERTIFIED, facts]]), succession);
          const added = lastOf(after);
          const wanted = spareIn(recorded, spare, known);
          return (
            after.node === succession.node &&
            isDeepStrictEqual(after.steps.slice(0, -1), keptOf(succession)) &&
            equalBytes(keysOf(added), keysOf(wanted)) &&
            isDeepStrictEqual(added.token, wanted.token)
          );
        },
      },
    ],
  };
}
