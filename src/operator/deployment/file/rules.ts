/**
 * Validates the keys of a deployment file against each other, without opening another file, a token or a
 * connection.
 */

import { configSchema } from '#node/config';
import { publishedSchema } from '#platform/deployment';
import * as v from '#protocol/schema';
import { providerViolation, spreadViolation } from '#protocol/trust';
import { filesOf } from '../ceremonies/token-files.ts';
import {
  type Deployment,
  LOGGED_ROLES,
  RELEASE_ROLE,
  SHARED_ROLE,
  SIGNING_TOKEN,
  SOFTHSM,
} from '../deployment.ts';
import { clientProfile, innerPorts, nodeConfig, tokenConfig } from '../hosts/configs.ts';
import { isGroupNumber } from '../hosts/containers.ts';
import { LOG_HOST, PUBLISHER, SNAPSHOT_JOB } from '../layout.ts';
import { partnerProblems } from '../logged/partner-rules.ts';
import { type Path, type Problem, when } from './problems.ts';
import type { DeploymentFile } from './schema.ts';

type Keyed = readonly [path: Path, value: string];

export function problemsOf(file: DeploymentFile, deployment: Deployment): Problem[] {
  return [
    ...siteProblems(file, deployment),
    ...tokenProblems(file),
    ...kubernetesProblems(deployment),
    ...custodyProblems(deployment),
    ...pinStoreProblems(file),
    ...peopleProblems(file, deployment),
    ...loggedProblems(file, deployment),
    ...partnerProblems(deployment),
    ...machineProblems(file),
    ...generatedProblems(deployment),
  ];
}

function machineProblems({ machines, sites }: DeploymentFile): Problem[] {
  const others: readonly string[] = [SNAPSHOT_JOB, PUBLISHER, LOG_HOST];
  const names = sites.map(({ name }) => name);
  return Object.keys(machines).flatMap((name) => [
    ...when(
      ![...names, ...others].includes(name),
      ['machines', name],
      `expected the name of a site, or one of ${others.join(', ')}`,
    ),
    ...when(
      names.includes(name) && others.includes(name),
      ['machines', name],
      'a site has the same name as this machine',
    ),
  ]);
}

/** Validates the generated node.json and profile.json with their own schemas, to check keys that are passed through. */
function generatedProblems(deployment: Deployment): Problem[] {
  const check = (name: string, schema: v.Schema, value: unknown, key: string): Problem[] =>
    (v.examine(schema, JSON.parse(JSON.stringify(value))).issues ?? []).map((issue) => {
      const { path, message } = v.explain(issue);
      const isLogin = path.includes('accountServices') || path[0] === 'accounts';
      return {
        path: isLogin ? ['login'] : key.split('.'),
        message: `${name} would be invalid: ${path.join('.') || 'the file'}: ${message}`,
      };
    });
  return [
    ...deployment.sites.flatMap((site, i) => {
      const config = nodeConfig(deployment, site.name, tokenConfig(site.token, deployment.name));
      const key = Object.keys(site.node).length > 0 ? `sites.${i}.node` : 'node';
      return [...check('node.json', configSchema, config, key), ...emptyClientsProblems(config)];
    }),
    ...check('profile.json', publishedSchema, clientProfile(deployment, false), 'profile'),
  ];
}

/** A node takes an empty list of apps for no list at all, which is the opposite of what it seems to say. */
const emptyClientsProblems = (config: unknown): Problem[] =>
  when(
    JSON.stringify(config).includes('"clients":[]'),
    ['login'],
    'an empty list of "clients" would let every app in. List your apps, or write null if you mean that',
  );

/** Reports each value that is a duplicate of an earlier one. */
function repeated(all: readonly Keyed[], message: (value: string, first: string) => string): Problem[] {
  return all.flatMap((item) => {
    const first = all.find(([, value]) => value === item[1]) ?? item;
    return when(first !== item, item[0], message(item[1], first[0].join('.')));
  });
}

