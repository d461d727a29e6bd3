/** Generates node.json and the clients' profile from a deployment, also for the development fleet. */

import { SOFTHSM_MODULE } from '#hsm/config';
import { fail } from '#protocol/base';
import type { NamedToken } from '../../ceremony/plans/kind.ts';
import { ENTRY_FILE } from '../../ceremony/steps/fleet-entry.ts';
import { ROOT_FILE } from '../../ceremony/steps/sign-root.ts';
import { ACME_SETTINGS } from '../certificates/acme.ts';
import type { Deployment, Site } from '../deployment.ts';
import { serviceIn } from '../file/values.ts';
import { CUSTODIANS_SOCKET, LOGIN_CA, WEBHOOK_CA } from '../layout.ts';
import { pinStoreOf } from './pin-store.ts';

type Json = Readonly<Record<string, unknown>>;
export type Addresses = Pick<Site, 'name' | 'url' | 'peer' | 'metrics'>;

/** The parts of a deployment from which these configurations are generated. */
export interface Fleet
  extends Pick<Deployment, 'runtime' | 'login' | 'tls' | 'node' | 'profile' | 'webhook'> {
  readonly sites: readonly (Addresses &
    Pick<Site, 'node' | 'timeoutSeconds' | 'storePin'> &
    Partial<Pick<Site, 'kubernetes'>>)[];
}

export const isObject = (value: unknown): value is Json =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Merges objects by key, and lists of objects by position. `null` removes a key. */
export function merged(base: unknown, over: unknown): unknown {
  if (Array.isArray(base) && Array.isArray(over) && isObject(base[0]))
    return Array.from({ length: Math.max(base.length, over.length) }, (_, i) => merged(base[i], over[i]));
  if (!isObject(base) || !isObject(over)) return over === undefined ? base : over;
  const all = new Map(Object.entries(base));
  for (const [key, value] of Object.entries(over)) all.set(key, merged(all.get(key), value));
  return Object.fromEntries([...all].filter(([, value]) => value !== null));
}

const portOf = (address: string): number => Number(address.slice(address.lastIndexOf(':') + 1));

/** Returns the ports at which clients, peers and monitoring reach a node. */
export function outerPorts({ url, peer, metrics }: Addresses) {
  return { public: Number(new URL(url).port || 443), peer: portOf(peer), metrics: portOf(metrics) };
}

/** Returns the ports on which a node listens. They are fixed in containers, and never below 1024. */
export function innerPorts(runtime: Fleet['runtime'], site: Addresses) {
  const ports = outerPorts(site);
  if (runtime !== 'systemd') return { public: 8443, peer: 8444, metrics: 9464 };
  return { ...ports, public: ports.public < 1024 ? 8443 : ports.public };
}

/** Builds the `token` block of node.json, for a token whose cards were made in `ceremony`. */
export function tokenConfig({ name, token }: NamedToken, ceremony: string, socket = CUSTODIANS_SOCKET): Json {
  const {
    module,
    label = name,
    serial,
    profile,
    initString,
  } = 'module' in token ? token : { module: SOFTHSM_MODULE };
  const custodians = { socket, ceremony, ...(label !== name && { token: name }) };
  return { module, label, serial, profile, initString, pin: { custodians } };
}

export function nodeConfig(
  { runtime, login, tls, node, sites, webhook }: Fleet,
  self: string,
  token: Json,
  isLogged = false,
): unknown {
  const site = sites.find(({ name }) => name === self) ?? fail('alarm', `the deployment has no site ${self}`);
  const ports = innerPorts(runtime, site);
  // With ID tokens, `audience` replaces the list of clients. ID tokens name the app in `aud`, and Apple's
  // tokens name it nowhere else.
  const listsApps = login.node['boundByNonce'] === true && 'audience' in login.node;
  const accountService = {
    issuer: login.issuer,
    audience: login.audience,
    ...(!listsApps && { clients: [login.clientId] }),
    ...(login.caFile !== undefined && { caFile: LOGIN_CA }),
  };
  const coolingOff = {
    ...(login.minWaitSeconds !== undefined && { minSeconds: login.minWaitSeconds }),
    ...login.coolingOff,
  };
  const events = serviceIn(webhook);
  const generated = {
    self: site.name,
    entryFile: ENTRY_FILE,
    ...(isLogged && { transparency: { rootFile: ROOT_FILE } }),
    core: { socket: '/run/holdfast/core', dataDir: '/var/lib/holdfast/core' },
    dataDir: '/var/lib/holdfast-server',
    token,
    ...(site.storePin && { pinStore: pinStoreOf(runtime, site.storePin, site.kubernetes?.namespace) }),
    ...(site.timeoutSeconds && { tokenTimeoutSeconds: site.timeoutSeconds }),
    public: { port: ports.public, tlsCertificateFile: 'tls.pem' },
    peer: { port: ports.peer },
    peers: Object.fromEntries(
      sites.filter(({ name }) => name !== site.name).map((site) => [site.name, site.peer]),
    ),
    tenants: [
      {
        name: login.tenant,
        accountServices: [merged(accountService, login.node)],
        ...(events && { eventsUrl: events.url }),
        ...(events?.caFile && { eventsCaFile: WEBHOOK_CA }),
        ...(Object.keys(coolingOff).length > 0 && { coolingOff }),
      },
    ],
    metrics: { host: site.metrics.replace(/^\[|\]?:\d+$/g, ''), port: ports.metrics },
  };
  return [IN_RUNTIME[runtime], tls.acme && ACME_SETTINGS[runtime], node, site.node].reduce(merged, generated);
}

const IN_RUNTIME: Readonly<Record<Fleet['runtime'], Json>> = {
  systemd: {},
  appliance: {},
  compose: { metrics: { host: '0.0.0.0' } },
  kubernetes: {
    public: { host: '::', tlsCertificateFile: '/etc/holdfast-tls/tls.crt', drainMs: 15_000 },
    peer: { host: '::' },
    metrics: { host: '::' },
  },
};

/**
 * Builds the clients' profile.json.
 * @param allowSimulated whether clients accept simulated tokens, which protect nothing
 */
export function clientProfile(
  { login, tls, profile, sites }: Fleet,
  allowSimulated: boolean,
  isLogged = false,
): unknown {
  // Clients must compute the account id from the same claim as the nodes. `subjectClaim` and `exchange` move into
  // `accounts`, because only apps accept them at the top level, and the CLI reads the profile too.
  const { subjectClaim = login.node['subjectClaim'], exchange, ...more } = profile;
  const accounts = {
    issuer: login.issuer,
    clientId: login.clientId,
    ...(typeof subjectClaim === 'string' && { subjectClaim }),
    ...(exchange !== undefined && { exchange }),
    ...(login.caFile !== undefined && { caFile: LOGIN_CA }),
  };
  const generated = {
    ...(isLogged ? { rootFile: ROOT_FILE, urls: sites.map(({ url }) => url) } : { entryFile: ENTRY_FILE }),
    ...(tls.caFile !== undefined && { caFile: 'ca.pem' }),
    accounts: merged(accounts, login.client),
    tenant: login.tenant,
    allowSimulated,
  };
  return merged(generated, more);
}
