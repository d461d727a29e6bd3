/** Tells from its content what a file describes, and runs the checks for that. None needs a PIN. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { newestOf, readPublishedProfile, readRoots } from '#platform/deployment';
import { readAuthorities, readCertificates, readConfiguredFile, readJson, readText } from '#platform/system';
import { fail } from '#protocol/base';
import { verifyTranscript } from '../ceremony/transcript/verify.ts';
import { Web } from '../clients/https.ts';
import { readOperatorConfig } from '../config.ts';
import { formerCustodians } from '../deployment/former-custodians.ts';
import { History } from '../deployment/history.ts';
import { CLIENTS, HOSTS } from '../deployment/layout.ts';
import { readDeployment } from '../deployment/read.ts';
import { readRelease } from '../deployment/release.ts';
import { OperatorState } from '../publish/state.ts';
import { checkChain } from './certificates.ts';
import { checkCustodians, checkPlanned } from './deployment.ts';
import { checkFleet } from './fleet.ts';
import { checkHost, type HostOptions } from './host.ts';
import { hostOf, isExample } from './network.ts';
import { checkProvider } from './provider.ts';
import { Report } from './report.ts';
import { checkSpread } from './spread.ts';

export interface DoctorOptions extends HostOptions {
  /** The addresses of the nodes' metrics, by name. */
  readonly metrics: ReadonlyMap<string, string>;
}

type Kind = 'deployment' | 'manifest' | 'host' | 'operator' | 'profile';

/** Any of these keys will do, so that the right reader names a misspelt one. */
const KEYS: readonly (readonly [Kind, ...string[]])[] = [
  ['deployment', 'sites', 'people'],
  ['host', 'self', 'peers'],
  ['operator', 'stateDir', 'rootsDir'],
  ['profile', 'accounts', 'allowSimulated'],
];

/** @throws `configuration` */
export function kindOf(file: string): Kind {
  const text = readText(file);
  if (!text.trimStart().startsWith('{')) return /^apiVersion:/m.test(text) ? 'manifest' : 'deployment';
  const json = Object(readJson(file));
  return (
    KEYS.find(([, ...keys]) => keys.some((key) => Object.hasOwn(json, key)))?.[0] ??
    fail('configuration', `${file} is no deployment file, node.json, operator.json or profile`)
  );
}

export async function examine(file: string, options: DoctorOptions): Promise<Report> {
  const report = new Report();
  const checks: Readonly<Record<Kind, () => unknown>> = {
    deployment: () => checkDeployment(report, file, options),
    manifest: () => checkManifest(report, readText(file)),
    host: () => checkHost(report, file, options),
    operator: () => checkOperator(report, file, options.metrics),
    profile: () => checkProfile(report, file, options),
  };
  await report.check('file', () => checks[kindOf(file)]());
  return report;
}

async function checkProfile(
  report: Report,
  file: string,
  { metrics }: DoctorOptions,
  measurement?: string,
): Promise<void> {
  const profile = await readPublishedProfile(file);
  const { accounts } = profile;
  if (typeof accounts !== 'string') {
    const provider = { ...accounts, caFile: accounts.caFile ?? profile.caFile };
    await checkProvider(report, provider, { bindsTokens: accounts.exchange === undefined });
  }
  await checkFleet(report, profile, metrics, measurement);
}

/** After the ceremony, the generated files say what there is. */
async function checkDeployment(report: Report, file: string, options: DoctorOptions): Promise<void> {
  const deployment = readDeployment(file);
  const release = await report.check(
    'release',
    () => readRelease(deployment),
    `${deployment.release} is whole`,
  );
  const profile = deployment.at(`${CLIENTS}/profile.json`);
  if (!existsSync(profile)) return checkPlanned(report, deployment);
  checkCustodians(report, deployment);
  const cards = await report.check('cards', () => formerCustodians(deployment, new History(deployment)));
  for (const message of cards ?? []) report.add('warning', 'cards', message);
  await checkProfile(report, profile, options, release?.measurement);
  // A node that runs has shown its certificate, which may be newer than the operator's copy.
  for (const { name, url } of deployment.sites) {
    const [subject, pem] = [`certificate of ${name}`, deployment.at(`${HOSTS}/${name}/tls.pem`)];
    if (!existsSync(pem) || report.duties.some(({ what }) => what === subject)) continue;
    const chain = await report.check(subject, () => readCertificates(pem, 'tls.pem'));
    if (chain !== undefined) checkChain(report, name, chain, url);
  }
}