function siteProblems(
  file: DeploymentFile,
  { sites, organisation, runtime, image, tls, appliance, network }: Deployment,
): Problem[] {
  const addresses = sites.flatMap(({ url, peer }, i): Keyed[] => [
    [['sites', i, 'url'], new URL(url).host],
    [['sites', i, 'peer'], peer],
  ]);
  const tokens = sites.flatMap(({ name }, i): Keyed[] => [[['sites', i, 'name'], name]]);
  return [
    ...when(![3, 5, 7].includes(sites.length), ['sites'], `a fleet has 3, 5 or 7 sites, not ${sites.length}`),
    ...when(
      ['compose', 'kubernetes'].includes(runtime) && image === undefined,
      ['runtime'],
      `${runtime} needs "image"`,
    ),
    ...when(
      runtime === 'appliance' && (appliance === undefined || network === undefined),
      ['runtime'],
      'appliance needs "appliance.vendors", and "network": the ceremony must reach the hosts',
    ),
    ...when(
      runtime === 'appliance' && tls.acme !== undefined,
      ['tls', 'acme'],
      'an appliance has no ACME client',
    ),
    ...when(
      tls.caKeyFile !== undefined && (tls.caFile === undefined || tls.acme !== undefined),
      ['tls', 'caKeyFile'],
      'it needs "caFile", and excludes "acme"',
    ),
    ...repeated([[['signing'], SIGNING_TOKEN], ...tokens], (name, first) => `${name} is taken by ${first}`),
    ...sites.flatMap((site, i) =>
      when(
        new Set(Object.values(innerPorts(runtime, site))).size < 3,
        ['sites', i],
        '"url", "peer" and "metrics" need three different ports',
      ),
    ),
    ...repeated(addresses, (address, first) => `${address} is also the address of ${first}`),
    ...file.sites.flatMap(({ name, operator, url, peer, metrics }, i) => [
      ...when(
        /-spare-\d+$/.test(name) || [RELEASE_ROLE, SHARED_ROLE].includes(name),
        ['sites', i, 'name'],
        'this name is reserved',
      ),
      ...when(
        new URL(url).href !== `${new URL(url).origin}/`,
        ['sites', i, 'url'],
        'expected only a host and a port',
      ),
      ...Object.entries({ peer, metrics }).flatMap(([key, address]) => {
        const port = Number(address?.split(':').at(-1) ?? 1024);
        return when(port < 1024 || port > 65_535, ['sites', i, key], 'expected a port from 1024 to 65535');
      }),
      ...when(
        organisation === undefined && operator === undefined,
        ['sites', i],
        'name its "operator", or declare the one "organisation" that runs all sites',
      ),
      ...when(
        organisation !== undefined && (operator ?? organisation) !== organisation,
        ['sites', i, 'operator'],
        `"organisation" says that ${organisation} runs all sites: remove one of the two`,
      ),
    ]),
  ];
}

function pinStoreProblems({ runtime, storePin, sites }: DeploymentFile): Problem[] {
  const choices: Keyed[] = [
    [['storePin'], storePin],
    ...sites.map((site, i): Keyed => [['sites', i, 'storePin'], site.storePin ?? 'never']),
  ];
  return choices.flatMap(([path, choice]) =>
    runtime === 'appliance'
      ? when(choice !== 'never', path, 'appliances do not use this key: set "sealPin" instead')
      : when(
          choice === 'tpm' && runtime !== 'systemd',
          path,
          `${runtime} cannot bind a PIN to a TPM: "disk" stores it without one`,
        ),
  );
}

function loggedProblems(
  { signing, logged, succeeds }: DeploymentFile,
  { level, sites }: Deployment,
): Problem[] {
  const crowded = spreadViolation(sites, Math.floor(sites.length / 2) + 1, 'regions');
  const names: readonly string[] = Object.entries(LOGGED_ROLES).flat(2);
  return [
    ...when(
      level === 'logged' && crowded !== undefined,
      ['level'],
      `a logged fleet may not have a majority of its sites in one region, but has one in ${crowded?.evidence['region']}`,
    ),
    ...(['witness', 'cosigners'] as const).flatMap((key) =>
      when(
        logged !== undefined && !logged[key] && !logged.log && succeeds === undefined,
        ['logged', key],
        'missing',
      ),
    ),
    ...when(
      (logged?.witness ?? logged?.log) !== undefined &&
        logged?.tokens === undefined &&
        signing.module !== SOFTHSM,
      ['logged'],
      'name three blank tokens in "tokens": root, entries and operator',
    ),
    ...sites.flatMap(({ name }, i) =>
      when(names.includes(name), ['sites', i, 'name'], "this name is reserved for the operator's keys"),
    ),
  ];
}

function kubernetesProblems({ runtime, tls, sites }: Deployment): Problem[] {
  if (runtime !== 'kubernetes') return [];
  return sites.flatMap(({ kubernetes: { acmeSolver, mountHsmClient = false }, groups, devices }, i) => [
    ...when(
      tls.acme !== undefined && acmeSolver === undefined,
      ['sites', i],
      'tls.acme needs "kubernetes.acmeSolver", for cert-manager',
    ),
    ...groups.flatMap((group) =>
      when(
        mountHsmClient && !isGroupNumber(group),
        ['sites', i, 'token'],
        `a pod cannot resolve the group name ${group}: put its number, in quotes, into the module's "groups"`,
      ),
    ),
    ...when(
      mountHsmClient && devices.length > 0,
      ['sites', i, 'token'],
      `a pod gets devices only from a device plugin: remove the module's "devices", and request them in an overlay`,
    ),
  ]);
}

