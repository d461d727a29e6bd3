/** Writes every file that follows from a deployment file and its ceremonies. It can run any number of times. */
import {
  cpSync,
  existsSync,
  globSync,
  linkSync,
  mkdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { say } from '#platform/output';
import { readText } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import { ENTRY_FILE } from '../ceremony/steps/fleet-entry.ts';
import { ROOT_FILE } from '../ceremony/steps/sign-root.ts';
import { changedUrls, recordAddresses, requirePublishableUrls } from './addresses.ts';
import type { CeremonyHistory } from './ceremony-history.ts';
import { clientProfile } from './configs.ts';
import { type Deployment, LOGGED_ROLES } from './deployment.ts';
import { clientEntry, newestInService } from './fleet-lineage/entries.ts';
import { type FleetLineage, readFleetLineage, takesUsers } from './fleet-lineage/lineage.ts';
import { requireNoRollback, saveSummary } from './fleet-lineage/summary.ts';
import { hostFiles } from './hosts.ts';
import {
  CLIENTS,
  type Files,
  HOSTS,
  LOGIN_CA,
  RELEASE_KEYS,
  readAuthority,
  SHEETS,
  SNAPSHOT_JOB,
  within,
} from './layout.ts';
import { loggedFiles, measurementsOf, operatorConfigFile } from './logged/operator-files.ts';
import { proposedRoots, signedRoots } from './logged/roots.ts';
import { pinStoreWarnings, requireReleaseForPinStore } from './pin-store.ts';
import { noteOf, type Release, releaseKeyOf } from './release.ts';
import { sheets } from './sheets.ts';
import { snapshotJobFiles } from './snapshot-job.ts';
import { DELIVERED_FILES } from './token-files.ts';

/** @throws `configuration` if the file contradicts the fleet entry, or its release is not signed */
export function generate(deployment: Deployment, ceremonies: CeremonyHistory, release: Release): void {
  const { at } = deployment;
  requireSameFleet(deployment, ceremonies);
  const lineage = readFleetLineage({ deployment, ceremonies });
  const { own } = lineage;
  requireNoRollback(own);
  requirePublishableUrls(own);
  const sites = own.state === 'retired' ? [] : deployment.sites;
  requireReleaseForPinStore(deployment, release);
  const note =
    noteOf(release, ceremonies) ??
    fail('configuration', `${release.file} is not signed yet: run "holdfast deploy sign"`);
  recordAddresses(own);
  saveSummary(deployment, {
    state: own.state,
    measurements: measurementsOf(deployment, release),
    urls: changedUrls(own),
  });
  const tokens = sites.flatMap(({ name }) => {
    const { inForce, spare } = ceremonies.tokensOf(name);
    return spare === undefined ? [inForce] : [inForce, spare];
  });
  const logged = proposedRoots(ceremonies).length > 0 ? Object.values(LOGGED_ROLES).flat() : [];
  const custody = [ceremonies.signingToken, ...tokens, ...logged].map((token) => ceremonies.custodyOf(token));
  const files: Files = Object.assign(
    { [RELEASE_KEYS]: `${releaseKeyOf(ceremonies)}\n`, [`${release.file}.note`]: note },
    loggedFiles(deployment, ceremonies, release),
    own.state === 'planned' ? {} : sharedFiles(lineage),
    own.state === 'retired' ? {} : within(SNAPSHOT_JOB, snapshotJobFiles(deployment, ceremonies, release)),
    within(SHEETS, sheets(deployment, custody)),
    ...sites.map((site) =>
      within(`${HOSTS}/${site.name}`, hostFiles(deployment, ceremonies, site, { ...release, note })),
    ),
    ...sites.map((site) => {
      const spare = ceremonies.tpmCustodyOf(ceremonies.tokensOf(site.name).spare ?? '');
      return spare
        ? within(
            `${HOSTS}/${spare.token}`,
            hostFiles(deployment, ceremonies, site, { ...release, note }, spare),
          )
        : {};
    }),
  );
  if (own.state === 'retired') rmSync(at(HOSTS), { recursive: true, force: true });
  for (const warning of pinStoreWarnings(deployment)) say(`warning: ${warning}`);
  for (const { name } of sites) clearHost(at(`${HOSTS}/${name}`), files[`${HOSTS}/${name}/tls.csr`]);
  for (const folder of [SHEETS, ...globSync(`${HOSTS}/*-spare-+([0-9])`, { cwd: at('.') })])
    rmSync(at(folder), { recursive: true, force: true });
  for (const [path, content] of Object.entries(files)) write(at(path), content);
}

/** By their absolute paths. Each folder has the same files for clients, so nobody hands out those of a fleet that users leave. */
function sharedFiles(lineage: FleetLineage): Files {
  const clients = clientFiles(lineage);
  const folders = lineage.all
    .filter(takesUsers)
    .map(({ deployment }) => within(deployment.at(CLIENTS), clients));
  return Object.assign(operatorConfigFile(lineage), ...folders);
}

function clientFiles(lineage: FleetLineage): Files {
  const { deployment, ceremonies } = newestInService(lineage);
  const { tpmCustody } = ceremonies;
  const entry = clientEntry(lineage);
  const inUse = lineage.all.filter(({ state }) => state === 'active' || state === 'retiring');
  const { at, tls, login } = deployment;
  const isSimulated = entry.fleets.some(({ nodes }) => nodes.some(({ token }) => token.simulated));
  // An HSM that counts as simulated by mistake must not make clients accept simulated ones.
  const isTrial =
    inUse
      .flatMap((member) => member.deployment.sites)
      .some(({ token, custody }) => 'softhsm' in token.token && custody === 'cards') ||
    tpmCustody.some(({ published }) => published.host.simulated);
  const root = signedRoots(deployment).at(-1);
  const allowTpmOnly = tpmCustody.some(({ published }) => published.storage === 'disk');
  const profile = { ...(root?.custody && { custody: 'tpm', allowTpmOnly }), ...deployment.profile };
  return {
    'profile.json': jsonText(
      clientProfile({ ...deployment, profile }, isSimulated && isTrial, root !== undefined),
    ),
    ...(root && { [ROOT_FILE]: root.text }),
    [ENTRY_FILE]: `${entry.line}\n`,
    ...(tls.caFile !== undefined && { 'ca.pem': readAuthority(at(tls.caFile), 'tls.caFile') }),
    ...(login.caFile !== undefined && { [LOGIN_CA]: readAuthority(at(login.caFile), 'login.caFile') }),
  };
}

/** @throws `configuration` naming what changed in the file, although the fleet entry has it for good */
export function requireSameFleet(
  { file, name, sites, runtime }: Deployment,
  ceremonies: CeremonyHistory,
): void {
  const { entry } = ceremonies;
  const nodes = entry.fleets[0]?.nodes ?? [];
  const names = (all: readonly { readonly name: string }[]) =>
    all
      .map((named) => named.name)
      .sort()
      .join(', ');
  const permanent = ['region', 'operator', ...(runtime === 'appliance' ? (['url'] as const) : [])] as const;
  const pairs = [
    ['name', name, entry.namespace],
    ['sites', names(sites), names(nodes)],
    ...sites.flatMap((site, i) =>
      permanent.map((key) => [
        `sites.${i}.${key}`,
        site[key],
        nodes.find((node) => node.name === site.name)?.[key],
      ]),
    ),
    ...sites.flatMap((site, i) =>
      ceremonies.tpmCustodyOf(ceremonies.tokensOf(site.name).inForce)
        ? [[`sites.${i}.custody`, site.custody, 'tpm']]
        : [],
    ),
  ];
  const [key, , made] = pairs.find(([, wanted, found]) => wanted !== found) ?? [];
  if (key !== undefined)
    fail('configuration', `${file}: ${key}: the fleet was made with "${made}", and that cannot change`);
}

/** Removes what earlier runs wrote, and sets a certificate aside if the node has another key or name now. */
function clearHost(folder: string, request: unknown): void {
  for (const name of ['etc', 'units', 'softhsm', DELIVERED_FILES, 'launcher'])
    rmSync(`${folder}/${name}`, { recursive: true, force: true });
  const before = `${folder}/tls.csr`;
  const certificate = `${folder}/tls.pem`;
  if (existsSync(before) && existsSync(certificate) && readText(before) !== request)
    renameSync(certificate, `${certificate}.old`);
}

function write(file: string, content: Files[string]): void {
  mkdirSync(dirname(file), { recursive: true });
  rmSync(file, { force: true });
  if (typeof content === 'string') return writeFileSync(file, content);
  try {
    // A release is large, and every host gets it.
    if (file.endsWith('.tar')) return linkSync(content.copyOf, file);
  } catch {
    // It is on another file system.
  }
  cpSync(content.copyOf, file, { recursive: true, dereference: true });
}
