/** Checks that the standby witness could take over, if the newest root names one. */
import { rootKeyId, standbyWitnessOf } from '#protocol/publishing';
import { askCosigners, statementsIn, summariseReports } from '#transparency/witness';
import type { CeremonyHistory } from '../deployment/ceremonies/history.ts';
import type { Deployment } from '../deployment/deployment.ts';
import { readPartners } from '../deployment/logged/partners.ts';
import { signedRoots } from '../deployment/logged/roots.ts';
import type { Report } from '../report.ts';

export async function checkStandbyWitness(
  report: Pick<Report, 'add'>,
  deployment: Deployment,
  { policy, tpmCustody }: CeremonyHistory,
): Promise<void> {
  const root = signedRoots(deployment).at(-1);
  if (root === undefined) return;
  const standby = standbyWitnessOf(root);
  if (tpmCustody.length > 0 && policy?.standby !== (standby && rootKeyId(standby)))
    report.add(
      'warning',
      'standby',
      'the sealed policy and the root differ in their standby witness',
      'Run "holdfast appliance policy --key KEY".',
    );
  if (standby === undefined) return;
  const waitSeconds = tpmCustody[0]?.published.waitSeconds ?? 0;
  if (standby.silenceSeconds < waitSeconds || standby.threshold < (policy?.threshold ?? 0))
    report.add(
      'warning',
      'standby',
      'the root lets it take over sooner, or with fewer cosigners, than the hosts demand, so they might never follow it',
      'Run "holdfast deploy root", and then "holdfast appliance policy --key KEY".',
    );

  const reports = await askCosigners(readPartners(deployment).cosigners, root);
  const summary = summariseReports(reports);
  if (statementsIn(reports).length >= standby.threshold)
    report.add(
      'warning',
      'standby',
      `it can take over: ${summary}`,
      'Name its offer in "logged.witness", remove "logged.standby", and run "holdfast deploy root".',
    );
  else if (
    reports.filter(({ heard }) => heard && heard.rootVersion >= root.version).length < standby.threshold
  )
    report.add(
      'warning',
      'standby',
      `too few cosigners could attest a loss of the witness: ${summary}`,
      'Each must join with request.json, restart, and reach the witness directly.',
    );
  else report.add('ok', 'standby', summary);
}
