/** Provides the common structure of the ceremonies in which a running node's token certifies a spare. */
import type { FleetEntry } from '#protocol/fleet';
import type { AttendedParameters } from '../participants.ts';
import type { Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { closingStep, identifyTokenStep, openingStep, unlockStep } from '../steps/common.ts';
import { certifiedOutcome } from '../steps/replacement.ts';
import { CERTIFIED, type SparePlan } from '../steps/spare.ts';
import { custodyOutcome } from '../steps/tpm-custody.ts';
import { type CeremonyKind, cardsOf, locationsOf, type NamedToken, namesIn } from './kind.ts';
import { asFacts } from './parameters.ts';

type Parameters = AttendedParameters & { readonly certifier: NamedToken; readonly spare: NamedToken };

export interface Certifying {
  readonly title: string;
  readonly entry: FleetEntry;
  readonly plan: Pick<SparePlan, 'node' | 'succession'>;
  /** The tokens of earlier ceremonies, which custodians open first. */
  readonly existing: readonly (NamedToken & { readonly ceremony: string })[];
  readonly steps: readonly Step<CeremonyWorkspace>[];
}

export function certifyingKind<Params extends Parameters>(
  { name, description }: Pick<CeremonyKind, 'name' | 'description'>,
  parse: (value: unknown) => Params,
  read: (params: Params) => Certifying,
): CeremonyKind {
  return {
    name,
    description,
    plan: (value) => {
      const params = parse(value);
      const { title, existing, steps } = read(params);
      return {
        name,
        title: `${title}: ${params.ceremony}`,
        participants: { ...params.people, custodians: params.custody.custodians },
        parameters: asFacts(params),
        steps: [
          openingStep(params, [params.certifier, params.spare]),
          unlockStep(params, namesIn(existing)),
          ...namesIn(existing).map(identifyTokenStep),
          ...steps,
          closingStep([CERTIFIED]),
        ],
      };
    },
    derive: (value, recorded) => {
      const params = parse(value);
      const { entry, plan } = read(params);
      return { ...certifiedOutcome(plan, recorded), ...custodyOutcome([params.spare], { entry }, recorded) };
    },
    attended: {
      parse,
      locations: (value) => locationsOf([parse(value).certifier, parse(value).spare]),
      cards: (value) => cardsOf(read(parse(value)).existing),
    },
  };
}
