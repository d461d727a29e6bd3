/** The step that binds a token on an appliance to its fleet, and records what the host's TPM attests about it. */
import { isDeepStrictEqual } from 'node:util';
import { type Binding, fixedPolicyDigest } from '#appliance/custody';
import { enrolment, entryHost, unapprovedPrograms } from '#appliance/operator-client';
import { withoutHosts } from '#appliance/settings';
import type { ApplianceLocation, TokenLocation } from '#hsm/config';
import { heldToken, policyDigest, type SpareChange } from '#protocol/attestation';
import { fail, fromBase64url, toBase64url } from '#protocol/base';
import type { EntryNode, FleetEntry, PublishedCustody } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { tufKeyId } from '#protocol/trust';
import { ApplianceToken, isCertified } from '../../appliance/ceremony-token.ts';
import type { RecordedFacts, Step } from '../plan.ts';
import { asFacts } from '../plans/parameters.ts';
import { requireToken, type TokenWorkspace } from './create-key.ts';
import { confirmPrograms } from './enrol-host.ts';
import { publicKeyOf } from './node-token.ts';

/** A token that a ceremony has put into TPM custody. */
export interface TpmCustody {
  readonly token: string;
  /** The appliance's location, for later ceremonies. */
  readonly appliance: ApplianceLocation;
  /** The custody as the next entry lists it. */
  readonly published: PublishedCustody;
  /** The vendor of the host's TPM. */
  readonly vendor?: string | undefined;
}

/** A proposed spare, which must be listed in the log for the waiting time before it can be certified. */
export interface ProposedSpare {
  readonly name: string;
  readonly token: TokenLocation;
  readonly appliance: ApplianceLocation;
  readonly change: SpareChange;
}

/** The part of a token's binding that may be known only once other steps are on record. */
export interface BindingInputs {
  readonly entry: FleetEntry;
  readonly releaseKey?: string;
  /** Set for a site's first token, if the same ceremony makes its spare. */
  readonly awaitsFirstSpare?: boolean;
  /** The token's keys. By default those that this ceremony made. */
  readonly keys?: Pick<EntryNode, 'identityKey' | 'sealingKey'>;
}
interface Located {
  readonly name: string;
  readonly token: { readonly appliance?: ApplianceLocation | undefined };
}
type InputsOf = (recorded: RecordedFacts) => BindingInputs;

export const custodyStepId = (token: string): string => `${token}/custody`;
const recordedSchema = v.object({ host: enrolment, held: heldToken });

export const recordedCustody = (recorded: RecordedFacts, token: string): v.Output<typeof recordedSchema> =>
  v.decodeJson(recordedSchema, recorded.get(custodyStepId(token)), custodyStepId(token));

/** Builds the sealed policy to which the agent binds this token. */
export function bindingFor(
  { terms: fixedPolicy, policy }: ApplianceLocation,
  inputs: BindingInputs,
): Binding {
  const releaseKey = inputs.releaseKey ?? fixedPolicy.releaseKey ?? fail('malformed', 'terms: no releaseKey');
  const permanent = { ...fixedPolicy, entry: withoutHosts(inputs.entry), releaseKey };
  if (policy === undefined) return permanent;
  const { awaitsFirstSpare = false } = inputs;
  return {
    ...permanent,
    policy: { ...policy, releaseKey: policy.releaseKey ?? releaseKey },
    awaitsFirstSpare,
  };
}

/**
 * Returns a token that is on an appliance.
 * @throws `configuration` if it is not
 */
export function applianceToken(workspace: TokenWorkspace, name: string): ApplianceToken {
  const token = requireToken(workspace, name);
  return token instanceof ApplianceToken ? token : fail('configuration', `${name} must be on an appliance`);
}

/**
 * Builds the step that binds a token to its TPM custody.
 * @param tokenIn finds the token's appliance
 */
