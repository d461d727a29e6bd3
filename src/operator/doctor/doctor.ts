/** Detects the kind of a file from its content, and runs the checks for that kind. No check needs a PIN. */

import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { type PublishedProfile, readPublishedProfile } from '#platform/deployment';
import { readCertificates, readJson, readText } from '#platform/system';
import { fail, propertiesOf } from '#protocol/base';
import { tryVerify } from '#protocol/statements';
import type { Endpoint } from '../clients/node-pages.ts';
import { readOperatorConfig } from '../config.ts';
import { CeremonyHistory } from '../deployment/ceremonies/history.ts';
import { addressedEntry } from '../deployment/certificates/addresses.ts';
import { formerCustodians } from '../deployment/custodians/former-custodians.ts';
import { oldCopySteps } from '../deployment/custodians/old-copies.ts';
import type { Deployment } from '../deployment/deployment.ts';
import { DEPLOYMENT_FILE, readDeployment } from '../deployment/file/read.ts';
import type { Folder } from '../deployment/fleet-lineage/lineage.ts';
import { publisherOf } from '../deployment/fleet-lineage/links.ts';
import { Generation } from '../deployment/generate.ts';
import { CLIENTS, HOSTS, OPERATOR_CONFIG } from '../deployment/layout.ts';
import { expectedMachinesOf } from '../deployment/machines/fleet-view.ts';
import { INVENTORY_FILE } from '../deployment/machines/inventory.ts';
import { type Release, readRelease } from '../deployment/release/release.ts';
import { requireSupportedRelease } from '../deployment/release/supported.ts';
import { Report } from '../report.ts';
import { checkAddresses } from './addresses.ts';
import { checkAdminFolder } from './admin-folder.ts';
import { checkAppliances } from './appliances.ts';
import { checkChain } from './certificates.ts';
import { checkChanges } from './changes.ts';
import {
  checkCustodians,
  checkLogin,
  checkPlanned,
  checkSnapshotSecrets,
  checkVendors,
  listenersOf,
} from './deployment.ts';
import { checkFleet } from './fleet.ts';
import { checkFleetLineage } from './fleet-lineage.ts';
import { checkHost, type HostOptions } from './host.ts';
import { checkMachines } from './machines.ts';
import { checkManifest } from './manifest.ts';
import { checkOperator, checkWitness } from './operator.ts';
import { checkProvider } from './provider.ts';
import { checkRestore } from './restore.ts';
import { checkWebhookAndAlerts } from './silence.ts';
import { checkStandbyWitness } from './standby-witness.ts';

export interface DoctorOptions extends HostOptions {
  /** The addresses of the nodes' metrics, by name. */
  readonly metrics: ReadonlyMap<string, Endpoint>;
}

type Kind = 'deployment' | 'admin' | 'manifest' | 'host' | 'operator' | 'profile';

/**
 * The keys by which each kind of file is recognised. Any one is enough, so that a file with a misspelt key still
 * reaches the parser that can report it.
 */
const KEYS: readonly (readonly [Kind, ...string[]])[] = [
  ['deployment', 'sites', 'people'],
  ['admin', 'othersNeeded'],
  ['host', 'self', 'peers'],
  ['operator', 'stateDir', 'rootsDir'],
  ['profile', 'accounts', 'allowSimulated'],
];

/**
 * Detects the kind of a file from its content.
 * @throws `configuration`
 */
export function kindOf(file: string): Kind {
  const text = readText(file);
  if (!text.trimStart().startsWith('{')) return /^apiVersion:/m.test(text) ? 'manifest' : 'deployment';
  const json = propertiesOf(readJson(file));
  return (
    KEYS.find(([, ...keys]) => keys.some((key) => Object.hasOwn(json, key)))?.[0] ??
    fail('configuration', `${file} is no deployment file, node.json, operator.json or profile`)
  );
}

/** Returns the inventory in place of a deployment file that is missing because this is an admin's folder. */
function orInventory(file: string): string {
  const inventory = join(dirname(file), INVENTORY_FILE);
  return basename(file) === DEPLOYMENT_FILE && !existsSync(file) && existsSync(inventory) ? inventory : file;
}

export async function examine(given: string, options: DoctorOptions): Promise<Report> {
  const file = orInventory(given);
  const report = new Report();
  const checks: Readonly<Record<Kind, () => unknown>> = {
    deployment: () => checkDeployment(report, file, options),
    admin: () => checkAdminFolder(report, file, options.metrics),
    manifest: () => checkManifest(report, readText(file)),
    host: () => checkHost(report, file, options),
    operator: () => checkOperator(report, file, options.metrics),
    profile: () => checkProfile(report, file, options),
  };
  await report.check('file', () => checks[kindOf(file)]());
  return report;
}

