/**
 * Implements `holdfast appliance policy`: takes the next step that brings the hosts' sealed policy in line with the
 * deployment file. A step gives tokens of release 0.4 their first policy, tells the hosts that the standby has
 * replaced the witness, proposes a new policy, or installs one that has waited in the log.
 */
import { adoptedPolicy, requireUsable } from '#appliance/custody';
import type { AgentAccess } from '#appliance/operator-client';
import { type CustodyPolicy, policyDigest, withSuccessor } from '#protocol/attestation';
import { fail, HoldfastError, type Id, systemClock } from '#protocol/base';
import { rootKeyId, standbyWitnessOf, witnessIdOf } from '#protocol/publishing';
import type { Root } from '#protocol/trust';
import { askHost, reachHost, waitProofFor } from '../../appliance/custody-calls.ts';
import { bindingFor, type TpmCustody } from '../../ceremony/steps/tpm-custody.ts';
import { readLogAccess } from '../../publish/log-access.ts';
import type { Signer } from '../../signer.ts';
import { policyInFile } from '../appliances/host-files.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import type { Deployment } from '../deployment.ts';
import { OPERATOR_CONFIG } from '../layout.ts';
import { signedRoots } from '../logged/roots.ts';
import { collectTakeover, replacedRoot } from '../logged/takeover.ts';
import { releaseKeyOf } from '../release/release.ts';

export interface PolicyOptions {
  readonly signer: Signer;
  /** The tokens whose hosts are skipped. */
  readonly without: readonly string[];
}

export type PolicyStep = 'adopted' | 'witness-replaced' | 'proposed' | 'changed' | 'unchanged';

interface Reached {
  readonly token: string;
  readonly access: AgentAccess;
  readonly policy: Id | undefined;
  readonly witness: Id | undefined;
}

/** Takes the next step. It can be interrupted and repeated, because it asks each host which policy it has sealed. */
export async function advancePolicy(
  deployment: Deployment,
  ceremonies: CeremonyHistory,
  options: PolicyOptions,
): Promise<PolicyStep> {
  const { records } = ceremonies;
  const [first = fail('configuration', 'no site of this deployment has "custody: tpm"')] =
    ceremonies.tpmCustody;
  const binding = bindingFor(first.appliance, { entry: ceremonies.entry });
  const root =
    signedRoots(deployment).at(-1) ?? fail('missing', 'there is no signed root: run "holdfast deploy root"');
  const adopted = adoptedPolicy(binding, root);
  const hosts = await adopt(await reachAll(deployment, ceremonies, options), root, policyDigest(adopted));
  const { policy } = ceremonies;
  if (policy === undefined) {
    records.savePolicy(adopted);
    return 'adopted';
  }
  if (await followTakeover(deployment, ceremonies, hosts, root)) return 'witness-replaced';

  const next = records.nextPolicy;
  const newest = next ?? policy;
  const wanted = wantedPolicy(deployment, ceremonies, newest, root);
  const behind = hosts.filter((host) => host.policy !== policyDigest(newest));
  // Also propose a new version if a host was skipped earlier: that host can be updated only by a new proposal, with
  // a new waiting time.
  if (policyDigest(wanted) !== policyDigest(newest) || (next === undefined && behind.length > 0)) {
    records.saveNextPolicy({ ...wanted, version: newest.version + 1 });
    return 'proposed';
  }
  if (next === undefined) return 'unchanged';

  const log = readLogAccess(deployment.at(OPERATOR_CONFIG));
  const change = ceremonies.changeId({ kind: 'policy', policy: next });
  for (const { token, access } of behind)
    await naming(token, async () =>
      askHost(access, 'changePolicy', { policy: next, proof: await waitProofFor(access, log, change) }),
    );
  records.activateNextPolicy();
  return 'changed';
}

/**
 * Updates the hosts and the saved policies after the standby has replaced the witness.
 * @returns whether a host or a saved policy still had the earlier witness
 */
