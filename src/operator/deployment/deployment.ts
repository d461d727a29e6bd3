/** Provides `Deployment`: the deployment file with its defaults filled in, for ceremonies and generated files. */
import { dirname, join, relative, resolve } from 'node:path';
import { type PinProtection, type TokenLocation, timeoutEnvironment } from '#hsm/config';
import type { NamedToken } from '../ceremony/plans/kind.ts';
import type { DeploymentFile } from './file/schema.ts';
import { ANY_CEREMONY } from './layout.ts';

export const SOFTHSM = 'softhsm';
export const signingTokenName = (number: number): string => `code-${number}`;
/** The name of the token with the first release signing key. */
export const SIGNING_TOKEN = signingTokenName(1);

/** The fixed roles on cards. A site with its own custodians has its name as a role. */
export const RELEASE_ROLE = 'release';
export const SHARED_ROLE = 'nodes';
/** The tokens of a logged deployment, by role. Only the card for `publishing` is typed on a machine that is online. */
export const LOGGED_ROLES = { root: ['root-1'], publishing: ['entries-1', 'operator-1'] } as const;

export interface Keeper {
  readonly name: string;
  /** The age recipient to which the card is encrypted. Without one, the card is printed. */
  readonly recipient?: string | undefined;
}

/** The settings in the deployment file that describe an appliance's host. */
export type HostKeys = Pick<
  DeploymentFile['sites'][number],
  'agent' | 'endorsement' | 'provider' | 'uncloneable'
>;

export interface Site extends HostKeys {
  readonly name: string;
  readonly region: string;
  readonly operator: string;
  readonly url: string;
  readonly aliases?: readonly string[] | undefined;
  /** `peer` and `metrics` have the form host:port. */
  readonly peer: string;
  readonly metrics: string;
  /** How the host stores the PIN. Undefined if it does not. */
  readonly storePin?: PinProtection | undefined;
  readonly kubernetes: NonNullable<DeploymentFile['kubernetes']> & { readonly namespace: string };
  /** Only appliances use `agent`, `sealPin`, `custody` and `spareHost`. */
  readonly agent: string;
  readonly sealPin: boolean;
  readonly custody: 'cards' | 'tpm';
  readonly spareHost: HostKeys;
  readonly custodians: readonly Keeper[];
  /** The role on the cards of the site's custodians. */
  readonly role: string;
  readonly token: NamedToken;
  readonly spare?: NamedToken;
  /** The paths, devices and groups that the token's PKCS#11 module needs on the host. */
  readonly readable: readonly string[];
  readonly writable: readonly string[];
  readonly devices: readonly string[];
  readonly timeoutSeconds?: number | undefined;
  readonly groups: readonly string[];
  readonly node: Readonly<Record<string, unknown>>;
}

export interface Deployment extends Omit<DeploymentFile, 'sites' | 'signing' | 'people'> {
  /** The absolute paths of the deployment file and of its folder. */
  readonly file: string;
  readonly folder: string;
  /** The deployment file as parsed by its schema. */
  readonly parsed: DeploymentFile;
  /** Resolves a path relative to the deployment's folder. */
  readonly at: (path: string) => string;
  readonly people: Omit<DeploymentFile['people'], 'custodians'> & { readonly custodians: readonly Keeper[] };
  readonly signing: NamedToken;
  readonly sites: readonly Site[];
}

const keepersOf = (custodians: DeploymentFile['people']['custodians']): Keeper[] =>
  custodians.map((custodian) => (typeof custodian === 'string' ? { name: custodian } : custodian));

/**
 * Turns a token's settings in the deployment file into its location. A SoftHSM lives in the folder of the ceremony
 * that makes it.
 * @param name the token's name
 */
export function locateToken(
  { modules, at }: Pick<Deployment, 'modules' | 'at'>,
  name: string,
  { module, adopt, ...slot }: DeploymentFile['signing'],
): NamedToken {
  const found = Object.hasOwn(modules, module) ? modules[module] : undefined;
  if (found === undefined) return { name, token: { softhsm: name } };
  const { path, hardware, pins, profile, initString, environment, timeoutSeconds, tokenFiles } = found;
  const variables = { ...timeoutEnvironment(timeoutSeconds), ...environment };
  const token: TokenLocation = {
    module: path,
    hardware,
    pins,
    profile,
    initString,
    environment: Object.keys(variables).length > 0 ? variables : environment,
    // Make the path relative to a ceremony's folder, so that the deployment's folder can move.
    tokenFiles: tokenFiles && {
      ...tokenFiles,
      folder: relative(at(ANY_CEREMONY), join(at(tokenFiles.folder), name)),
    },
    ...slot,
    ...(adopt && { adopt: { ...adopt, pinFile: at(adopt.pinFile) } }),
  };
  return { name, token };
}

/**
 * Fills in the defaults of a parsed deployment file.
 * @param file its absolute path
 */
export function deploymentOf(parsed: DeploymentFile, file: string): Deployment {
  const folder = dirname(file);
  const base = { ...parsed, parsed, file, folder, at: (path: string) => resolve(folder, path) };
  const custodians = keepersOf(parsed.people.custodians);
  const sites = parsed.sites.map(({ name, region, url, node, ...site }): Site => {
    const { agent, endorsement, provider, uncloneable, ...spare } = site.spare ?? { module: SOFTHSM };
    const {
      readable = [],
      writable = [],
      devices = [],
      groups = [],
      timeoutSeconds,
    } = parsed.modules[site.token.module] ?? {};
    const kubernetes = { ...parsed.kubernetes, ...site.kubernetes };
    // A successor fleet gets a namespace for each node, because it may share a cluster with the old fleet.
    const namespace = parsed.succeeds === undefined ? 'holdfast' : `holdfast-${name}`;
    const storePin = site.storePin ?? parsed.storePin;
    return {
      name,
      region,
      operator: site.operator ?? parsed.organisation ?? '',
      url: url.replace(/\/$/, ''),
      aliases: site.aliases,
      peer: site.peer ?? `${new URL(url).hostname}:8444`,
      metrics: site.metrics ?? '127.0.0.1:9464',
      agent: site.agent?.replace(/\/$/, '') ?? `https://${new URL(url).hostname}:8445`,
      ...(storePin !== 'never' && { storePin }),
      kubernetes: {
        ...kubernetes,
        namespace: kubernetes.namespace ?? namespace,
        siteGuard: kubernetes.siteGuard ?? true,
      },
      sealPin: site.sealPin,
      custody: site.custody,
      endorsement: site.endorsement,
      provider: site.provider,
      uncloneable: site.uncloneable,
      spareHost: { agent: agent?.replace(/\/$/, ''), endorsement, provider, uncloneable },
      custodians: site.custodians === undefined ? custodians : keepersOf(site.custodians),
      role: site.custodians === undefined ? SHARED_ROLE : name,
      token: locateToken(base, name, site.token),
      ...(site.spare && { spare: locateToken(base, `${name}-spare-1`, spare) }),
      readable,
      writable,
      devices,
      groups,
      timeoutSeconds,
      node,
    };
  });
  return {
    ...base,
    people: { ...parsed.people, custodians },
    signing: locateToken(base, SIGNING_TOKEN, parsed.signing),
    sites,
  };
}