// Finds probes in a Kubernetes manifest that restart a node while its HSM is away.

interface Probe {
  readonly httpGet?: { readonly path?: string; readonly scheme?: string };
}

interface Container {
  readonly name?: string;
  readonly args?: readonly string[];
  readonly startupProbe?: Probe;
  readonly livenessProbe?: Probe;
}

function checkManifest(report: Report, text: string): void {
  const containers = parseAllDocuments(text).flatMap((document): Container[] => {
    const pod = document.toJS()?.spec?.template?.spec;
    return [pod?.initContainers ?? [], pod?.containers ?? []].flat();
  });
  const nodes = containers.filter(({ args }) => args?.[0] === 'node');
  if (nodes.length === 0) report.add('warning', 'probes', 'no container here runs `holdfast node`');
  for (const { name, startupProbe, livenessProbe } of nodes) {
    const needsHsm = [startupProbe, livenessProbe].some(
      (probe) => probe?.httpGet?.scheme === 'HTTPS' || probe?.httpGet?.path === '/ready',
    );
    if (needsHsm)
      report.add(
        'error',
        'probes',
        `an outage of the HSM restarts ${name}: probe /health at the port of the metrics`,
      );
    else report.add('ok', 'probes', `no outage of the HSM restarts ${name}`);
  }
}

// Checks what `holdfast operator publish` needs besides its tokens, and then the published fleet.

/** @throws `configuration` if the file or the roots are invalid */
async function checkOperator(report: Report, file: string, metrics: ReadonlyMap<string, string>) {
  const config = readOperatorConfig(file);
  const { rootsDir, thirdParties, witness, nodesAuthorityFile: caFile } = config;
  const roots = readRoots(rootsDir, 'rootsDir');
  const root = newestOf(roots);
  if (root.thirdParties.length < thirdParties)
    report.add('error', 'root', `thirdParties is ${thirdParties}, and it names ${root.thirdParties.length}`);
  const urls: string[] = [];
  for (const { transcript } of config.fleets) {
    const read = () =>
      verifyTranscript(readConfiguredFile(transcript, 'fleets.transcript')).entry ??
      fail('configuration', `${transcript}: this ceremony made no fleet`);
    const entry = await report.check('transcript', read, `${transcript} verifies`);
    if (entry !== undefined && entry.namespace !== root.namespace)
      report.add('error', 'root', `it is for ${root.namespace}, and the fleet for ${entry.namespace}`);
    for (const { nodes } of entry?.fleets ?? []) {
      checkSpread(report, nodes, root.spread, 'error');
      urls.push(...nodes.map(({ url }) => url));
    }
  }
  // The witness knows this certificate by its key, and ignores its dates.
  await report.check('operator', () => readCertificates(config.tls.certificateFile, 'tls.certificateFile'));
  const askWitness = async () => {
    const authority =
      witness.authorityFile && readAuthorities(witness.authorityFile, 'witness.authorityFile');
    const web = new Web({ authority, limitMs: 10_000 });
    await web.get(`${witness.url}/checkpoint`).finally(() => web.close());
  };
  if (!isExample(hostOf(witness.url))) await report.check('witness', askWitness, `${witness.url} answers`);
  if (new OperatorState(config.stateDir).bundle === undefined)
    return report.add('warning', 'fleet keys', 'nothing is published yet: holdfast operator publish');
  const rootFile = join(rootsDir, `${roots[0].version}.root.json`);
  if (urls.length > 0) await checkFleet(report, { rootFile, urls, thirdParties, caFile }, metrics);
}