async function followTakeover(
  deployment: Deployment,
  ceremonies: CeremonyHistory,
  hosts: readonly Reached[],
  root: Root,
): Promise<boolean> {
  const replaced = replacedRoot(deployment);
  if (replaced === undefined) return false;
  if (replaced.version === root.version)
    fail('missing', 'the standby has not taken over yet: run "holdfast deploy root", and follow its steps');
  const successor = witnessIdOf(root);
  const behind = hosts.filter(({ witness }) => witness !== successor);
  if (behind.length > 0) {
    const { statements } = await collectTakeover(deployment, replaced, systemClock());
    for (const { token, access } of behind)
      await naming(token, () => askHost(access, 'replaceWitness', statements));
  }

  const { records } = ceremonies;
  // Activate the pending policy if the witness was lost while the hosts were sealing the policy that names this
  // standby.
  if (ceremonies.policy?.standby !== successor && records.nextPolicy?.standby === successor)
    records.activateNextPolicy();
  const { policy } = ceremonies;
  if (policy?.standby !== successor) return behind.length > 0;
  if (records.nextPolicy) records.saveNextPolicy(withSuccessor(records.nextPolicy, successor));
  records.savePolicy(withSuccessor(policy, successor));
  return true;
}

function wantedPolicy(
  deployment: Deployment,
  ceremonies: CeremonyHistory,
  { standby: _, ...newest }: CustodyPolicy,
  root: Root,
): CustodyPolicy {
  const {
    cosigners,
    threshold,
    vendorRoots,
    standby,
    releaseKey = releaseKeyOf(ceremonies),
  } = policyInFile(deployment);
  const wanted = { ...newest, cosigners, threshold, vendorRoots, releaseKey, ...(standby && { standby }) };
  requireUsable(wanted);
  const inRoot = standbyWitnessOf(root);
  if (standby !== (inRoot && rootKeyId(inRoot)) || (inRoot && inRoot.threshold !== threshold))
    fail(
      'configuration',
      'the newest root has another standby or threshold than the file: run "holdfast deploy root" first',
    );
  const named = root.cosigners.map(({ text }) => text);
  // Every cosigner must be in the root. If they did not cosign the log, the hosts could never accept a change again.
  if (!cosigners.every((cosigner) => named.includes(cosigner)))
    fail(
      'configuration',
      'the newest root does not name the cosigners in the file: run "holdfast deploy root" first',
    );
  return wanted;
}

/** Connects to all hosts before any of them is changed. */
function reachAll(
  { sites }: Deployment,
  ceremonies: CeremonyHistory,
  { signer, without }: PolicyOptions,
): Promise<Reached[]> {
  const tokens = sites.flatMap(({ name }) => {
    const { active, spare = '' } = ceremonies.tokensOf(name);
    return [active, spare].flatMap((token) => ceremonies.tpmCustodyOf(token) ?? []);
  });
  const names = tokens.map(({ token }) => token);
  const unknown = without.find((name) => !names.includes(name));
  if (unknown !== undefined)
    fail('configuration', `--without: ${unknown} is not in TPM custody: expected one of ${names.join(', ')}`);
  const reach = async ({ token, published }: TpmCustody): Promise<Reached> => {
    const { access, held = fail('missing', 'its host cannot open the token') } = await reachHost(
      published.host,
      signer,
    );
    const { policy, witness, successor } =
      held.gate ?? fail('not-allowed', 'its host runs release 0.4: upgrade it with the CLI of 0.8 first');
    return { token, access, policy, witness: successor ?? witness };
  };
  return Promise.all(
    tokens
      .filter(({ token }) => !without.includes(token))
      .map((token) => naming(token.token, () => reach(token))),
  );
}

async function adopt(hosts: readonly Reached[], root: Root, adopted: Id): Promise<Reached[]> {
  for (const { token, access, policy } of hosts)
    if (policy === undefined) await naming(token, () => askHost(access, 'adopt', root.text));
  return hosts.map((host) => ({ ...host, policy: host.policy ?? adopted }));
}

async function naming<T>(token: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    const advice = error.code === 'unreachable' ? `. Switch it on, or pass --without ${token}` : '';
    return fail(error.code, `${token}: ${error.message}${advice}`, error.evidence, error);
  }
}
