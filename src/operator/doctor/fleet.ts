/** Queries the nodes of a running fleet, as the status page does, and lists the maintenance tasks (duties). */
import { memoryTrustStore } from '#client';
import { learnFleet, minCosignersOf } from '#client/internal';
import { fetchWith } from '#client/node';
import { type Address, HttpClient } from '#platform/http';
import { fastVerify } from '#platform/openssl';
import { readAuthorities, readJsonLine } from '#platform/system';
import { type NodeState, readiness, stateProblem } from '#protocol/api';
import { REMEDIES, remedyFor, troubleName } from '#protocol/base';
import { type EntryFleet, type FleetEntry, parseEntry } from '#protocol/fleet';
import { parse } from '#protocol/schema';
import { isAbsent } from '#protocol/spares';
import { tryVerify } from '#protocol/statements';
import { describeSpread, openRoot, type Root } from '#protocol/trust';
import { hostOf, isExample } from '../clients/https.ts';
import type { Endpoint } from '../clients/node-pages.ts';
import { fetchCounts } from '../clients/shares.ts';
import { fetchCertificate, validityOf } from '../clients/tls-certificate.ts';
import { snapshotDuties } from '../fleet-snapshots/duties.ts';
import { describeReadmission } from '../publish/readmission.ts';
import type { Report } from '../report.ts';
import { FleetMonitor } from '../status-page/monitor.ts';
import type { Expiry } from '../status-page/overview.ts';
import { certificateDuty, checkAuthorities } from './certificates.ts';
import { adviseFleet, adviseHost, type NamedState } from './lost-quorum.ts';
import { checkClock } from './network.ts';
import { checkRootTerms } from './root.ts';
import { checkListedClasses } from './token-classes.ts';

const ANSWER_MS = 10_000;

/** The members of a client's profile that say which fleet it trusts. */
export type Pinned = { readonly caFile?: string | undefined } & (
  | { readonly entryFile: string }
  | {
      readonly rootFile: string;
      readonly urls: readonly string[];
      readonly minCosigners?: number;
      readonly thirdParties?: number;
    }
);

export interface FleetState {
  readonly listed: EntryFleet;
  readonly nodes: readonly NamedState[];
}

/**
 * Checks a running fleet.
 * @param metrics the addresses of the nodes' metrics, by name
 * @param measurement the measurement of the release that the nodes should run
 * @param made the ceremony's entry, which lists the nodes to ask if none serves a bundle
 */
export async function checkFleet(
  report: Report,
  pinned: Pinned,
  metrics: ReadonlyMap<string, Endpoint>,
  measurement?: string,
  made?: FleetEntry,
): Promise<FleetState[]> {
  const { caFile } = pinned;
  if (caFile !== undefined && !(await checkAuthorities(report, 'nodes', caFile))) return [];
  const ca = caFile && readAuthorities(caFile, 'caFile');
  const served = await report.check('fleet keys', () => keysOf(pinned, ca));
  // If no node serves a bundle, the pinned root is the newest that is known here.
  const roots =
    served?.roots ??
    ('rootFile' in pinned && tryVerify(() => openRoot(readJsonLine(pinned.rootFile, 'rootFile'))));
  if (roots) checkRootTerms(report, roots);
  const keys: typeof served = served ?? (made && { entry: made });
  if (keys === undefined) {
    await listCertificates(report, 'urls' in pinned ? pinned.urls : []);
    return [];
  }
  const client = new HttpClient({ tls: { ca }, timeoutMs: ANSWER_MS, proxy: true });
  const read = async (url: string) => {
    const askedMs = Date.now();
    const { status, headers, body } = await client.read(url);
    if (url.startsWith('https:') && url.endsWith('/ready'))
      checkClock(report, new URL(url).host, headers.date, askedMs);
    return { status, text: body.toString() };
  };
  const states: FleetState[] = [];
  const running = keys.entry.fleets.filter(({ state }) => state !== 'retired');
  for (const [i, listed] of running.entries()) {
    const fleet = { ...listed, nodes: listed.nodes.filter((node) => !isAbsent(listed, node)) };
    report.add('ok', 'spread', describeSpread(listed.nodes, listed.fleet.threshold));
    checkListedClasses(report, listed);
    if (fleet.nodes.some(({ url }) => isExample(hostOf(url)))) {
      report.add('warning', 'nodes', 'they have names for examples, and were not asked');
      continue;
    }
    // Only the first fleet's monitor gets the root, because all fleets share one bundle.
    const root = i === 0 ? keys.root : undefined;
    const monitor = new FleetMonitor({ fleet, metrics, root, read, clock: Date.now });
    await monitor.poll();
    const { nodes = [], endings = [], keysFault } = monitor.overview ?? {};
    for (const node of nodes) reportNode(report, node.name, node);
    adviseFleet(report, listed, nodes);
    checkReadmission(report, listed);
    states.push({ listed, nodes });
    const isOwn = made === undefined || made.fleets.some((own) => own.fleet.id === listed.fleet.id);
    for (const [name, runs] of monitor.measurements)
      if (isOwn && measurement !== undefined && runs !== measurement)
        report.add(
          'error',
          name,
          `it runs the release ${runs.slice(0, 12)}, and the file names ${measurement.slice(0, 12)}`,
          'Install its folder. Under systemd and Compose, run: holdfast deploy apply',
        );
    if (keysFault !== undefined)
      report.add('error', 'fleet keys', `nobody can register: ${keysFault}`, REMEDIES['bundle-old']);
    for (const ending of endings) addDuty(report, ending);
  }
  await client.close();
  await checkSpares(report, [...metrics.values()], (made ?? keys.entry).fleets.at(-1)?.since);
  return states;
}

