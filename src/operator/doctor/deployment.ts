/**
 * Checks a deployment file against the tokens, hosts and services that it names. Its own consistency was checked
 * when it was read.
 */
import { existsSync } from 'node:fs';
import { moduleEnvironment, SOFTHSM_MODULE } from '#hsm/config';
import { lookForToken } from '#hsm/provisioning';
import { fail, propertiesOf } from '#protocol/base';
import { hostOf, isExample } from '../clients/https.ts';
import type { Endpoint } from '../clients/node-pages.ts';
import { reachableListeners } from '../clients/readiness.ts';
import { vendorsOf } from '../deployment/appliances/host-files.ts';
import { ownAuthority } from '../deployment/certificates/certificates.ts';
import { type Deployment, RELEASE_ROLE, type Site } from '../deployment/deployment.ts';
import { clientProfile } from '../deployment/hosts/configs.ts';
import { reachSites } from '../deployment/hosts/node-access.ts';
import { ANY_CEREMONY } from '../deployment/layout.ts';
import { hasSecretPerNode } from '../deployment/snapshots/secrets.ts';
import { describe, type Report } from '../report.ts';
import { checkAuthorities } from './certificates.ts';
import { spareDuty } from './fleet.ts';
import { checkNames } from './network.ts';
import { checkProvider } from './provider.ts';
import { checkWebhookAndAlerts } from './silence.ts';
import { checkSpread } from './spread.ts';
import { checkPlannedClasses } from './token-classes.ts';

/**
 * Checks a deployment before its first ceremony: the ceremony's prerequisites, and the settings that it makes
 * permanent.
 */
export async function checkPlanned(report: Report, deployment: Deployment): Promise<void> {
  const { sites, organisation, level, tls, signing, at } = deployment;
  const spread = organisation === undefined ? 'regions-and-operators' : 'regions';
  checkSpread(report, sites, spread, level === 'logged' ? 'error' : 'warning');
  checkPlannedClasses(report, sites);
  checkCustodians(report, deployment);
  checkVendors(report, deployment);
  checkWebhookAndAlerts(report, deployment);
  const inReach = sites.filter(({ custody }) => custody === 'cards');
  for (const token of [signing, ...inReach.flatMap(({ token, spare }) => (spare ? [token, spare] : [token]))])
    await report.check(`token ${token.name}`, () => lookForBlank(token, at(ANY_CEREMONY)));
  for (const { name, spare } of sites) if (spare === undefined) spareDuty(report, name, 'none');
  if (tls.caFile !== undefined) await checkAuthorities(report, 'nodes', at(tls.caFile));
  await report.check('nodes', () => ownAuthority(deployment));
  await checkNames(
    report,
    'sites',
    sites.flatMap(({ url, peer }) => [url, peer]),
  );
  await checkLogin(report, deployment);
}

/** Fetches the issuer's keys as the nodes will. The issuer may be unreachable from here, but not from the nodes. */
export async function checkLogin(report: Report, deployment: Deployment): Promise<void> {
  const { login, at } = deployment;
  const { jwksUrl, jwksFile, proxy } = login.node;
  const provider = {
    issuer: login.issuer,
    jwksUrl: typeof jwksUrl === 'string' ? jwksUrl : undefined,
    proxy: typeof proxy === 'string' ? proxy : undefined,
    caFile: login.caFile && at(login.caFile),
  };
  const { accounts } = propertiesOf(clientProfile(deployment, false));
  const bindsTokens = propertiesOf(accounts)['exchange'] === undefined;
  if (jwksFile === undefined) await checkProvider(report, provider, { mayBeOffline: true, bindsTokens });
}

/**
 * Finds the address at which each node answers its operator, by node name.
 * @param given addresses that override those in the deployment file
 */
export async function listenersOf(
  report: Report,
  deployment: Deployment,
  given: ReadonlyMap<string, Endpoint>,
): Promise<Map<string, Endpoint>> {
  const sites = (await reachSites(deployment)).filter(
    ({ site }) => !isExample(hostOf(site.url)) && !given.has(site.name),
  );
  const reachable = await reachableListeners(sites.flatMap(({ metrics }) => metrics ?? []));
  const found = new Map(given);
  for (const { site, endpoint, metrics, whyNoTls } of sites) {
    const subject = `metrics of ${site.name}`;
    const isUnreachable = metrics !== undefined && !reachable.includes(metrics);
    if (isUnreachable) report.add('warning', subject, `${metrics} does not answer from here`);
    if (endpoint === undefined || (isUnreachable && endpoint === metrics))
      report.add('warning', subject, `not asked: ${whyNoTls}`);
    else found.set(site.name, endpoint);
  }
  return found;
}

export function checkSnapshotSecrets(report: Report, deployment: Deployment): void {
  if (hasSecretPerNode(deployment)) return;
  report.add(
    'warning',
    'snapshots',
    'all nodes get the same secret, so one of them can stop all snapshots',
    'Add "snapshots: { secrets: per-node }" to the deployment file, and run "holdfast deploy generate".',
  );
}

export function checkVendors(report: Report, deployment: Deployment): void {
  if (deployment.runtime !== 'appliance') return;
  try {
    for (const problem of vendorsOf(deployment).unreadable)
      report.add('warning', 'TPM vendors', `left out: ${problem}`);
  } catch (error) {
    // Only warn: a ceremony that needs the vendors' certificates fails by itself, and other ceremonies must not be
    // blocked.
    report.add('warning', 'TPM vendors', describe(error));
  }
}

export function checkCustodians(report: Report, { people, sites }: Deployment): void {
  const groups = [{ role: RELEASE_ROLE, custodians: people.custodians }, ...sites];
  for (const { role, custodians } of groups)
    if (custodians.length === people.threshold)
      report.add(
        'warning',
        'custodians',
        `all of the role "${role}" are needed, so one lost card locks its tokens for good: name one more`,
      );
}

/**
 * Checks that a planned token can be reached. The ceremony finds out whether it is blank, and asks before it
 * changes one.
 */
async function lookForBlank({ token }: Site['token'], folder: string): Promise<void> {
  if ('softhsm' in token) {
    if (!existsSync(SOFTHSM_MODULE)) fail('configuration', `${SOFTHSM_MODULE} is missing: install softhsm2`);
    return;
  }
  await lookForToken({ ...token, environment: moduleEnvironment(folder, token) });
}
