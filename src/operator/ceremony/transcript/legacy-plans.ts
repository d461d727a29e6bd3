/**
 * Rebuilds the plan with which an earlier release recorded a transcript. A ceremony cannot be repeated, so when a
 * plan gains or loses a step, a confirmation, a signature or a condition, this file undoes that change for older
 * transcripts. test/compat/stored-ceremonies.test.ts fails until it does.
 * The earlier plans here require everything that today's do, and more. So nobody gains by passing a transcript off
 * as an older one, and the plan can be inferred from the signed lines. A plan that requires less must instead be
 * marked in the transcript's first line.
 */
import { concatBytes, toId } from '#protocol/base';
import { hash } from '#protocol/statements';
import type { Plan, Step } from '../plan.ts';
import { FIRST_FLEET } from '../plans/first-fleet.ts';
import { OPENING } from '../steps/common.ts';
import { pagesStepId } from '../steps/counters.ts';
import { misuseStepId, publicKeyOf } from '../steps/node-token.ts';
import type { Line } from './transcript.ts';

type Steps = readonly Step<never>[];

const ENTRY = 'fleet/entry';

/**
 * Adapts a plan to the release that recorded the transcript.
 * @param plan the current release's plan, built from the parameters of the transcript
 */
export function planAsRecorded(plan: Plan<never>, lines: readonly Line[]): Plan<never> {
  const { participants } = plan;
  if (participants === undefined) return plan;
  const confirmers = (id: string) => lines.find(({ step }) => step === id)?.who ?? [];
  let { steps } = plan;
  if (confirmers(OPENING).includes(participants.operator.name)) steps = openedByEveryone(steps);
  if (confirmers(ENTRY).length > 0 || lines.some(({ step }) => step.endsWith('/keys')))
    steps = signedForEachNode(plan.name, steps);
  return { ...plan, steps };
}

/** In release 0.1, the operator and the custodians confirmed the opening too. */
function openedByEveryone(steps: Steps): Steps {
  const more = [
    { by: 'operator', statement: 'everyone who is named is in this room' },
    { by: 'custodian', statement: 'I will keep my cards to myself' },
  ] as const;
  return steps.map((step) =>
    step.id === OPENING ? { ...step, confirm: [...(step.confirm ?? []), ...more] } : step,
  );
}

/**
 * In release 0.1, people signed after each node's token was made or emptied, and compared and signed the fleet
 * entry.
 */
function signedForEachNode(name: string, steps: Steps): Steps {
  const nodes = name === FIRST_FLEET ? steps.flatMap(({ id }) => /^(.+)\/pages$/.exec(id)?.[1] ?? []) : [];
  const summaries = nodes.map(keysSummary);
  return steps.flatMap((step): Steps => {
    if (step.id.endsWith('/empty')) return [{ ...step, sign: true }];
    if (step.id !== ENTRY) return [step];
    return [
      ...summaries,
      {
        ...step,
        ...comparedAndSigned('the fleet entry'),
        dependsOn: [...step.dependsOn, ...summaries.map(({ id }) => id)],
      },
    ];
  });
}

function comparedAndSigned(what: string): Pick<Step<never>, 'readAloud' | 'sign'> {
  return {
    readAloud: [{ what: `the digest of ${what}`, digest: ({ digest }) => toId(String(digest)) }],
    sign: true,
  };
}

function keysSummary(node: string): Step<never> {
  const roles = ['identity', 'sealing', 'tls'] as const;
  return {
    id: `${node}/keys`,
    role: 'observer',
    title: `compare the keys of ${node} with what the room hears`,
    dependsOn: [misuseStepId(node), pagesStepId(node)],
    readBack: async () => undefined,
    postconditions: [
      {
        must: 'it is the digest of the identity, sealing and TLS keys that were read back',
        holds: ({ digest }, recorded) =>
          digest === hash(concatBytes(...roles.map((role) => publicKeyOf(recorded, node, role)))),
      },
    ],
    ...comparedAndSigned(`the keys of ${node}`),
  };
}

const MISUSE_REFUSED = 'the token refused every attempt, except those known to succeed on this HSM';

/**
 * Maps earlier wordings of conditions to the current ones. A recorded exception names its condition by its
 * wording.
 */
const REWORDED: ReadonlyMap<string, string> = new Map([
  ['all of it was refused, but for what is known to be open on this device', MISUSE_REFUSED],
  ['the token refused every attempt, except those known to succeed on this device', MISUSE_REFUSED],
]);

/** Returns today's text for the condition that an exception names. */
export const currentWording = (must: string): string => REWORDED.get(must) ?? must;