async function checkProfile(report: Report, file: string, { metrics }: DoctorOptions): Promise<void> {
  const profile = await readPublishedProfile(file);
  await checkSignIn(report, profile);
  await checkFleet(report, profile, metrics);
}

/**
 * Checks the login provider that a profile names.
 * @param signer an issuer that only signs tokens, and so has no metadata to ask for
 */
async function checkSignIn(
  report: Report,
  { accounts, caFile }: PublishedProfile,
  signer?: string,
): Promise<void> {
  if (typeof accounts === 'string' || accounts.issuer === signer) return;
  const provider = { ...accounts, caFile: accounts.caFile ?? caFile };
  await checkProvider(report, provider, { bindsTokens: accounts.exchange === undefined });
}

async function checkLogins(report: Report, deployment: Deployment, profile: PublishedProfile): Promise<void> {
  const { issuer, node } = deployment.login;
  const isSigner = 'jwksUrl' in node || 'jwksFile' in node;
  if (isSigner) await checkLogin(report, deployment);
  await checkSignIn(report, profile, isSigner ? issuer : undefined);
}

function checkOwnMachines(report: Report, folder: Folder & { readonly release: Release }): Promise<boolean> {
  const { revisions } = new Generation(folder, { isPreview: true });
  return checkMachines(
    report,
    expectedMachinesOf(folder, revisions),
    "Use the newest copy of the deployment's folder.",
  );
}

/** Runs the checks for a deployment file. After the ceremony, it checks what the generated files describe. */
async function checkDeployment(report: Report, file: string, options: DoctorOptions): Promise<void> {
  const deployment = readDeployment(file);
  const release = await report.check(
    'release',
    async () => {
      const found = await readRelease(deployment);
      requireSupportedRelease(found);
      return found;
    },
    `${deployment.release} is intact`,
  );
  const profile = deployment.at(`${CLIENTS}/profile.json`);
  if (!(await checkFleetLineage(report, deployment))) return;
  if (!existsSync(profile)) return checkPlanned(report, deployment);
  checkCustodians(report, deployment);
  checkVendors(report, deployment);
  checkWebhookAndAlerts(report, deployment);
  checkSnapshotSecrets(report, deployment);
  const ceremonies = await report.check('cards', () => new CeremonyHistory(deployment));
  const cards =
    ceremonies &&
    (await report.check('cards', () => [
      ...formerCustodians(deployment, ceremonies),
      ...oldCopySteps({ deployment, ceremonies }),
    ]));
  for (const message of cards ?? []) report.add('warning', 'cards', message);
  if (ceremonies)
    await report.check('changes', () => checkChanges(report, { deployment, ceremonies }, release));
  const entry = tryVerify(() => ceremonies && addressedEntry({ deployment, ceremonies }));
  const metrics = await listenersOf(report, deployment, options.metrics);
  const published = await readPublishedProfile(profile);
  await checkLogins(report, deployment, published);
  const fleets = await checkFleet(report, published, metrics, release?.measurement, entry);
  if (ceremonies && deployment.runtime === 'appliance') await checkAppliances(report, deployment, ceremonies);
  if (ceremonies && release)
    await report.check('machines', () => checkOwnMachines(report, { deployment, ceremonies, release }));
  const own = fleets.find(({ listed }) => listed.fleet.id === entry?.fleets[0]?.fleet.id);
  if (own) checkAddresses(report, deployment, own.listed);
  if (ceremonies && own)
    await report.check('restore', () => checkRestore(report, { deployment, ceremonies, ...own }));
  const operator = publisherOf(deployment).at(OPERATOR_CONFIG);
  if (existsSync(operator)) await checkWitness(report, readOperatorConfig(operator), 'warning');
  if (ceremonies) await report.check('standby', () => checkStandbyWitness(report, deployment, ceremonies));
  // Prefer the certificate that a running node has presented, which may be newer than the operator's copy.
  for (const { name, url } of deployment.sites) {
    const subject = `certificate of ${name}`;
    const pem = deployment.at(`${HOSTS}/${name}/tls.pem`);
    if (!existsSync(pem) || report.duties.some(({ what }) => what === subject)) continue;
    const chain = await report.check(subject, () => readCertificates(pem, 'tls.pem'));
    if (chain !== undefined) checkChain(report, name, chain, url);
  }
}
