/**
 * The steps by which a spare becomes its node's token, and by which a planned replacement destroys the old
 * one (docs/operate/restore.md).
 */
import { existsSync } from 'node:fs';
import { NODE_KEYS } from '#hsm/config';
import { fromBase64url, toBase64url } from '#protocol/base';
import type { PublishedSuccession } from '#protocol/fleet';
import { destroyedStatement, type Incarnation, type Succession, successionFileName } from '#protocol/spares';
import type { RecordedFacts, Step } from '../plan.ts';
import type { Outcome } from '../plans/kind.ts';
import { keyConditions, requireToken, type TokenFolder } from './create-key.ts';
import { destroyTokenSteps, goneStepId } from './destroy-token.ts';
import { identifyNodeStep, identifyStepId } from './existing-fleet.ts';
import { keyStepId, nodeMisuseStep } from './node-token.ts';
import { CERTIFIED, certifiedIn, type SparePlan } from './spare.ts';
import { requestStepId, requestsOf, tlsRequestStep } from './tls-request.ts';
import { verifySignature } from './verify-signature.ts';

/** The output of `holdfast node export-copies` (shares encrypted for the spare), in the ceremony's folder. */
export const COPIES_FILE = 'copies.jsonl';
const DRILL = 'spare/drill';
const DESTROYED = 'old/destroyed';

const predecessorIn = ({ incarnations }: Succession) => incarnations.at(-2) as Incarnation;

/** Builds the steps that prepare a successor. It may have been offline for years, so its keys are tested again. */
export function successorSteps({
  node,
  certifier,
}: Pick<SparePlan, 'node' | 'certifier'>): Step<TokenFolder>[] {
  const tls = keyStepId(certifier, 'tls');
  return [
    {
      id: tls,
      role: 'observer',
      title: `read the TLS key of ${certifier} back`,
      dependsOn: [identifyStepId(certifier)],
      readBack: (workspace) => requireToken(workspace, certifier).readKey(NODE_KEYS.tls),
      // Skip the excusable conditions, because the successor's own ceremony has recorded its attributes, with any
      // exceptions.
      postconditions: keyConditions(certifier, NODE_KEYS.tls.kind).filter(({ excusable }) => !excusable),
    },
    nodeMisuseStep(certifier, [tls]),
    tlsRequestStep(certifier, node.url),
  ];
}

/**
 * Builds the steps that test that the successor can open its copy of every share. They come early, so that a
 * failure changes nothing, and the old token can serve again.
 */
export function drillSteps({ node, succession, certifier }: SparePlan, old: string): Step<TokenFolder>[] {
  return [
    identifyNodeStep(old, predecessorIn(succession)),
    {
      id: DRILL,
      role: 'observer',
      title: `open in ${certifier} the copy of every share of ${node.name} (${COPIES_FILE})`,
      dependsOn: [identifyStepId(certifier), identifyStepId(old)],
      confirm: [
        {
          by: 'operator',
          statement: `the program of ${node.name} is stopped. After that, ${COPIES_FILE} was exported at another node, which was ready`,
        },
        {
          by: 'observer',
          statement: `these are all the shares that "holdfast operator shares" counted for ${node.name}`,
          shows: ({ opened }) => `${opened} shares opened`,
        },
      ],
      readBack: (workspace) => requireToken(workspace, certifier).drill(workspace.path(COPIES_FILE)),
      postconditions: [
        { must: `the file was exported for ${node.name}`, holds: ({ site }) => site === node.name },
        {
          must: 'every copy opens to the share that its registration names',
          holds: ({ failed }) => failed === 0,
        },
        // This condition can be excused, because the old token may never have had a share that was deposited
        // while it was down.
        { must: 'no share lacks its copy', holds: ({ lacking }) => lacking === 0, excusable: true },
      ],
    },
    {
      id: 'spare/copies-removed',
      role: 'operator',
      title: `remove ${COPIES_FILE}, which would keep shares that the nodes erase`,
      dependsOn: [DRILL],
      execute: async (workspace) => workspace.remove(COPIES_FILE),
      readBack: async (workspace) => (existsSync(workspace.path(COPIES_FILE)) ? undefined : { gone: true }),
      postconditions: [{ must: 'the file is gone', holds: ({ gone }) => gone === true }],
    },
  ];
}

export function destroyOldSteps(plan: SparePlan, old: string): Step<TokenFolder>[] {
  const { succession, certifier } = plan;
  const predecessor = predecessorIn(succession);
  const statement = destroyedStatement(succession.fleet.id, succession.node, predecessor);
  const lastStatement: Step<TokenFolder> = {
    id: DESTROYED,
    role: 'operator',
    title: `sign with the identity key of ${old} that its sealing key is destroyed`,
    dependsOn: [goneStepId(old, 'sealing')],
    readBack: async (workspace) => ({
      signature: toBase64url(await requireToken(workspace, old).sign(NODE_KEYS.identity, statement)),
    }),
    postconditions: [
      {
        must: 'the signature verifies',
        holds: ({ signature }) =>
          verifySignature(predecessor.identityKey, statement, fromBase64url(String(signature))),
      },
    ],
  };
  return destroyTokenSteps(old, {
    dependsOn: [DRILL, CERTIFIED, requestStepId(certifier)],
    confirm: [
      {
        by: 'observer',
        statement: `${certifier} takes over for good, and I know of no reason to keep ${old}`,
      },
    ],
    hasSpare: true,
  }).flatMap((step) =>
    step.id === goneStepId(old, 'identity')
      ? [lastStatement, { ...step, dependsOn: [...step.dependsOn, DESTROYED] }]
      : step,
  );
}

/** Converts a succession to the form in which an entry lists it. */
export function publishedSuccession(succession: Succession): PublishedSuccession {
  const { node, steps, incarnations } = succession;
  const tokens = steps.map(({ link, token }, i) => {
    const { identityKey, sealingKey } = incarnations[i + 1] as Incarnation;
    return {
      identityKey: toBase64url(identityKey),
      sealingKey: toBase64url(sealingKey),
      link: toBase64url(link),
      token,
    };
  });
  const withdrawn = succession.withdrawn.map(({ spareIncarnation, identityKey, sealingKey, token }) => ({
    spareIncarnation,
    identityKey: toBase64url(identityKey),
    sealingKey: toBase64url(sealingKey),
    token,
  }));
  return { node, tokens, ...(withdrawn.length > 0 && { withdrawn }) };
}

/** Derives the results of a ceremony that certified a spare. */
export function certifiedOutcome(
  { node, succession }: Pick<SparePlan, 'node' | 'succession'>,
  recorded: RecordedFacts,
): Outcome {
  const signature = recorded.get(DESTROYED)?.['signature'];
  return {
    files: { [successionFileName(node.name)]: String(recorded.get(CERTIFIED)?.['succession']) },
    succession: {
      ...publishedSuccession(certifiedIn(recorded, succession)),
      ...(signature !== undefined && {
        destroyed: [{ incarnation: predecessorIn(succession).incarnation, signature: String(signature) }],
      }),
    },
  };
}

/** Derives `certifiedOutcome`, plus the certificate request of a successor that took over in this ceremony. */
export function spareOutcome(plan: SparePlan, recorded: RecordedFacts): Outcome {
  const outcome = certifiedOutcome(plan, recorded);
  const requests = requestsOf(plan.succession.steps.length > 0 ? [plan.certifier] : [], recorded);
  return { ...outcome, files: { ...outcome.files, ...requests } };
}