/** A fleet as the files of the snapshot job and of an admin's folder describe it. */
export interface ListedFleet {
  /** The fleet's entry with today's addresses. */
  readonly entryFile: string;
  /** The root.json of a logged fleet. Absent for a pinned fleet. */
  readonly rootFile: string | undefined;
  readonly caFile: string | undefined;
  /** The nodes' operator routes, by name. */
  readonly endpoints: ReadonlyMap<string, Endpoint>;
}

/** Does what `checkFleet` does, without a client's profile. */
export async function checkListedFleet(
  report: Report,
  { entryFile, rootFile, caFile, endpoints }: ListedFleet,
  measurement?: string,
): Promise<void> {
  const entry = parseEntry(readJsonLine(entryFile, 'entryFile'));
  const urls = entry.fleets.flatMap(({ nodes }) => nodes.map(({ url }) => url));
  const pinned = rootFile === undefined ? { entryFile, caFile } : { rootFile, urls, caFile };
  await checkFleet(report, pinned, endpoints, measurement, entry);
}

export function checkReadmission(report: Report, listed: EntryFleet): void {
  const active = describeReadmission(listed);
  if (active !== undefined) report.add('warning', 'readmission', active, 'End it when all sites vote again.');
}

/**
 * Lists when the nodes' certificates expire. An expired one is a likely cause if no node has served the fleet's
 * keys.
 */
async function listCertificates(report: Report, urls: readonly string[]): Promise<void> {
  const shown = await Promise.all(urls.map((url) => fetchCertificate(url).catch(() => undefined)));
  for (const [i, one] of shown.entries())
    if (one !== undefined) certificateDuty(report, urls[i] ?? '', validityOf(one));
}

async function keysOf(
  pinned: Pinned,
  ca: string | undefined,
): Promise<{ entry: FleetEntry; root?: string; roots?: Root }> {
  if ('entryFile' in pinned) return { entry: parseEntry(readJsonLine(pinned.entryFile, 'entryFile')) };
  const root = readJsonLine(pinned.rootFile, 'rootFile');
  await using cleanup = new AsyncDisposableStack();
  const web = cleanup.adopt(fetchWith(ca), (opened) => opened.close());
  const { trusted } = await learnFleet({
    root,
    urls: pinned.urls,
    policy: { minCosigners: minCosignersOf(pinned), allowSimulated: true },
    trustStore: memoryTrustStore(),
    purpose: { kind: 'recover', fleet: 'active' },
    fetch: web.fetch,
    verify: fastVerify(),
  });
  return { entry: trusted.entry, root, roots: trusted.roots };
}