function custodyProblems({ sites, runtime, level, logged, appliance, accounts }: Deployment): Problem[] {
  const held = sites.flatMap((site, i) => (site.custody === 'tpm' ? [{ ...site, path: ['sites', i] }] : []));
  const providers = held.map(({ provider, spareHost }) => [provider, spareHost.provider]);
  const crowded = providerViolation(providers, Math.floor(sites.length / 2) + 1)?.evidence['provider'];
  const needs = (path: Path, isMissing: boolean, what: string) =>
    when(isMissing, [...path, 'custody'], `tpm needs ${what}`);
  return [
    ...held.flatMap(({ path, sealPin, spare, spareHost }) => [
      ...needs(path, runtime !== 'appliance', 'the runtime appliance'),
      ...needs(
        path,
        level !== 'logged' || !logged,
        '"level: logged" and "logged": a new image must wait in a log',
      ),
      ...needs(path, !sealPin, '"sealPin": nobody else has the PIN'),
      ...needs(
        path,
        spare !== undefined && spareHost.agent === undefined,
        'a host for the spare, in "spare.agent"',
      ),
    ]),
    ...when(
      held.length > 0 && accounts !== undefined,
      ['accounts'],
      'with "custody: tpm", state "pages" instead',
    ),
    ...when(
      runtime === 'appliance' && sites.some(({ token }) => filesOf(token.token) !== undefined),
      ['runtime'],
      'an appliance does not support "tokenFiles"',
    ),
    ...when(
      (appliance?.cosignerThreshold ?? 1) > (logged?.cosigners?.length ?? 1),
      ['appliance', 'cosignerThreshold'],
      'expected at most the number of logged.cosigners',
    ),
    ...when(
      crowded !== undefined,
      ['sites'],
      `${crowded} runs the TPMs of a majority of the sites, and so controls the fleet`,
    ),
  ];
}

function tokenProblems({ modules, signing, sites, logged }: DeploymentFile): Problem[] {
  const tokens = [
    { path: ['signing'], token: signing },
    ...Object.entries(logged?.tokens ?? {}).map(([key, token]) => ({
      path: ['logged', 'tokens', key],
      token,
    })),
    ...sites.flatMap(({ token, spare }, i) => [
      { path: ['sites', i, 'token'], token },
      ...(spare ? [{ path: ['sites', i, 'spare'], token: spare }] : []),
    ]),
  ];
  const known = [SOFTHSM, ...Object.keys(modules)];
  const inHsms = tokens.filter(({ token }) => Object.hasOwn(modules, token.module));
  return [
    ...tokens.flatMap(({ path, token: { module } }) =>
      when(!known.includes(module), [...path, 'module'], `expected one of ${known.join(', ')}`),
    ),
    ...repeated(
      inHsms.map(({ path, token: { module, slot, serial, label, adopt } }) => {
        const { path: library, initString, environment } = modules[module] ?? {};
        // An adopted token without a serial number or label has its own name as its label, so it cannot be a duplicate.
        const named = adopt && !serial && !label ? path : [serial, label];
        return [path, JSON.stringify([library, initString, environment, slot ?? named])];
      }),
      (_, first) => `this is the same token as ${first}: give each a slot of its own`,
    ),
  ];
}

function peopleProblems(file: DeploymentFile, { people, sites, organisation }: Deployment): Problem[] {
  const signers = [
    { path: ['people', 'operator'], ...people.operator },
    ...people.observers.map((observer, i) => ({ path: ['people', 'observers', i], ...observer })),
  ];
  const ownGroups = sites.flatMap(({ custodians }, i) =>
    file.sites[i]?.custodians ? [{ path: ['sites', i, 'custodians'], custodians }] : [],
  );
  const groups = [{ path: ['people', 'custodians'], custodians: people.custodians }, ...ownGroups];
  const namesIn = ({ path, custodians }: (typeof groups)[number]): Keyed[] =>
    custodians.map(({ name }, i) => [[...path, i], name]);
  const signerNames = signers.map(({ path, name }): Keyed => [path, name]);
  const twice = (name: string, first: string) => `${name} is also ${first}, and cannot be both`;
  const distinctSigners = signerNames.filter(
    ([, name], i) => signers.findIndex((one) => one.name === name) === i,
  );
  const holdsCard = (name: string, first: string) =>
    `${twice(name, first)} without "people.signersHoldCards: true"`;
  const shared = 'each site has its own custodians, unless the file declares one "organisation"';
  return [
    ...repeated(
      signers.map(({ path, key }) => [[...path, 'key'], key]),
      (_, first) => `this is the same key as ${first}`,
    ),
    ...repeated(signerNames, twice),
    ...groups.flatMap((group) => [
      ...repeated(namesIn(group), twice),
      ...namesIn(group).flatMap((custodian) =>
        people.signersHoldCards ? [] : repeated([...distinctSigners, custodian], holdsCard),
      ),
      ...when(
        group.custodians.length < people.threshold,
        group.path,
        `${people.threshold} custodians are needed to open a token, but this list has fewer`,
      ),
    ]),
    ...(organisation === undefined
      ? [
          ...file.sites.flatMap(({ custodians }, i) => when(custodians === undefined, ['sites', i], shared)),
          ...repeated(ownGroups.flatMap(namesIn), (name, first) => `${name} is also ${first}: ${shared}`),
        ]
      : []),
  ];
}
