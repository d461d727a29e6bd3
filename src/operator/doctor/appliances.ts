/** Asks the agents of a deployment's appliances, which know causes that a node cannot see. */
import { createPublicKey } from 'node:crypto';
import { type AgentStatus, agentStatus, callAgent } from '../appliance/client.ts';
import { troublesOf } from '../appliance/status.ts';
import { keyObjectOf } from '../ceremony/transcript/signature.ts';
import type { Deployment, Site } from '../deployment/deployment.ts';
import type { History } from '../deployment/history.ts';
import { hostOf, isExample } from './network.ts';
import type { Report } from './report.ts';
import { sharedFates } from './shared-fate.ts';

const ANSWER_MS = 10_000;

/** @returns undefined if it is off */
async function statusAt(url: string | undefined): Promise<AgentStatus | undefined> {
  if (url === undefined || isExample(hostOf(url))) return undefined;
  return callAgent({ url, silenceMs: ANSWER_MS }, '/v1/status', agentStatus).catch(() => undefined);
}

/** Call it after the nodes were asked, because it corrects the advice for them. */
export async function checkAppliances(
  report: Report,
  deployment: Deployment,
  history: History,
): Promise<void> {
  for (const site of deployment.sites) await checkSite(report, deployment, history, site);
  const hosts = deployment.sites.map(({ name }) => {
    const { inForce, spare } = history.tokensOf(name);
    return (spare ? [inForce, spare] : [inForce]).map((token) => history.tpmCustodyOf(token));
  });
  for (const what of sharedFates(hosts))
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
  history: History,
  { name, agent }: Site,
): Promise<void> {
  const { inForce, spare = '' } = history.tokensOf(name);
  const [held, spareHeld] = [inForce, spare].map((token) => history.tpmCustodyOf(token));
  const url = held?.appliance.url ?? agent;
  const [own, spareStatus] = await Promise.all([url, spareHeld?.appliance.url].map(statusAt));
  const subject = `host of ${name}`;
  if (own === undefined) report.add('warning', subject, `its agent does not answer at ${url}`);
  else if (!checkHost(report, deployment, subject, own, held?.published.sealingKey))
    report.advise(name, `See "${subject}".`);
  if (spareStatus === undefined) return;

  checkHost(report, deployment, `spare of ${name}`, spareStatus, spareHeld?.published.sealingKey);
  if (own !== undefined && spareStatus.serial < own.serial)
    report.add(
      'warning',
      `spare of ${name}`,
      'it has missed an upgrade',
      `Run "holdfast appliance upgrade ${spare}".`,
    );
}

/** @param sealingKey of the token that its TPM should have @returns whether the host lets its node vote */
function checkHost(
  report: Report,
  { people }: Deployment,
  subject: string,
  status: AgentStatus,
  sealingKey: string | undefined,
): boolean {
  const troubles = troublesOf(status, sealingKey !== undefined);
  if (sealingKey !== undefined && status.custody && status.custody.bound?.sealingKey !== sealingKey)
    troubles.push({
      level: 'error',
      message: 'it has another token',
      next: 'Check which machine has this address.',
    });
  for (const { level, message, next } of troubles) report.add(level, subject, message, next);
  if (troubles.length === 0) report.add('ok', subject, `it runs image ${status.serial}`);
  if (status.operatorKey !== undefined && !isSameKey(status.operatorKey, people.operator.key))
    report.add(
      'warning',
      subject,
      'it does not know the key in people.operator, so that key can neither install nor upgrade it',
      'Put the new public key on its EFI partition, as "Disaster recovery" in the manual says.',
    );
  return troubles.every(({ level }) => level !== 'error');
}

function isSameKey(pem: string, line: string): boolean {
  try {
    return createPublicKey(pem).equals(keyObjectOf(line));
  } catch {
    return false;
  }
}
