import { type AgentStatus, agentStatus, callAgent, isSwitchedOff } from '#appliance/operator-client';
import { type HostRole, refusesOperator, troublesOf } from '../appliance/status.ts';
import { hostOf, isExample } from '../clients/https.ts';
import type { CeremonyHistory } from '../deployment/ceremonies/history.ts';
import type { Deployment, Site } from '../deployment/deployment.ts';
import { describe, type Report } from '../report.ts';
import { sharedFates } from './shared-fate.ts';

const ANSWER_MS = 10_000;

/**
 * Fetches an agent's status.
 * @returns undefined if the host is off, or after a warning that something else answered
 */
async function statusAt(report: Report, subject: string, url: string): Promise<AgentStatus | undefined> {
  if (isExample(hostOf(url))) return undefined;
  return callAgent({ url, silenceMs: ANSWER_MS }, '/v1/status', agentStatus).catch((error) => {
    if (!isSwitchedOff(error))
      report.add('warning', subject, describe(error), 'Check its address, and which machine has it.');
    return undefined;
  });
}

/**
 * Checks all appliances. Call it after the nodes were checked, because it corrects the advice in their findings.
 */
export async function checkAppliances(
  report: Report,
  deployment: Deployment,
  ceremonies: CeremonyHistory,
): Promise<void> {
  for (const site of deployment.sites) await checkSite(report, deployment, ceremonies, site);
  const hosts = deployment.sites.map(({ name }) => {
    const { active, spare } = ceremonies.tokensOf(name);
    return (spare ? [active, spare] : [active]).map((token) => ceremonies.tpmCustodyOf(token));
  });
  for (const what of sharedFates(hosts, ceremonies.records.firmwares))
    report.add(
      'warning',
      'firmware',
      `one update of ${what} could shut a majority of the sites together with their spares, and so end all keys`,
      'Switch automatic updates off, and give these sites spares of another vendor or provider.',
    );
}

async function checkSite(
  report: Report,
  deployment: Deployment,
  ceremonies: CeremonyHistory,
  { name, agent }: Site,
): Promise<void> {
  const { active, spare = '' } = ceremonies.tokensOf(name);
  const [held, spareHeld] = [active, spare].map((token) => ceremonies.tpmCustodyOf(token));
  const url = held?.appliance.url ?? agent;
  const subject = `host of ${name}`;
  const spareSubject = `spare of ${name}`;
  const [own, spareStatus] = await Promise.all([
    statusAt(report, subject, url),
    spareHeld && statusAt(report, spareSubject, spareHeld.appliance.url),
  ]);
  if (own === undefined) report.add('warning', subject, `its agent does not answer at ${url}`);
  else if (!checkHost(report, deployment, subject, own, held ? 'token' : 'cards', held?.published.sealingKey))
    report.advise(name, `See "${subject}".`);
  if (spareHeld === undefined) return;

  if (spareStatus)
    checkHost(report, deployment, spareSubject, spareStatus, 'spare', spareHeld.published.sealingKey);
  if (own === undefined) return;
  const upgrade = `"holdfast appliance upgrade ${spare} --image FOLDER --key KEY"`;
  const drilled = ceremonies.records.drilledImageOf(spare);
  const lastSeen: readonly string[] = drilled ? [drilled] : spareHeld.appliance.images;
  if (spareStatus && spareStatus.serial < own.serial)
    report.add('warning', spareSubject, 'it has missed an upgrade', `Run ${upgrade}.`);
  else if (!spareStatus && !lastSeen.includes(own.image))
    report.add(
      'warning',
      spareSubject,
      `it may have missed an upgrade: it was neither made nor last drilled with image ${own.serial}`,
      `Switch it on, run ${upgrade} if it is behind, and drill it.`,
    );
}

/**
 * Reports the problems in one host's status.
 * @param sealingKey the sealing key of the token that the host should have
 * @returns whether the host lets its node vote
 */
function checkHost(
  report: Report,
  { people }: Deployment,
  subject: string,
  status: AgentStatus,
  role: HostRole,
  sealingKey: string | undefined,
): boolean {
  const troubles = troublesOf(status, role);
  if (sealingKey !== undefined && status.custody && status.custody.bound?.sealingKey !== sealingKey)
    troubles.push({
      level: 'error',
      message: 'it has another token',
      next: 'Check which machine has this address.',
    });
  for (const { level, message, next } of troubles) report.add(level, subject, message, next);
  if (troubles.length === 0) report.add('ok', subject, `it runs image ${status.serial}`);
  if (refusesOperator(status, people.operator.key))
    report.add(
      'warning',
      subject,
      'it does not know the key in people.operator, so that key can neither install nor upgrade it',
      'Put the new public key on its EFI partition, as "Disaster recovery" in the manual says.',
    );
  return troubles.every(({ level }) => level !== 'error');
}