function reportNode(report: Report, name: string, node: NodeState): void {
  const { ready, silent: whyUnreachable, troubles = [], membership, metricsFault } = node;
  // Leave out faults of the metrics, which have a finding of their own, and catching up, which is no fault.
  const problem = stateProblem({ ...node, metricsFault: undefined, behind: 0 });
  const why = [
    ...(whyUnreachable === undefined ? [] : [whyUnreachable || 'it does not answer']),
    ...troubles,
    ...(problem === undefined || whyUnreachable !== undefined
      ? []
      : [problem === membership ? `its membership is ${membership}` : problem]),
  ];
  const next = [problem ?? '', ...troubles.map(troubleName)].flatMap((trouble) => remedyFor(trouble) ?? []);
  const advice = [...new Set(next)].join(' ').replaceAll(' NODE', ` ${name}`);
  if (ready) report.add(why.length > 0 ? 'warning' : 'ok', name, ['ready', ...why].join('; '), advice);
  else report.add('error', name, `not ready: ${why.join('; ')}`, advice);
  if (metricsFault !== undefined)
    report.add('warning', name, `no metrics: ${metricsFault}`, REMEDIES['metrics-unreadable']);
}

const NO_REGISTRATIONS = 'people can recover, but not register';

function addDuty(report: Report, { what, node = '', atMs, lifeMs }: Expiry): void {
  if (what === 'tls') return certificateDuty(report, node, { atMs, lifeMs });
  report.expiresAt(atMs, what, { what, otherwise: NO_REGISTRATIONS });
}

export function spareDuty(report: Report, site: string, state: 'current' | 'none' | number): void {
  const otherwise = 'if the token dies, its shares are gone';
  if (state === 'none')
    report.duties.push({
      level: 'warning',
      what: `spare of ${site}: none`,
      otherwise,
      command: REMEDIES['spare-missing'].replace('SITE', site),
    });
  else if (state === 'current')
    report.duties.push({
      level: 'ok',
      what: `spare of ${site}: current`,
      otherwise: 'a damaged spare goes unnoticed',
      command: `holdfast deploy drill ${site}`,
    });
  else
    report.duties.push({
      level: 'warning',
      what: `spare of ${site}: lacks ${state} shares`,
      otherwise,
      command: REMEDIES['spare-behind'],
    });
}

async function checkSpares(
  report: Report,
  metrics: readonly Endpoint[],
  runsSinceMs?: number,
): Promise<void> {
  if (metrics.length === 0)
    return void report.duties.push({
      level: 'warning',
      what: 'spares and snapshots: not asked',
      otherwise: 'a missed snapshot goes unnoticed',
      command: 'Run "holdfast doctor" beside the deployment file, or pass "--metrics NODE=URL".',
    });
  report.duties.push(...(await snapshotDuties(metrics, runsSinceMs)));
  const counts = await report.check('spares', () => fetchCounts(metrics));
  if (counts === undefined) return;
  // With half of the nodes unreachable, the count omits the spares whose state it cannot confirm.
  if (2 * counts.unreachable.length >= counts.nodes)
    report.add('warning', 'spares', 'too few nodes answer to count their shares', 'Start the other nodes.');
  else if (counts.spares === undefined) spareDuty(report, 'SITE', 'none');
  for (const { name, hasSpare, lacking } of counts.spares ?? [])
    spareDuty(report, name, hasSpare ? lacking || 'current' : 'none');
}

/**
 * Checks the node that runs on this machine.
 * @returns whether it runs
 */
export async function checkRunningNode(
  report: Report,
  name: string,
  { host, port }: Address,
  fleet: EntryFleet | undefined,
): Promise<boolean> {
  const local = ['0.0.0.0', '::'].includes(host) ? '127.0.0.1' : host;
  const url = `http://${local.includes(':') ? `[${local}]` : local}:${port}`;
  const client = new HttpClient({ timeoutMs: ANSWER_MS });
  const state = await client
    .read(`${url}/ready`)
    .then(({ body }) => parse(readiness, JSON.parse(body.toString())))
    .catch(() => undefined);
  await client.close();
  if (state === undefined) return false;
  const { ready, troubles = [] } = state;
  const [first = ''] = troubles;
  // Waiting for custodians is only a warning, because that is the usual moment to run `doctor`.
  if (troubleName(first) === 'waits-for-custodians')
    report.add('warning', name, first, REMEDIES['waits-for-custodians']);
  else reportNode(report, name, state);
  if (fleet !== undefined) adviseHost(report, fleet, { name, ...state });
  if (ready) await checkSpares(report, [url], fleet?.since);
  return true;
}
