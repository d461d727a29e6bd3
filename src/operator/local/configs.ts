/**
 * Describes a development fleet as a deployment, so that its configurations are generated like those of a real one.
 * Its `node` and `profile` hold the differences: one machine, one user, and a service that trusts everybody.
 */

import {
  type DevelopmentParameters,
  publicHostOf,
  vaultPageUrl,
} from '../ceremony/plans/development-parameters.ts';
import type { Folder } from '../ceremony/run/folder.ts';
import { FLEET_FILES } from '../ceremony/steps/development-files.ts';
import { clientProfile, type Fleet, nodeConfig } from '../deployment/hosts/configs.ts';
import { developmentModule } from './modules.ts';

const AUDIENCE = 'holdfast';
const LOOPBACK = '127.0.0.1';
const accountsUrl = (port: number): string => `http://${LOOPBACK}:${port}`;

/**
 * Returns the timeouts and intervals for a fleet with appliances. An emulated node is a hundred times slower,
 * so the others must ask it less often, and wait longer.
 */
const withAppliances = (isLogged: boolean) => ({
  peer: { handshakeLimitMs: 60_000, requestLimitMs: 60_000 },
  timing: { limitMs: 60_000, peerLimitMs: 30_000, rejoinIntervalMs: 3_000, catchUpIntervalMs: 10_000 },
  ...(isLogged && { transparency: { intervalMs: 10_000 } }),
});

export function developmentDeployment(
  { tenant, accountsPort, vaultPagePort, nodes, overTheAir }: DevelopmentParameters,
  folder: Folder,
): Fleet {
  const issuer = accountsUrl(accountsPort);
  const host = publicHostOf({ nodes });
  return {
    runtime: 'systemd',
    sites: nodes.map(({ name, publicPort, peerPort, metricsPort }) => ({
      name,
      url: `https://${host}:${publicPort}`,
      peer: `${LOOPBACK}:${peerPort}`,
      metrics: `${LOOPBACK}:${metricsPort}`,
      node: nodes.some(({ host }) => host) ? withAppliances(overTheAir !== undefined) : {},
    })),
    login: {
      issuer,
      clientId: AUDIENCE,
      audience: AUDIENCE,
      tenant,
      node: { clients: null, jwksUrl: `${issuer}/.well-known/jwks.json` },
      client: {},
    },
    tls: {},
    node: {
      entryFile: `../${FLEET_FILES.entry}`,
      core: null,
      dataDir: 'data',
      // Raise the rate limit, because all clients have the same address here, and so share one limit.
      public: { host, requestsPerMinute: 1_000_000 },
      peer: { host: LOOPBACK },
      tenants: [{ eventsUrl: `${issuer}/events`, guessDelaysMs: [] }],
      // A node that missed a bundle gets it from its peers within seconds.
      ...(overTheAir && { transparency: { rootFile: `../${FLEET_FILES.root}`, intervalMs: 5000 } }),
      // Use short timings. All nodes start at the same time, and should be ready soon. No slow phone needs a long
      // lock delay here, and a demonstration should show a lock quickly.
      timing: { rejoinIntervalMs: 500, lockDelayMs: 3000, lockRetryMs: 3000 },
    },
    profile: {
      ...(overTheAir
        ? { entryFile: null, rootFile: folder.path(FLEET_FILES.root), urls: nodes.map(({ url }) => url) }
        : { entryFile: folder.path(FLEET_FILES.entry) }),
      caFile: folder.path(FLEET_FILES.authority),
      accounts: issuer,
      ...(vaultPagePort !== undefined && { webClient: vaultPageUrl(vaultPagePort) }),
    },
  };
}

/** The JSON files of the fleet's programs and clients, by their paths in its folder. */
export function configurationsOf(params: DevelopmentParameters, folder: Folder): Map<string, unknown> {
  const fleet = developmentDeployment(params, folder);
  const nodes = params.nodes.map(({ name, module }): [string, unknown] => {
    const token = { ...developmentModule(module).location(folder.path(name), name), pinFile: 'pin' };
    return [`${name}/${FLEET_FILES.node}`, nodeConfig(fleet, name, token)];
  });
  return new Map([
    ...nodes,
    [FLEET_FILES.accounts.join('/'), accountsConfig(params)],
    [FLEET_FILES.profile, clientProfile(fleet, true)],
  ]);
}

export function accountsConfig({ accountsPort, vaultPagePort, nodes }: DevelopmentParameters): object {
  const publicHost = publicHostOf({ nodes });
  return {
    port: accountsPort,
    ...(publicHost !== LOOPBACK && { publicHost }),
    issuer: accountsUrl(accountsPort),
    audience: AUDIENCE,
    dataDir: 'data',
    ...(vaultPagePort !== undefined && {
      origins: [vaultPageUrl(vaultPagePort)],
      vaultPage: { port: vaultPagePort, profileFile: `../${FLEET_FILES.profile}` },
    }),
  };
}
