/**
 * Adapts a development fleet to apps: writes a self-contained profile, and changes the fleet's settings for a
 * trial.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { readConfig } from '#node/config';
import { writeAtomically } from '#platform/system';
import { fail, jsonText, parseJsonFile, propertiesOf, refuseUnreadable } from '#protocol/base';
import { FLEET_FILES } from '../../ceremony/steps/development-files.ts';
import type { FleetLayout, Member } from '../../local/layout.ts';
import { readAccountsConfig } from '../accounts/config.ts';
import { stop } from './processes.ts';

const APP_PROFILE = 'app-profile.json';

const readJson = (file: string) => propertiesOf(parseJsonFile(readFileSync(file, 'utf8'), file));

/** Returns the URL at which a phone reaches the account service. It has the same host as the nodes. */
function appServerOf({ accounts, nodes: [node] }: FleetLayout): string {
  return `http://${new URL(node?.url ?? accounts.url).hostname}:${new URL(accounts.url).port}`;
}

/** Writes the profile for apps. Call it again when the fleet entry or the CA certificates have changed. */
export function writeAppProfile(layout: FleetLayout): void {
  const { folder } = layout;
  const { entryFile: __, rootFile, caFile: _, ...members } = readJson(join(folder, FLEET_FILES.profile));
  const text = (name: string): string => readFileSync(join(folder, name), 'utf8');
  const keys = rootFile === undefined ? { entry: text(FLEET_FILES.entry) } : { root: text(FLEET_FILES.root) };
  const profile = { ...members, accounts: appServerOf(layout), ...keys, ca: text(FLEET_FILES.authority) };
  writeAtomically(join(folder, APP_PROFILE), jsonText(profile));
}

/**
 * Describes how to connect a phone.
 * @returns the instructions, for the terminal
 */
export function adviceForPhones(layout: FleetLayout): string {
  const server = new URL(appServerOf(layout));
  const ports = [...layout.nodes.map(({ url }) => new URL(url).port), server.port];
  const reach =
    server.hostname === '127.0.0.1'
      ? ['For an Android phone or emulator:', ...ports.map((port) => `  adb reverse tcp:${port} tcp:${port}`)]
      : [`Everybody who reaches ${server.hostname} can log in as anyone.`];
  return [
    `Profile for apps:        ${join(layout.folder, APP_PROFILE)}`,
    `Their login and storage: ${server.origin}`,
    ...reach,
  ].join('\n');
}

/** Settings of a trial. They last until they are changed again. */
export interface TrialSettings {
  /**
   * A file with one item for `tenants[].accountServices`. It is added, or replaces the item with the same issuer.
   */
  readonly loginFile?: string | undefined;
  /** Web origins to add to those whose pages may use the nodes, the login and the storage. */
  readonly origins?: readonly string[] | undefined;
  /** The URL to which the nodes post their notices. `false` selects the fleet's own account service. */
  readonly webhook?: string | false | undefined;
  /** Whether guesses are delayed as in production. */
  readonly guessDelays?: boolean | undefined;
}

/**
 * Writes the settings into the configurations of the nodes and the account service. It stops those whose
 * configuration changes.
 * @throws `configuration`, before it has changed anything
 */
export async function applySettings(
  { nodes, accounts }: FleetLayout,
  { loginFile, origins, webhook, guessDelays }: TrialSettings,
): Promise<void> {
  if ([loginFile, origins, webhook, guessDelays].every((setting) => setting === undefined)) return;
  if (nodes.some(({ isAppliance }) => isAppliance))
    fail('configuration', '--login, --origin, --webhook and --guess-delays need a fleet without appliances');
  const service = loginFile === undefined ? undefined : readService(loginFile);
  if (service?.['issuer'] === accounts.url)
    fail('configuration', `${loginFile}: that is the issuer of the fleet's own login: choose another`);
  for (const node of nodes) {
    const config = readJson(node.config);
    const [tenant, ...others] = config['tenants'] as { accountServices: { issuer: string }[] }[];
    const kept = tenant?.accountServices.filter(({ issuer }) => issuer !== service?.['issuer']) ?? [];
    const changed = {
      ...tenant,
      ...(service && { accountServices: [...kept, service] }),
      ...(webhook !== undefined && { eventsUrl: webhook === false ? `${accounts.url}/events` : webhook }),
      // Leaving out `guessDelaysMs` gives a node the production delays.
      ...(guessDelays !== undefined && { guessDelaysMs: guessDelays ? undefined : [] }),
    };
    const listener = withOrigins(propertiesOf(config['public']), origins);
    await reconfigure(node, { ...config, public: listener, tenants: [changed, ...others] }, readConfig);
  }
  await reconfigure(accounts, withOrigins(readJson(accounts.config), origins), readAccountsConfig);
}

function withOrigins(config: Readonly<Record<string, unknown>>, added: readonly string[] = []): object {
  if (added.length === 0) return config;
  const listed = (config['origins'] ?? []) as string[];
  return { ...config, origins: [...new Set([...listed, ...added])] };
}

/** @param read the member's reader of its configuration file, which throws if that is invalid */
async function reconfigure(member: Member, config: object, read: (file: string) => unknown): Promise<void> {
  const text = jsonText(config);
  if (text === jsonText(readJson(member.config))) return;
  requireValid(member, text, read);
  // Stop the member before writing its configuration, so that an interrupted call leaves none running with the
  // old one.
  await stop(member);
  writeAtomically(member.config, text);
}

/**
 * Reads an account service's file, and makes its paths absolute. They are relative to that file, but go into
 * a node's configuration in another folder.
 */
function readService(file: string): Record<string, unknown> {
  let service: Record<string, unknown>;
  try {
    service = { ...readJson(file) };
  } catch (error) {
    return refuseUnreadable(file, error);
  }
  for (const key of ['jwksFile', 'caFile']) {
    if (typeof service[key] !== 'string') continue;
    const path = resolve(dirname(file), service[key]);
    if (!existsSync(path)) fail('configuration', `${file}: ${key}: ${path} is missing`);
    service[key] = path;
  }
  return service;
}

function requireValid({ config }: Member, text: string, read: (file: string) => unknown): void {
  const draft = `${config}.new`;
  writeAtomically(draft, text);
  using cleanup = new DisposableStack();
  cleanup.defer(() => rmSync(draft));
  read(draft);
}
