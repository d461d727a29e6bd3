/**
 * The settings of an appliance: the small text files of its host's folder. The operator may change them at any
 * time, so none may load code, name a file outside of them, or change whom the PIN is entrusted to.
 */
import { join } from 'node:path';
import { type ConfigFile, configSchema } from '#node/config';
import { host, type LoginSettings } from '#protocol/attestation';
import { fail, type Id, parseJsonText, utf8 } from '#protocol/base';
import { type EntryFleet, type EntryNode, type FleetEntry, parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { hash } from '#protocol/statements';
import { type Image, PORTS } from '../image/image.ts';
import { loginSettingsOf } from './login-settings.ts';
import { parseStoredConfig } from './stored-config.ts';

export const APPLIANCE_FILE = 'appliance.json';
const FILE_NAME = /^\w[\w.-]{0,99}$/;
export const filesSchema = v.dictionary(v.pipe(v.string(), v.regex(FILE_NAME)), v.text(1 << 20));
export type SettingsFiles = v.Output<typeof filesSchema>;

const applianceSchema = v.strictObject({
  /** Where custodians and the operator reach the agent. */
  url: v.httpsUrl(255),
  /**
   * A password that custodians send with their shares. Without it, strangers could send shares of wrong PINs until
   * the HSM token locks itself.
   */
  ticket: v.nonEmptyText(255),
  sealPin: v.boolean(),
  /** How often the node's token was replaced. */
  replaced: v.int(0),
  /** If the TPM of this host keeps the token's PIN. A spare's host gets no settings until it takes over. */
  custody: v.optional(v.strictObject({ host, isSpare: v.boolean() })),
  timeServers: v.list(v.pipe(v.string(), v.regex(/^\w[\w.:-]*$/)), 0, 8),
});
export type ApplianceFile = v.Input<typeof applianceSchema>;

export interface Settings extends v.Output<typeof applianceSchema> {
  readonly files: SettingsFiles;
  readonly config: ConfigFile;
  readonly entry: FleetEntry;
  readonly node: EntryNode;
  readonly fleet: EntryFleet;
  readonly releaseKeys: string;
  readonly login: LoginSettings;
  /** The names on the custodians' cards. */
  readonly cards: { readonly ceremony: string; readonly token: string };
  /**
   * The digest of the sealed policy: all settings that decide whom the core trusts, and who gets the PIN.
   * Custodians compare it with their own copy. If it changes, they must give their shares again.
   */
  readonly sealedPolicyDigest: Id;
}

/** The fleet entry without its `host` members, so that it stays the same when a host is enrolled again. */
export const withoutHosts = ({ line }: FleetEntry): string =>
  JSON.stringify(JSON.parse(line), (key, value) => (key === 'host' ? undefined : value));

/** @throws `configuration` or `malformed`, naming the file */
export function parseSettings(files: SettingsFiles): Settings {
  const text = (name: string): string =>
    (Object.hasOwn(files, name) ? files[name] : undefined) ??
    fail('configuration', `the settings have no file ${name}`);
  const applianceJson = parseJsonText(text(APPLIANCE_FILE), APPLIANCE_FILE);
  const appliance = v.decodeJson(applianceSchema, applianceJson, APPLIANCE_FILE);
  const stored = parseStoredConfig(text('node.json'));
  const { self, entryFile, token, transparency, tenants } = v.decodeJson(configSchema, stored, 'node.json');
  // Allow no paths. Otherwise the operator could point a setting such as database.passwordFile at the token's files
  // or a process's memory, and have the node send the content to a server of theirs.
  const config = JSON.parse(JSON.stringify(stored), (key, value) => {
    if (key.endsWith('File') && typeof value === 'string' && !FILE_NAME.test(value))
      fail('configuration', `node.json: ${key}: expected the name of a file beside it, without a folder`);
    return value;
  }) as ConfigFile;
  const { ceremony, token: named = token.label } =
    token.pin?.custodians ?? fail('configuration', 'node.json: an appliance needs token.pin.custodians');
  const entry = parseEntry(text(entryFile));
  const [listed, other] = entry.fleets.flatMap((fleet) =>
    fleet.nodes.filter(({ name }) => name === self).map((node) => ({ fleet, node })),
  );
  if (listed === undefined || other !== undefined)
    return fail('configuration', `${entryFile} must name ${self} once`);
  const cards = { ceremony, token: named };
  const releaseKeys = text('release-keys');
  // Hosts have sealed the digest of these names, in this order.
  const log = transparency && {
    rootFile: text(transparency.rootFile),
    thirdParties: transparency.minCosigners,
    freshnessMs: transparency.freshnessMs,
    intervalMs: 0,
  };
  const sealedPolicy = [
    self,
    withoutHosts(entry),
    releaseKeys,
    log,
    token.label,
    token.serial,
    cards,
    appliance.sealPin,
  ];
  return {
    ...appliance,
    ...listed,
    ...(appliance.custody && { node: { ...listed.node, host: appliance.custody.host } }),
    entry,
    files,
    config,
    releaseKeys,
    login: loginSettingsOf(tenants, files),
    cards,
    sealedPolicyDigest: hash(utf8(JSON.stringify(sealedPolicy))),
  };
}

export const CORE_FOLDER = '/var/lib/holdfast';
export const SERVER_FOLDER = '/var/lib/holdfast-server';

/** A spare starts with empty folders, and gets everything from the other nodes. */
export const foldersOf = ({ replaced }: Settings) => ({
  core: join(CORE_FOLDER, `core-${replaced}`),
  counters: join(CORE_FOLDER, `counters-${replaced}`),
  server: join(SERVER_FOLDER, `store-${replaced}`),
});

const LOOPBACK = '127.0.0.1';

/** The node.json that runs. The image decides on module, source of the PIN, folders and ports. */
export function confinedConfig(settings: Settings, { module, initString, profile }: Image): ConfigFile {
  const { config } = settings;
  const folders = foldersOf(settings);
  const { label, serial } = config.token;
  const isPrivate = (config.metrics?.host ?? LOOPBACK) === LOOPBACK;
  return {
    ...config,
    token: { module, initString, profile, label, serial, pin: { fd: 0 } },
    core: { socket: '/run/holdfast/core', dataDir: folders.core },
    dataDir: folders.server,
    ...(config.countersDir !== undefined && { countersDir: folders.counters }),
    public: { ...config.public, host: '::', port: PORTS.public },
    peer: { ...config.peer, host: '::', port: PORTS.peer },
    // Metrics need no login, so the network reaches them only if the settings ask for that.
    metrics: { host: isPrivate ? LOOPBACK : '::', port: PORTS.metrics },
  };
}
