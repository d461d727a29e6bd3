/** Builds the parameters of the two ceremonies that give a site in TPM custody a spare. */
import { passGate } from '#appliance/custody';
import { type AgentStatus, fetchStatus } from '#appliance/operator-client';
import { fail, idFromBytes, propertiesOf, systemRandom, toBase64url } from '#protocol/base';
import { INCARNATION_MAX } from '#protocol/statements';
import { fetchWaitProof } from '../../appliance/wait-proof.ts';
import { CERTIFY_SPARE } from '../../ceremony/plans/certify-spare.ts';
import { PROPOSE_SPARE } from '../../ceremony/plans/propose-spare.ts';
import { firstSuccessionIn, successionIn } from '../../ceremony/steps/existing-fleet.ts';
import { bindingFor, mayBeCopied, type ProposedSpare } from '../../ceremony/steps/tpm-custody.ts';
import { readLogAccess } from '../../publish/log-access.ts';
import { counterRoom } from '../ceremonies/first-ceremony.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import {
  attendedByHolders,
  type Context,
  existing,
  newSpare,
  siteNamed,
  withLabel,
} from '../ceremonies/later-ceremonies.ts';
import { OPERATOR_CONFIG } from '../layout.ts';
import { withdrawalOf } from '../spares/withdrawal.ts';

/** Whether a new spare for this token must wait in the log, as it must in TPM custody. */
export function hasGate(ceremonies: CeremonyHistory, token: string | undefined): boolean {
  return token !== undefined && ceremonies.tpmCustodyOf(token) !== undefined;
}

/**
 * Returns the next or unfinished ceremony for a new spare: first one that makes the token, and then one that
 * certifies it. If the site has a spare, the new one replaces it.
 */
export async function spareCeremony(
  context: Context,
  node: string,
): Promise<{ kind: string; parameters: object }> {
  const { ceremonies } = context;
  const site = siteNamed(context, node);
  const { plan = '', parameters } = ceremonies.unfinished ?? {};
  const isBegun =
    [PROPOSE_SPARE, CERTIFY_SPARE].includes(plan) &&
    propertiesOf(parameters?.['spare'])['name'] === ceremonies.nextSpareOf(node);
  if (isBegun && parameters) return { kind: plan, parameters };
  if (ceremonies.policy === undefined)
    fail(
      'not-allowed',
      'the hosts have no sealed policy yet: run "holdfast appliance policy --key KEY" first',
    );

  const proposed = ceremonies.proposedSpareOf(site);
  // If the proposed host's disk was rewritten, its token is gone, and a new one must be proposed.
  const status = proposed && (await fetchStatus(proposed.appliance.url));
  return proposed && status?.custody
    ? { kind: CERTIFY_SPARE, parameters: await certifyParameters(context, node, proposed, status) }
    : { kind: PROPOSE_SPARE, parameters: proposeParameters(context, node) };
}

function proposeParameters(context: Context, node: string): object {
  const { deployment, ceremonies } = context;
  const { active, succession, replaced } = ceremonies.tokensOf(node);
  if (replaced >= INCARNATION_MAX)
    fail('not-allowed', `this node has had its ${INCARNATION_MAX} spares: move to a new fleet`);
  const member =
    succession === undefined
      ? firstSuccessionIn(ceremonies.entry, node)
      : successionIn(ceremonies.entry, succession);
  const site = siteNamed(context, node);
  const spare = newSpare(context, site);
  const [certifier = fail('alarm', 'the succession file lists no active token'), present] =
    member.succession.incarnations.slice(replaced);
  // Refuse a spare that can be cloned, because hosts cannot detect that. With such a spare, the log would admit no
  // further entry under a root that requires TPM custody.
  const isUnique = ceremonies.tpmCustodyOf(active)?.published.waysBack.includes('copies') === false;
  if (isUnique && mayBeCopied('module' in spare.token, site.spareHost))
    fail(
      'configuration',
      `nobody can clone the token of ${node}: say under "uncloneable" why that holds for its spare too`,
    );
  return {
    ...attendedByHolders(context, [active, spare.name]),
    entry: ceremonies.entry.line,
    spare,
    ...counterRoom(deployment, ceremonies),
    certifier: toBase64url(certifier.identityKey),
    ...(present && { replaces: toBase64url(present.sealingKey) }),
  };
}

/**
 * Builds the parameters that certify a spare. It first runs the checks that the host will run, so that custodians
 * do not come in vain.
 */
async function certifyParameters(
  context: Context,
  node: string,
  proposed: ProposedSpare,
  status: AgentStatus,
): Promise<object> {
  const { deployment, ceremonies } = context;
  const { active, succession } = ceremonies.tokensOf(node);
  const { name, appliance, change } = proposed;
  const certifier = existing(context, active);
  const own = await fetchStatus(certifier.token.appliance?.url ?? '');
  if (own.image !== status.image || own.custody?.gate?.policy !== status.custody?.gate?.policy)
    fail(
      'not-allowed',
      `${name} has another image or policy than ${node}: write its disk anew, with the image that ${node} runs, and run this again`,
    );

  const log = readLogAccess(deployment.at(OPERATOR_CONFIG));
  const { policy = fail('alarm', 'the proposed spare has no custody policy'), ...fixedPolicy } = bindingFor(
    appliance,
    {
      entry: ceremonies.entry,
    },
  );
  const nonce = idFromBytes(systemRandom(32));
  const proof = await fetchWaitProof(log, ceremonies.changeId(change), { nonce, size: 0 });
  passGate({ fixedPolicy, policy, nonce }, change, proof);
  return {
    ...attendedByHolders(context, [active, name]),
    entry: ceremonies.entry.line,
    succession,
    certifier,
    spare: {
      name,
      ceremony: ceremonies.custodyOf(name).ceremony,
      token: { ...withLabel(proposed.token), appliance },
    },
    change,
    ...(change.replaces && { withdrawal: await withdrawalOf(context, node) }),
    log: { ...log, checkpoints: proof.checkpoints.map(({ text }) => text) },
  };
}
