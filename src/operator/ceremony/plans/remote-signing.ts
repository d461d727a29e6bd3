/**
 * Signs a release without a meeting. Observers have signed statements that they built it, and custodians give their
 * cards over SSH. So only the operator signs the transcript, and everything in it except the observers' signatures
 * depends on trusting the operator.
 */
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';
import { hasBuilt } from '../build-attestation.ts';
import type { Plan, Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { OPENING, openingStep, unlockStep } from '../steps/common.ts';
import { COMPARE_STEP, signatureStep } from '../steps/sign-release.ts';
import { type CeremonyKind, locationsOf, namesIn } from './kind.ts';
import { asFacts, parametersParser } from './parameters.ts';
import { existingKeySteps, releaseSigningKind } from './release-signing.ts';
import { parseSigningParameters, releaseSigners } from './release-signing-parameters.ts';

export const REMOTE_SIGNING = 'remote-signing';

const parseOuter = parametersParser(
  v.strictObject({
    /** The parameters of `release-signing`. */
    signing: v.unknown(),
    /** The signature of each observer's build attestation, by the observer's name. */
    attestations: v.dictionary(v.string(), v.string()),
  }),
);

/**
 * Parses the parameters, and checks the observers' attestations. That happens here and not in a step, so that
 * nobody is asked for a card before this check.
 */
function parse(value: unknown) {
  const { signing: given, attestations } = parseOuter(value);
  const signing = parseSigningParameters(given);
  const { release, keys, people } = signing;
  if (keys !== 'there' || release === undefined)
    return fail('malformed', 'new keys are made only in a room, with everybody');
  for (const { name, key } of people.observers)
    if (!hasBuilt(key, release, attestations[name]))
      fail('not-signed', `${name} has not signed that they built this release`);
  return { ...signing, release, attendance: 'remote' as const, parameters: { signing, attestations } };
}

function remoteSigning(value: unknown): Plan<CeremonyWorkspace> {
  const params = parse(value);
  const { release, people, custody } = params;
  const signers = releaseSigners(params.parameters.signing);
  const { readBack, postconditions } = openingStep(params);
  const steps: Step<CeremonyWorkspace>[] = [
    {
      id: OPENING,
      role: 'operator',
      title: `open the ceremony "${params.ceremony}", without a meeting`,
      dependsOn: [],
      confirm: [
        {
          by: 'operator',
          statement:
            'the custodians know that this machine is online, and that I or its root could keep their cards and the PIN',
        },
      ],
      readBack,
      postconditions,
    },
    {
      id: COMPARE_STEP,
      role: 'operator',
      title: `record who has built release ${release.version} (${release.platform})`,
      dependsOn: [OPENING],
      readBack: async () => ({ measurement: release.measurement, built: namesIn(people.observers) }),
      postconditions: [
        {
          must: 'the measurement is the one that the observers have signed',
          holds: ({ measurement }) => measurement === release.measurement,
        },
      ],
    },
    {
      ...unlockStep(params, namesIn(signers)),
      instructions: 'Each custodian asks an observer whether this release is to be signed, and then logs in.',
    },
    ...signers.flatMap(existingKeySteps).map((step) => ({ ...step, role: 'operator' as const })),
    ...signers.map((token) => signatureStep(token, release)),
  ];
  return {
    name: REMOTE_SIGNING,
    title: `Signing a release without a meeting: ${params.ceremony}`,
    participants: { ...people, observers: [], custodians: custody.custodians },
    parameters: asFacts(params.parameters),
    steps,
  };
}

export const remoteSigningKind: CeremonyKind = {
  name: REMOTE_SIGNING,
  description: 'sign a release without a meeting',
  plan: remoteSigning,
  derive: (value, recorded) => releaseSigningKind.derive(asFacts(parse(value).parameters.signing), recorded),
  attended: { parse, locations: (value) => locationsOf(parse(value).tokens) },
};
