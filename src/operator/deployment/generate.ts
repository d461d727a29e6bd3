/**
 * Generates all files for hosts, clients and custodians from a deployment file and its ceremonies. It is safe to
 * repeat.
 */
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
import { dirname, join, relative } from 'node:path';
import { fail, jsonText } from '#protocol/base';
import { ENTRY_FILE } from '../ceremony/steps/fleet-entry.ts';
import { ROOT_FILE } from '../ceremony/steps/sign-root.ts';
import type { CeremonyHistory } from './ceremonies/history.ts';
import { DELIVERED_FILES } from './ceremonies/token-files.ts';
import { changedUrls, recordAddresses, requirePublishableUrls } from './certificates/addresses.ts';
import { certificateNeed, isCertificateObsolete } from './certificates/certificates.ts';
import { sheets } from './custodians/sheets.ts';
import { type Deployment, LOGGED_ROLES, type Site } from './deployment.ts';
import { clientEntry, newestInService } from './fleet-lineage/entries.ts';
import {
  type FleetLineage,
  type Folder,
  type Member,
  readFleetLineage,
  takesUsers,
} from './fleet-lineage/lineage.ts';
import { publisherOf } from './fleet-lineage/links.ts';
import { requireNoRollback, type Summary, saveSummary, withSummary } from './fleet-lineage/summary.ts';
import { clientProfile } from './hosts/configs.ts';
import { requirePinnedImage } from './hosts/containers.ts';
import { hostFiles, type SignedRelease } from './hosts/host-folder.ts';
import {
  CLIENTS,
  type Files,
  HOSTS,
  LOG_HOST,
  LOGIN_CA,
  PUBLISHER,
  RELEASE_KEYS,
  readAuthority,
  SHEETS,
  SNAPSHOT_JOB,
  within,
} from './layout.ts';
import { logHostFiles } from './logged/log-host.ts';
import { loggedFiles, measurementsOf, operatorConfigFile } from './logged/operator-files.ts';
import { publisherFiles } from './logged/publisher.ts';
import { proposedRoots, signedRoots } from './logged/roots.ts';
import { machinesOf } from './machines/machines.ts';
import { Revision } from './machines/revisions.ts';
import { requireSameAccounts } from './plan/accounts.ts';
import { recordOf, stalePaths } from './plan/digests.ts';
import { type Plan, planBetween, showChanges } from './plan/plan.ts';
import { type GenerationRecord, readRecord, saveRecord } from './plan/record.ts';
import { noteOf, type Release, releaseKeyOf } from './release/release.ts';
import { requireSupportedRelease } from './release/supported.ts';
import { snapshotJobFiles } from './snapshots/job.ts';

export interface GenerationOptions {
  /** Whether the plan is only shown. A preview needs neither the release's signature nor the operator's secrets. */
  readonly isPreview?: boolean | undefined;
  readonly hidesAccounts?: boolean | undefined;
}

type Source = Folder & { readonly release: Release };

/**
 * All generated files, and a plan of how they differ from the previous run's. Nothing is written before `write`.
 */
export class Generation {
  /** The files, by their paths relative to the deployment's folder. */
  readonly files: Files;
  readonly plan: Plan;
  /** The revision of each folder that has an installer. */
  readonly revisions: readonly Revision[];
  readonly #own: Member;
  readonly #summary: Summary;
  readonly #before: GenerationRecord | undefined;
  readonly #after: GenerationRecord;

