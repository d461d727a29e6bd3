/**
 * The first steps for a token: initialise it (common.ts), or adopt one that its vendor's tool has initialised. Some
 * HSMs have no C_InitToken, and some manage their security officer outside PKCS#11. An adopted token may have been
 * used before, so the transcript records who takes responsibility for it.
 */

import { adoptedPinFile } from '#hsm/config';
import { HANDOVER } from '../cards/custody.ts';
import type { Step } from '../plan.ts';
import type { NamedToken } from '../plans/kind.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { describeHsm, HSM_TOPIC, initialiseTokenSteps, inspectStepId, sameHsm } from './common.ts';
import { tokenStepId } from './create-key.ts';
import { isEmpty, opensShares } from './node-token.ts';

const NOBODY_HAD_A_PIN = 'nobody had a PIN of it before this ceremony';

/** Lets one exception say who had the first PINs of all adopted tokens, because each of them needs that exception. */
export function withSharedAdoption(
  steps: readonly Step<CeremonyWorkspace>[],
  tokens: readonly NamedToken[],
): Step<CeremonyWorkspace>[] {
  const sharedBy = tokens.filter(({ token }) => adoptedPinFile(token) !== undefined).map(({ name }) => name);
  return steps.map((step) => ({
    ...step,
    postconditions: step.postconditions.map((condition) =>
      condition.must === NOBODY_HAD_A_PIN ? { ...condition, sharedBy } : condition,
    ),
  }));
}

/**
 * Builds the steps that prepare all tokens. People inspect all HSMs first, and the remaining steps need no input.
 * @param forNode whether the tokens must decrypt shares; otherwise they only sign
 */
export function prepareTokenSteps(
  tokens: readonly NamedToken[],
  forNode: boolean,
): Step<CeremonyWorkspace>[] {
  const steps = tokens.flatMap((token) => prepareToken(token, forNode));
  const isInspection = ({ id }: Step<CeremonyWorkspace>): boolean =>
    tokens.some(({ name }) => id === inspectStepId(name));
  return [...steps.filter(isInspection), ...steps.filter((step) => !isInspection(step))];
}

export function prepareToken({ name, token }: NamedToken, forNode: boolean): Step<CeremonyWorkspace>[] {
  const { label = name, hardware } = 'module' in token ? token : {};
  const steps =
    adoptedPinFile(token) === undefined
      ? initialiseTokenSteps(name, forNode, 'softhsm' in token)
      : adoptTokenSteps(name, label, forNode);
  if (hardware === undefined) return steps;
  const rollback = hardware.class === 'device' ? ', whose objects nobody can roll back' : '';
  const claim = {
    by: 'observer',
    statement: `the token of ${name} is in a real HSM${rollback}. I know this because: ${hardware.reason}`,
  } as const;
  return steps.map((step) =>
    step.id === inspectStepId(name) ? { ...step, confirm: [...(step.confirm ?? []), claim] } : step,
  );
}

function adoptTokenSteps(token: string, expectedLabel: string, forNode: boolean): Step<CeremonyWorkspace>[] {
  return [
    {
      id: inspectStepId(token),
      role: 'observer',
      title: `look at the token for ${token}, which its maker's tool initialised`,
      dependsOn: [HANDOVER],
      confirm: [
        {
          topic: HSM_TOPIC,
          by: 'observer',
          statement: `the HSM for ${token} is the one that was delivered: it has the serial number that the program shows. I know who initialised the token, and when`,
          shows: describeHsm,
        },
      ],
      readBack: (workspace) => workspace.token(token).readSlot(),
      postconditions: [
        {
          must: 'it is initialised, and has its label',
          holds: ({ initialised, label }) => initialised === true && label === expectedLabel,
        },
        {
          must: NOBODY_HAD_A_PIN,
          holds: ({ initialised }) => initialised === false,
          excusable: true,
        },
      ],
    },
    {
      id: tokenStepId(token),
      role: 'operator',
      title: `give the token of ${token} the PIN of its custodians${forNode ? ', and probe what it can do' : ''}`,
      instructions:
        "The program replaces the user's PIN that the maker's tool set, if the HSM allows that. The security officer keeps the PIN that they have: the custodians' cards for that one open nothing.",
      dependsOn: [inspectStepId(token)],
      creates: [token],
      execute: (workspace) => workspace.adopt(token),
      readBack: async (workspace) => {
        if (!workspace.isAdopted(token)) return undefined;
        return forNode ? workspace.token(token).probe() : workspace.token(token).describe();
      },
      postconditions: [
        // A non-empty token can be excused: `adopt` has refused everything but keys with our labels, and
        // later steps read those back like new keys.
        { ...isEmpty, excusable: true },
        {
          must: 'the PIN was replaced: whoever set it has lost access',
          holds: (_, recorded) => ![recorded.get(HANDOVER)?.['keptPins']].flat().includes(token),
          excusable: true,
        },
        sameHsm(token),
        ...(forNode ? [opensShares] : []),
      ],
    },
  ];
}
