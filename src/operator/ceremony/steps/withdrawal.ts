/**
 * The steps in which a node's token withdraws its spare, and certifies another (docs/spec/spares.md). The new spare
 * is complete before the first node votes, and no step between that vote and the new spare's certification waits
 * for a person.
 */

import { isDeepStrictEqual } from 'node:util';
import { NODE_KEYS } from '#hsm/config';
import { requestWithdrawal } from '#hsm/provisioning';
import { decodeText, encodeText, signedStatement, votes } from '#protocol/api';
import { toBase64url } from '#protocol/base';
import { type FleetEntry, fleetById } from '#protocol/fleet';
import * as v from '#protocol/schema';
import type { Incarnation } from '#protocol/spares';
import { matches } from '#protocol/statements';
import { readWithdrawal, verifyWithdrawal } from '#protocol/votes';
import { ApplianceToken } from '../../appliance/ceremony-token.ts';
import { collectVotes, type Voters } from '../../clients/withdrawal.ts';
import type { Facts, RecordedFacts, Step } from '../plan.ts';
import { requireToken, type TokenFolder } from './create-key.ts';
import { identifyNodeStep, identifyStepId } from './existing-fleet.ts';
import {
  CERTIFIED,
  type Certification,
  certifyStep,
  confirmSpare,
  keysOf,
  lastOf,
  markStepId,
  type SparePlan,
  spareIn,
} from './spare.ts';
import { applianceToken } from './tpm-custody.ts';
import { verifySignature } from './verify-signature.ts';

interface WithdrawalPlan extends Omit<SparePlan, 'room'>, Pick<Certification, 'keys' | 'wait'> {
  /** The name of the spare to withdraw, which is the last token of the succession. */
  readonly withdrawn: string;
  readonly voters: Voters;
}

const FIT = 'withdrawal/replacement';
const REQUESTED = 'withdrawal/requested';
const VOTED = 'withdrawal/voted';
const REQUEST_FILE = 'withdrawal-request.json';
const VOTES_FILE = 'withdrawal.json';

const requestIn = (facts: Facts | undefined) =>
  decodeText(signedStatement, String(facts?.['text']), REQUEST_FILE);
const votesIn = (facts: Facts | undefined) => decodeText(votes, String(facts?.['text']), VOTES_FILE);
const withdrawalIn = (recorded: RecordedFacts) => votesIn(recorded.get(VOTED));

const readingFile =
  (file: string) =>
  async (workspace: TokenFolder): Promise<Facts | undefined> => {
    const text = workspace.read(file);
    return text === undefined ? undefined : { text };
  };

async function markOf(workspace: TokenFolder, token: string): Promise<string> {
  return toBase64url((await requireToken(workspace, token).readSpareMark()) ?? new Uint8Array());
}

/**
 * The ceremony parameters for withdrawing a spare: the spare's name, and in `authority` the CA certificates
 * of the nodes that vote.
 */
export const withdrawalParameters = v.strictObject({
  withdrawn: v.nonEmptyText(32),
  authority: v.optional(v.string()),
});

export function withdrawalPlanOf(
  plan: Omit<WithdrawalPlan, 'withdrawn' | 'voters'>,
  entry: FleetEntry,
  { withdrawn, authority }: v.Output<typeof withdrawalParameters>,
): WithdrawalPlan {
  const { fleet, nodes } = fleetById(entry, plan.succession.fleet.id, { allowSimulated: true });
  return { ...plan, withdrawn, voters: { fleet, nodes, authority } };
}

/**
 * Builds the steps that replace a spare.
 * @param preparing the steps that make the new spare, or find it again
 */
export function withdrawalSteps<Workspace extends TokenFolder>(
  plan: WithdrawalPlan,
  preparing: readonly Step<Workspace>[],
): Step<Workspace>[] {
  const { node, succession, certifier } = plan;
  const before = [
    identifyNodeStep(certifier, succession.incarnations.at(-2) as Incarnation),
    presentSpareStep(plan),
    ...preparing,
  ];
  return [
    ...before,
    { ...fitStep(plan), dependsOn: before.map(({ id }) => id) },
    requestStep(plan),
    voteStep(plan),
    markStep(plan),
    certifyStep({ ...plan, id: CERTIFIED, name: node.name, planOf: () => plan, withdrawalIn }),
  ];
}

function presentSpareStep({ succession, certifier, withdrawn }: WithdrawalPlan): Step<TokenFolder> {
  return {
    id: `${certifier}/spare`,
    role: 'observer',
    title: `check that ${withdrawn} is the spare of ${certifier}`,
    dependsOn: [identifyStepId(certifier)],
    readBack: async (workspace) => ({ keys: await markOf(workspace, certifier) }),
    postconditions: [
      {
        must: 'its mark names the spare in the succession file',
        holds: ({ keys }) => keys === toBase64url(keysOf(lastOf(succession))),
      },
    ],
  };
}