  /**
   * Generates the files in memory.
   * @throws `configuration` if the deployment file contradicts the fleet entry or hides accounts, or its release is
   * too old or not signed
   */
  constructor(source: Source, { isPreview = false, hidesAccounts = false }: GenerationOptions = {}) {
    const { deployment, ceremonies, release } = source;
    requireSupportedRelease(release);
    requireSameFleet(deployment, ceremonies);
    if (!hidesAccounts) requireSameAccounts(source);
    const lineage = readFleetLineage(source);
    const { own } = lineage;
    requireNoRollback(own);
    requirePublishableUrls(own);
    requirePinnedImage(deployment);
    const note = noteOf(release, ceremonies);
    if (note === undefined && !isPreview)
      fail('configuration', `${release.file} is not signed yet: run "holdfast deploy sign"`);
    this.#own = own;
    this.#summary = {
      state: own.state,
      measurements: measurementsOf(deployment, release),
      urls: changedUrls(own),
    };
    const all = {
      ...(!isPreview && loggedFiles(deployment, ceremonies, release)),
      ...fleetFiles(withSummary(lineage, this.#summary), { ...release, note: note ?? '' }),
    };
    const files = Object.fromEntries(
      Object.entries(all).map(([path, content]) => [
        relative(deployment.folder, deployment.at(path)),
        content,
      ]),
    );
    this.revisions = machinesOf(own, files).map((machine) => new Revision(deployment, machine, files));
    this.files = Object.assign(files, ...this.revisions.map((revision) => revision.files));
    this.#before = readRecord(deployment);
    this.#after = recordOf(own, runningSites(own), release, this.files);
    const hosts = runningSites(own).map((site) => ({ site, certificate: certificateNeed(own, site) }));
    const plan = planBetween(this.#before, this.#after, deployment, hosts);
    this.plan = {
      ...plan,
      warnings: [...plan.warnings, ...this.revisions.flatMap(({ warnings }) => warnings)],
    };
  }

  write(): void {
    const own = this.#own;
    const { at } = own.deployment;
    for (const revision of this.revisions) revision.save();
    recordAddresses(own);
    saveSummary(own.deployment, this.#summary);
    if (own.state === 'retired') rmSync(at(HOSTS), { recursive: true, force: true });
    for (const site of runningSites(own)) clearHost(own, site);
    const spares = globSync(`${HOSTS}/*-spare-+([0-9])`, { cwd: at('.') });
    // Clear the publisher's folder too, because an earlier run may have left a token there that opens with old cards.
    const cwd = publisherOf(own.deployment).at(PUBLISHER);
    const publisher = own.state === 'planned' ? [] : globSync(['etc', 'tokens-*'], { cwd });
    for (const path of [
      SHEETS,
      `${LOG_HOST}/first-state`,
      ...publisher.map((name) => join(cwd, name)),
      ...spares,
      ...stalePaths(this.#before, this.#after),
    ])
      rmSync(at(path), { recursive: true, force: true });
    for (const [path, content] of Object.entries(this.files)) write(at(path), content);
  }

  /**
   * Saves the record of this run. Call it last: a run that fails earlier has not shown the operator its steps, so
   * the next run must find the same changes.
   */
  finish(): void {
    const { deployment } = this.#own;
    // Keep old files that still exist listed in the record, so that a later run removes them.
    const left = this.#before?.paths.filter((path) => existsSync(deployment.at(path))) ?? [];
    saveRecord(deployment, { ...this.#after, paths: [...new Set([...this.#after.paths, ...left])] });
  }
}

/**
 * Writes all files and prints the changes. It issues no certificates, and leaves the next steps to the calling
 * command.
 * @throws as `Generation`
 */
export function generate(deployment: Deployment, ceremonies: CeremonyHistory, release: Release): void {
  const generation = new Generation({ deployment, ceremonies, release });
  generation.write();
  showChanges(generation.plan);
  generation.finish();
}

const runningSites = ({ deployment, state }: Member): readonly Site[] =>
  state === 'retired' ? [] : deployment.sites;

function fleetFiles(lineage: FleetLineage, release: SignedRelease): Files {
  const { own } = lineage;
  const { deployment, ceremonies } = own;
  const sites = runningSites(own);
  const tokens = sites.flatMap(({ name }) => {
    const { active, spare } = ceremonies.tokensOf(name);
    return spare === undefined ? [active] : [active, spare];
  });
  const logged = proposedRoots(ceremonies).length > 0 ? Object.values(LOGGED_ROLES).flat() : [];
  const custody = [ceremonies.signingToken, ...tokens, ...logged].map((token) => ceremonies.custodyOf(token));
  return Object.assign(
    { [RELEASE_KEYS]: `${releaseKeyOf(ceremonies)}\n`, [`${release.file}.note`]: release.note },
    own.state === 'planned' ? {} : { ...sharedFiles(lineage), ...publisherFiles(lineage, release) },
    own.state === 'retired' ? {} : within(SNAPSHOT_JOB, snapshotJobFiles(deployment, ceremonies, release)),
    logHostFiles(own, release),
    within(SHEETS, sheets(deployment, custody)),
    ...sites.map((site) => within(`${HOSTS}/${site.name}`, hostFiles(deployment, ceremonies, site, release))),
    ...sites.map((site) => {
      const spare = ceremonies.tpmCustodyOf(ceremonies.tokensOf(site.name).spare ?? '');
      return spare
        ? within(`${HOSTS}/${spare.token}`, hostFiles(deployment, ceremonies, site, release, spare))
        : {};
    }),
  );
}

/**
 * Generates operator.json and the clients' files, by absolute path. Every fleet's folder gets the same files for
 * clients, so that nobody hands out those of a fleet that users are leaving.
 */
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
  // Let clients accept simulated tokens only in a deliberate trial. An HSM that counts as simulated by
  // mistake must not have that effect.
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

/**
 * Refuses changes to the settings of the deployment file that the fleet entry has made permanent.
 * @throws `configuration` naming the key
 */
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
      ceremonies.tpmCustodyOf(ceremonies.tokensOf(site.name).active)
        ? [[`sites.${i}.custody`, site.custody, 'tpm']]
        : [],
    ),
  ];
  const [key, , made] = pairs.find(([, wanted, found]) => wanted !== found) ?? [];
  if (key !== undefined)
    fail('configuration', `${file}: ${key}: the fleet was made with "${made}", and that cannot change`);
}

/** Removes the generated files from a host folder, and renames an obsolete certificate to tls.pem.old. */
function clearHost(own: Member, site: Site): void {
  const folder = own.deployment.at(`${HOSTS}/${site.name}`);
  for (const name of ['etc', 'units', 'softhsm', DELIVERED_FILES, 'launcher'])
    rmSync(`${folder}/${name}`, { recursive: true, force: true });
  const certificate = `${folder}/tls.pem`;
  if (existsSync(certificate) && isCertificateObsolete(own, site))
    renameSync(certificate, `${certificate}.old`);
}

/** Matches the files that may have the secret URL of `webhook` or `alerts`. */
const SECRET_FILES = /\/etc\/(node|snapshots)\.json$/;

function write(file: string, content: Files[string]): void {
  mkdirSync(dirname(file), { recursive: true });
  rmSync(file, { force: true });
  if (typeof content === 'string')
    return writeFileSync(file, content, { mode: SECRET_FILES.test(file) ? 0o600 : 0o666 });
  try {
    // Hard-link the release, because it is large and every host gets it.
    if (file.endsWith('.tar')) return linkSync(content.copyOf, file);
  } catch {
    // The release is on another file system, so copy it.
  }
  cpSync(content.copyOf, file, { recursive: true, dereference: true });
}