export function custodyStep<Workspace extends TokenWorkspace>(
  name: string,
  appliance: ApplianceLocation,
  inputsOf: InputsOf,
  tokenIn: (workspace: Workspace) => ApplianceToken = (workspace) => applianceToken(workspace, name),
): Step<Workspace> {
  const read = (facts: unknown) => v.decodeJson(recordedSchema, facts, custodyStepId(name));
  const days = appliance.terms.waitSeconds / 86_400;
  return {
    id: custodyStepId(name),
    role: 'operator',
    title: `bind ${name} to its fleet and its witness, and record what the TPM at ${appliance.url} says of it`,
    dependsOn: [],
    confirm: [
      {
        by: 'custodian',
        statement: `that host will keep the PIN of ${name}, and upgrades will wait in the log for ${+days.toFixed(2)} days. This is experimental${appliance.policy ? '' : ', and does not protect keys from the operator'}. If the host is lost, so is the token`,
      },
      {
        by: 'observer',
        statement: `I know that this host is a real machine with its maker's firmware${appliance.uncloneable ? `, and that nobody can clone the token, because: ${appliance.uncloneable}` : ''}`,
      },
      ...confirmPrograms(appliance.firmwarePrograms),
    ],
    execute: (workspace, recorded) => tokenIn(workspace).bind(bindingFor(appliance, inputsOf(recorded))),
    readBack: async (workspace) => {
      const { host, attested } = await tokenIn(workspace).attest();
      return attested.custody?.bound && asFacts({ host, held: attested.custody });
    },
    postconditions: [
      {
        must: 'a named maker has certified the TPM, and it has measured a signed image',
        holds: (facts) => {
          const { host } = read(facts);
          return (
            isCertified(host, appliance) &&
            appliance.images.includes(host.image) &&
            unapprovedPrograms(host, appliance.firmwarePrograms).length === 0
          );
        },
      },
      { must: 'that image has made the PIN', holds: (facts) => read(facts).held.isOwn },
      {
        must: 'it holds the keys that were read back, and is bound to this fleet, witness, release key and waiting time',
        holds: (facts, recorded) => {
          const inputs = inputsOf(recorded);
          const keyOf = (role: 'identity' | 'sealing') =>
            toBase64url(inputs.keys?.[`${role}Key`] ?? publicKeyOf(recorded, name, role));
          return isDeepStrictEqual(read(facts).held.bound, {
            terms: fixedPolicyDigest(bindingFor(appliance, inputs)),
            waitSeconds: appliance.terms.waitSeconds,
            identityKey: keyOf('identity'),
            sealingKey: keyOf('sealing'),
          });
        },
      },
      {
        must: 'it has sealed this policy, and can certify no spare without a wait but the one of this ceremony',
        holds: (facts, recorded) => {
          const { policy, awaitsFirstSpare = false } = bindingFor(appliance, inputsOf(recorded));
          const { gate } = read(facts).held;
          return (
            gate?.policy === (policy && policyDigest(policy)) &&
            (gate?.awaitsFirstSpare ?? false) === awaitsFirstSpare
          );
        },
      },
    ],
  };
}

/** Builds a custody step for each of these tokens that is on an appliance. */
export const custodySteps = (tokens: readonly Located[], inputsOf: InputsOf): Step<TokenWorkspace>[] =>
  tokens.flatMap(({ name, token: { appliance } }) =>
    appliance ? custodyStep(name, appliance, inputsOf) : [],
  );

/**
 * Whether copies of a token may exist. PKCS#11 cannot tell whether an HSM's administrators can clone it, so that is
 * assumed unless people declare otherwise (`uncloneable`).
 */
export function mayBeCopied(
  isInHsm: boolean,
  { uncloneable }: Pick<ApplianceLocation, 'uncloneable'>,
): boolean {
  return isInHsm && uncloneable === undefined;
}

export function custodyOutcome(
  tokens: readonly Located[],
  inputs: BindingInputs,
  recorded: RecordedFacts,
): { readonly custody?: readonly TpmCustody[] } {
  const custody = tokens.flatMap(({ name, token: { appliance } }): TpmCustody[] => {
    if (appliance === undefined) return [];
    const { host, held } = recordedCustody(recorded, name);
    const fixedPolicy = { ...appliance.terms, releaseKey: bindingFor(appliance, inputs).releaseKey };
    const copies = mayBeCopied(held.storage === 'hsm', appliance) ? (['copies'] as const) : [];
    const published: PublishedCustody = {
      sealingKey: held.bound?.sealingKey ?? '',
      host: entryHost(appliance.url, host),
      ...(appliance.provider !== undefined && { provider: appliance.provider }),
      storage: held.storage,
      waysBack: [...new Set([...held.waysBack, ...copies])],
      witness: tufKeyId(fromBase64url(fixedPolicy.witnessRootKey)),
      waitSeconds: fixedPolicy.waitSeconds,
    };
    return [
      {
        token: name,
        appliance: { ...appliance, attestationKey: host.attestationKey, terms: fixedPolicy },
        published,
        vendor: host.vendor,
      },
    ];
  });
  return custody.length > 0 ? { custody } : {};
}
