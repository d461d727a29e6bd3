/** Validates `logged.standby`, and describes the standby witness for a root. */
import { fail } from '#protocol/base';
import { hasWitness, rootKeyId, type StandbyWitness } from '#protocol/publishing';
import { WAIT_SECONDS } from '#protocol/trust';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import type { Deployment } from '../deployment.ts';
import { loggedOf, readPartners } from './partners.ts';
import { signedRoots } from './roots.ts';

/**
 * Returns the standby witness as the next root will name it, if there is one.
 * @throws `configuration`
 */
export function standbyWitnessInFile(
  deployment: Deployment,
  { tpmCustody, nextNumber }: CeremonyHistory,
): StandbyWitness | undefined {
  const { standby, cosigners } = readPartners(deployment);
  if (standby === undefined) return undefined;
  const refuse = (why: string): never => fail('configuration', `${deployment.file}: logged.standby: ${why}`);
  if (signedRoots(deployment).some((root) => hasWitness(root, rootKeyId(standby.log))))
    refuse(
      'this was the witness before. It needs new keys, from "holdfast witness init --standby" in a new folder',
    );

  const given = loggedOf(deployment).standby;
  const isAboutToSeal = nextNumber === 1 && deployment.sites.some(({ custody }) => custody === 'tpm');
  const fixedPolicy = isAboutToSeal ? deployment.appliance : tpmCustody[0]?.appliance.terms;
  // In TPM custody the root must use the threshold and waiting time that the hosts have sealed. With other values,
  // the log could move to a standby witness that the hosts never accept.
  if (fixedPolicy && (given?.threshold ?? given?.silenceSeconds) !== undefined)
    refuse('under TPM custody the sealed threshold and waiting time apply, so set only "offer"');
  const majority = Math.floor(cosigners.length / 2) + 1;
  const threshold = (fixedPolicy ? deployment.appliance?.cosignerThreshold : given?.threshold) ?? majority;
  if (threshold > cosigners.length) refuse('the threshold exceeds the number of cosigners');
  return {
    rootKey: standby.log.rootKey,
    log: standby.log.vkey,
    witness: standby.vkey,
    threshold,
    silenceSeconds: Math.max(1, fixedPolicy?.waitSeconds ?? given?.silenceSeconds ?? WAIT_SECONDS),
  };
}
