/** Compares the new generated files with those of the previous run, as `terraform plan` does. */
import { existsSync } from 'node:fs';
import { print, say } from '#platform/output';
import type { CertificateNeed } from '../certificates/certificates.ts';
import type { Deployment, Site } from '../deployment.ts';
import { pinStoreWarnings } from '../hosts/pin-store.ts';
import { HOSTS } from '../layout.ts';
import type { GenerationRecord } from './record.ts';
import { type Change, changesBetween } from './settings.ts';

/** The effects that an installation can have on a host, the strongest first. */
const HOST_EFFECTS = ['unlock', 'core', 'server', 'reload'] as const;
export type HostEffect = (typeof HOST_EFFECTS)[number];
type Part = keyof GenerationRecord['parts'];

export interface HostPlan {
  readonly site: Site;
  /** The effect of installing the host's folder. Undefined if no installation is needed. */
  readonly effect: HostEffect | undefined;
  readonly certificate: CertificateNeed;
}

export interface Plan {
  /** Whether there is no record of earlier files, so that everything counts as new. */
  readonly isFirst: boolean;
  readonly changes: readonly Change[];
  readonly hosts: readonly HostPlan[];
  /** The parts other than hosts that have changed, such as the clients' folder. */
  readonly parts: readonly Part[];
  /** Whether the log must permit a release before hosts get it. */
  readonly hasNewRelease: boolean;
  readonly warnings: readonly string[];
}

type Certified = Omit<HostPlan, 'effect'>;

export function planBetween(
  before: GenerationRecord | undefined,
  after: GenerationRecord,
  deployment: Deployment,
  sites: readonly Certified[],
): Plan {
  const changes = before ? changesBetween(before.settings, after.settings, deployment.runtime) : [];
  const hosts = sites.map((host) => ({ ...host, effect: effectAt(host, before, after) }));
  const [running] = before?.measurements ?? [];
  return {
    isFirst: before === undefined,
    changes,
    hosts,
    parts: (Object.keys(after.parts) as Part[]).filter((part) => before?.parts[part] !== after.parts[part]),
    hasNewRelease: running !== undefined && running !== after.measurements[0],
    warnings: [
      ...new Set(changes.flatMap(({ warning }) => warning ?? [])),
      ...pinStoreWarnings(deployment),
      ...(changesAuthority(changes, hosts) ? [OTHER_AUTHORITY] : []),
      ...(before ? levelWarnings(before, after, deployment) : []),
      ...(!before && existsSync(deployment.at(HOSTS)) ? [NO_RECORD] : []),
    ],
  };
}

function effectAt(
  { site, certificate }: Certified,
  before: GenerationRecord | undefined,
  after: GenerationRecord,
): HostEffect | undefined {
  const effect = HOST_EFFECTS.find(
    (name) => before?.hosts[site.name]?.[name] !== after.hosts[site.name]?.[name],
  );
  if (effect === 'core' && site.storePin === undefined) return 'unlock';
  return effect ?? (certificate === 'none' ? undefined : 'reload');
}

const NO_RECORD =
  'There is no record of the last files, so this plan cannot tell what changes. Installing a host may restart its core: take one at a time, and wait until it is ready.';

const OTHER_AUTHORITY =
  'Outage: a device refuses each node whose certificate is from an authority that its profile lacks. To avoid that, first list the old and the new authority in tls.caFile, and give users the folder clients.';

function changesAuthority(changes: readonly Change[], hosts: readonly HostPlan[]): boolean {
  const switchesAcme = changes.some(
    ({ key, from, to }) => key === 'tls.acme.server' || (key === 'tls.acme.email' && !(from && to)),
  );
  const outdatesCertificates =
    changes.some(({ key }) => key === 'tls.caFile') &&
    hosts.some(({ certificate }) => certificate !== 'none');
  return switchesAcme || outdatesCertificates;
}

function levelWarnings(before: GenerationRecord, after: GenerationRecord, deployment: Deployment): string[] {
  if (before.settings['level'] !== JSON.stringify('logged')) return [];
  if (deployment.level !== 'logged')
    return [
      'Outage: devices that pin the root refuse a node that has left the log, until they get the new profile.',
    ];
  const [running = ''] = before.measurements;
  // Only appliances need this warning. For ordinary hosts, `publish` keeps the running release permitted.
  return after.measurements.includes(running) || deployment.runtime !== 'appliance'
    ? []
    : [
        `Outage: the next entry would not permit the release that the nodes run. Until all have the new one, list ${running} in logged.measurements.`,
      ];
}

/**
 * Describes which nodes will be down, and for how long.
 * @returns an empty list if none restarts
 */
function downtimeOf({ isFirst, hosts }: Plan): string[] {
  const named = (...effects: (HostEffect | undefined)[]): string =>
    hosts.flatMap(({ site, effect }) => (effects.includes(effect) ? site.name : [])).join(', ');
  const lines = [
    [named('unlock'), 'until their custodians have come'],
    [named('core', 'server'), 'while they restart'],
  ].flatMap(([names, until]) => (names ? `Down ${until}: ${names}.` : []));
  if (isFirst || lines.length === 0) return [];
  const quorum = Math.floor(hosts.length / 2) + 1;
  return [...lines, `Users need ${quorum} of the ${hosts.length} nodes, so install one host at a time.`];
}

export function showChanges({ changes, warnings }: Plan): void {
  if (changes.length > 0) print('Changed since the files were last written:');
  for (const { key, from = 'unset', to = 'unset', effects } of changes)
    print(`  ${key}: ${from} -> ${to} [${effects.join(', ')}]`);
  for (const warning of warnings) say(`warning: ${warning}`);
}

export function showDowntime(plan: Plan): void {
  for (const line of downtimeOf(plan)) print(line);
}
