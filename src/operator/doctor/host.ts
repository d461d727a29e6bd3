/** Checks a node's host. It runs the startup checks of core and server, and a few more that only warn. */
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type Config, readConfig } from '#node/config';
import {
  checkAddresses,
  checkCertificate,
  checkCode,
  checkCoreFiles,
  checkServerFiles,
  checkToken,
  configuredEntry,
  namedFleet,
  publicationPolicy,
} from '#node/preflight';
import {
  checkRelease,
  isReleaseKey,
  parseReleaseKey,
  requireNoPackagesAbove,
  requireRootOwnedTree,
} from '#node/release';
import { readText, requireSafeNode } from '#platform/system';
import type { Id } from '#protocol/base';
import type { EntryFleet, FleetEntry } from '#protocol/fleet';
import type { Report } from '../report.ts';
import { checkChain } from './certificates.ts';
import { checkRunningNode } from './fleet.ts';
import { RESTORE } from './lost-quorum.ts';
import { checkNames } from './network.ts';
import { checkProvider } from './provider.ts';
import { checkListedClasses } from './token-classes.ts';

export const PARTS = ['core', 'server'] as const;
export type Part = (typeof PARTS)[number];

export interface HostOptions {
  readonly parts: readonly Part[];
  /** The folder of the installed release. */
  readonly release: string;
}

interface Host {
  readonly report: Report;
  readonly config: Config;
  readonly entry: FleetEntry;
  readonly fleet: EntryFleet | undefined;
}

/**
 * Checks the host of a node.
 * @throws `configuration` if its configuration file is invalid
 */
export async function checkHost(
  report: Report,
  file: string,
  { parts, release }: HostOptions,
): Promise<void> {
  const config = beforeSystemd(readConfig(file));
  await report.check('Node.js', () => requireSafeNode());
  const entry = await report.check('fleet entry', () => configuredEntry(config));
  if (entry === undefined) return;
  const fleet = await report.check(
    'fleet entry',
    () => namedFleet(config, entry),
    `it names ${config.self} and its peers`,
  );
  await report.check('root', () => publicationPolicy(config));
  if (fleet !== undefined) checkListedClasses(report, fleet);
  const host = { report, config, entry, fleet };
  if (parts.includes('core')) {
    await checkInstalled(host, release, join(dirname(file), 'release-keys'));
    await checkCore(host);
  }
  if (parts.includes('server')) await checkServer(host);
}

/**
 * Adapts the configuration for state folders that do not exist yet, because systemd makes them only at a unit's
 * first start.
 */
function beforeSystemd(config: Config): Config {
  const made = (folder: string) => {
    const [state] = /^\/var\/lib\/holdfast(-server)?(?=\/|$)/.exec(folder) ?? [];
    const comes = state && !existsSync(state) && existsSync('/etc/systemd/system/holdfast-server.service');
    return comes ? tmpdir() : folder;
  };
  const { core, dataDir, countersDir } = config;
  return {
    ...config,
    dataDir: made(dataDir),
    ...(core && { core: { ...core, dataDir: made(core.dataDir) } }),
    ...(countersDir && { countersDir: made(countersDir) }),
  };
}

/**
 * Verifies the installed release as the launcher does. It skips a node that runs from source or from an image,
 * which has no release keys beside its configuration.
 */
async function checkInstalled({ report, config, entry, fleet }: Host, release: string, keys: string) {
  if (!existsSync(keys) || !existsSync(release)) return;
  const check = () => {
    const folder = requireRootOwnedTree(release);
    requireNoPackagesAbove(folder);
    const lines = readText(keys).split('\n');
    const { measurement } = checkRelease(folder, lines.filter(isReleaseKey).map(parseReleaseKey));
    if (fleet !== undefined) checkCode(config, entry, measurement as Id);
  };
  await report.check('release', check, `${release} is signed, and the fleet entry permits it`);
}

/** The value of SOFTHSM2_CONF in the core's systemd unit. A shell does not have it set. */
const SOFTHSM_CONF = '/var/lib/holdfast/softhsm2.conf';

const MISSING_TOKEN = `Connect the token. If it is lost for good, the operator runs "holdfast deploy replace NODE --dead", or if most tokens are lost, ${RESTORE}. Then install this host's new folder.`;

async function checkCore({ report, config, entry }: Host): Promise<void> {
  const { core, token, tenants } = config;
  await report.check('files of the core', () => checkCoreFiles(config), 'this user can use them');
  const beside = token.pinFile === undefined ? SOFTHSM_CONF : join(dirname(token.pinFile), 'softhsm2.conf');
  if (existsSync(beside)) process.env['SOFTHSM2_CONF'] ??= beside;
  await report.check('token', () => checkToken(config, entry), `${token.label} is there`);
  report.advise('token', MISSING_TOKEN);
  if (token.pinFile !== undefined) report.add('warning', 'token', 'its PIN is in a file, in the clear');
  if (core === undefined)
    report.add('warning', 'core', 'without the key "core", the server runs as the user who has the PIN');
  for (const service of tenants.flatMap(({ accountServices }) => accountServices))
    if (service.jwksFile === undefined) await checkProvider(report, service);
}

async function checkServer({ report, config, entry, fleet }: Host): Promise<void> {
  const { self, public: clients, peer, peers, metrics, database } = config;
  await report.check('files of the server', () => checkServerFiles(config), 'this user can use them');
  const chain = await report.check(`certificate of ${self}`, () => checkCertificate(config));
  const isShown = clients.proxies.length === 0;
  const url = (fleet ? [fleet] : entry.fleets)
    .flatMap(({ nodes }) => nodes)
    .find(({ name }) => name === self)?.url;
  if (chain !== undefined) checkChain(report, self, chain, isShown ? url : undefined);
  await checkNames(report, 'peers', Object.values(peers));
  if (database !== undefined) await (await import('./database.ts')).checkDatabase(report, database);
  if (metrics === undefined)
    report.add('warning', 'metrics', 'without the key "metrics", nothing says why this node is not ready');
  else if (await checkRunningNode(report, self, metrics, fleet)) return;
  await report.check('addresses', () => checkAddresses([clients, peer, metrics]), 'all are free');
}