function fitStep({ node, certifier, spare, keys }: WithdrawalPlan): Omit<Step<TokenFolder>, 'dependsOn'> {
  return {
    id: FIT,
    role: 'observer',
    title: `check that ${spare} may have the shares of ${node.name}`,
    confirm: [confirmSpare(spare, node.name)],
    certifies: { node: node.name, certifier, spare },
    readBack: async (_, recorded) => spareIn(recorded, spare, keys).token,
    postconditions: [
      {
        must: 'it is in a real HSM, unless the fleet entry says that the node is simulated',
        holds: (_, recorded) => node.token.simulated || !spareIn(recorded, spare, keys).token.simulated,
      },
    ],
  };
}

function requestStep({
  succession,
  certifier,
  spare,
  withdrawn,
  keys,
  wait,
}: WithdrawalPlan): Step<TokenFolder> {
  return {
    id: REQUESTED,
    role: 'operator',
    title: `sign with the identity key of ${certifier} that ${spare} is to replace ${withdrawn}`,
    dependsOn: [FIT],
    confirm: [
      {
        by: 'observer',
        statement: `${withdrawn} is given up for good. It keeps the shares that it has, and will count as a token that is not proven destroyed`,
      },
    ],
    creates: [REQUEST_FILE],
    execute: async (workspace, recorded) => {
      const token = requireToken(workspace, certifier);
      const sign = (bytes: Uint8Array) => token.sign(NODE_KEYS.identity, bytes);
      if (token instanceof ApplianceToken) await token.acceptSpare(applianceToken(workspace, spare), wait);
      const request =
        token instanceof ApplianceToken
          ? await token.requestWithdrawal(succession)
          : await requestWithdrawal(succession, sign, spareIn(recorded, spare, keys).identityKey);
      workspace.write([REQUEST_FILE], encodeText(signedStatement, request));
    },
    readBack: readingFile(REQUEST_FILE),
    postconditions: [
      {
        must: 'it names these two spares',
        holds: (facts, recorded) =>
          matches(readWithdrawal([requestIn(facts)]), {
            identityKey: lastOf(succession).identityKey,
            replacement: spareIn(recorded, spare, keys).identityKey,
          }),
      },
    ],
  };
}

function voteStep({ voters, withdrawn }: WithdrawalPlan): Step<TokenFolder> {
  return {
    id: VOTED,
    role: 'operator',
    title: `have the other nodes vote to withdraw ${withdrawn}`,
    dependsOn: [REQUESTED],
    creates: [VOTES_FILE],
    execute: async (workspace, recorded) => {
      const certificate = await collectVotes(voters, requestIn(recorded.get(REQUESTED)));
      workspace.write([VOTES_FILE], encodeText(votes, certificate));
    },
    readBack: readingFile(VOTES_FILE),
    postconditions: [
      {
        must: 'a quorum has voted for this withdrawal',
        holds: (facts, recorded) =>
          isDeepStrictEqual(
            verifyWithdrawal(voters.fleet, votesIn(facts), verifySignature),
            readWithdrawal([requestIn(recorded.get(REQUESTED))]),
          ),
      },
    ],
  };
}

function markStep({ succession, certifier, spare, keys }: WithdrawalPlan): Step<TokenFolder> {
  const wanted = (recorded: RecordedFacts) => keysOf(spareIn(recorded, spare, keys));
  return {
    id: markStepId(certifier),
    role: 'operator',
    title: `record in ${certifier} that ${spare} is its only spare`,
    dependsOn: [VOTED],
    creates: [`${certifier}: its spare`],
    execute: async (workspace, recorded) => {
      const token = requireToken(workspace, certifier);
      if (token instanceof ApplianceToken) return token.withdrawSpare(succession, withdrawalIn(recorded));
      await token.destroySpareMark();
      await token.writeSpareMark(wanted(recorded));
    },
    readBack: async (workspace) => {
      const mark = await markOf(workspace, certifier);
      // The step is not done while the token has the old spare's mark, or has no mark, as after an interruption.
      return ['', toBase64url(keysOf(lastOf(succession)))].includes(mark) ? undefined : { keys: mark };
    },
    postconditions: [
      {
        must: 'the mark names both keys of the new spare',
        holds: (facts, recorded) => facts['keys'] === toBase64url(wanted(recorded)),
      },
    ],
  };
}
