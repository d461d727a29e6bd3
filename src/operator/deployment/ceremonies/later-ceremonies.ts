/** Builds the parameters of all ceremonies after the first, from the deployment file and the earlier ceremonies. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { adoptedPinFile, type TokenLocation } from '#hsm/config';
import { fail, toBase64url } from '#protocol/base';
import type { AttendedParameters } from '../../ceremony/participants.ts';
import type { NamedToken } from '../../ceremony/plans/kind.ts';
import { applianceFor, hostOf, signedImages, withCustody } from '../appliances/host-files.ts';
import { addressedEntry } from '../certificates/addresses.ts';
import { type Deployment, LOGGED_ROLES, RELEASE_ROLE, type Site, signingTokenName } from '../deployment.ts';
import { type Release, releaseKeyOf } from '../release/release.ts';
import { attendedOf, counterRoom, keyNameOf } from './first-ceremony.ts';
import type { CeremonyHistory } from './history.ts';
import { filesOf, INSTALLED_FILES, inFolderNamed, withFilesIn } from './token-files.ts';

export interface Context {
  readonly deployment: Deployment;
  readonly ceremonies: CeremonyHistory;
  readonly release: Release;
  /**
   * The state folder of each node's core, by node name. It is needed if the node's token consists of files on its
   * host.
   */
  readonly softHsms: ReadonlyMap<string, string>;
  /** Where the admins' folders are written, along with the other files. */
  readonly exportTo?: string | undefined;
}

export const ceremonyName = ({ deployment, ceremonies }: Context): string =>
  `${ceremonies.name ?? deployment.name} ${ceremonies.nextNumber}`;

export function siteNamed({ deployment: { sites } }: Pick<Context, 'deployment'>, name: string): Site {
  const known = sites.map((site) => site.name).join(', ');
  return (
    sites.find((site) => site.name === name) ??
    fail('configuration', `there is no site ${name}: expected one of ${known}`)
  );
}

/** Locates an existing token by its label, because it may have moved to another slot since its ceremony. */
export const withLabel = (made: TokenLocation): TokenLocation =>
  'module' in made ? { ...made, slot: undefined, adopt: undefined } : made;

/** Describes a token that an earlier ceremony made, as a parameter for a new ceremony. */
export function existing({ deployment, ceremonies, release }: Context, name: string) {
  const made = ceremonies.locationOf(name);
  const held = ceremonies.tpmCustodyOf(name)?.appliance;
  // Take the firmware programs from the deployment file, because the host's firmware may have been updated since.
  const { firmwarePrograms } = deployment.appliance ?? {};
  const token: TokenLocation = {
    ...withLabel(made),
    ...(held && {
      appliance: {
        ...held,
        images: signedImages(ceremonies, release),
        ...(firmwarePrograms && { firmwarePrograms }),
      },
    }),
  };
  return { name, ceremony: ceremonies.custodyOf(name).ceremony, token };
}

/**
 * Describes a node's active token for a ceremony. If the token consists of files, this locates the copy that the
 * node runs on, because the files on the ceremony's machine are outdated.
 */
export function activeToken(context: Context, node: string) {
  const found = existing(context, context.ceremonies.tokensOf(node).active);
  if (filesOf(found.token) !== undefined)
    return { ...found, token: withFilesIn(found.token, () => installedFiles(context, node, found.name)) };
  if ('module' in found.token || found.token.appliance) return found;
  const softhsm = context.softHsms.get(node);
  if (softhsm !== undefined && existsSync(join(softhsm, 'softhsm2.conf')))
    return { ...found, token: { softhsm } };
  return fail(
    'configuration',
    `${node} runs on its own copy of a SoftHSM: name the folder with its softhsm2.conf, as in --softhsm ${node}=/var/lib/holdfast`,
  );
}

/** Whether an active token is a SoftHSM on an appliance's disk, which no card opens from outside. */
export function isInsideAppliance({ deployment, ceremonies }: Context, token: string): boolean {
  const isSoftHsm = 'softhsm' in ceremonies.locationOf(token);
  return deployment.runtime === 'appliance' && isSoftHsm && ceremonies.tpmCustodyOf(token) === undefined;
}

function installedFiles({ softHsms }: Context, node: string, token: string): string {
  const state = softHsms.get(node);
  const folder = state && join(state, INSTALLED_FILES, token);
  if (folder && existsSync(folder)) return folder;
  return fail(
    'configuration',
    `${node} runs on its own copy of its token's files, which this ceremony changes: mount its /var/lib/holdfast, and name that with --token-files ${node}=FOLDER`,
  );
}

export function newSpare({ deployment, ceremonies, release }: Context, site: Site) {
  const name = ceremonies.nextSpareOf(site.name);
  const { token } =
    site.spare ??
    fail('configuration', `${site.name} has no "spare" in the deployment file: name a blank token there`);
  const spare = { name, token: inFolderNamed(token, name) };
  return withCustody(site, spare, () => applianceFor(deployment, site.spareHost, release, ceremonies));
}

/**
 * Builds the participants of a ceremony from the current custodians of the first of `tokens`. They keep their
 * cards, which will then also open any new token.
 */
export function attendedByHolders(
  context: Context,
  tokens: readonly [string, ...string[]],
): AttendedParameters {
  const { role, threshold, shares } = context.ceremonies.custodyOf(tokens[0]);
  const custodians = shares.map(({ custodian }) => ({ name: custodian }));
  const attended = attendedOf(context.deployment, ceremonyName(context), [{ role, tokens, custodians }]);
  const recipients = Object.fromEntries(shares.map(({ custodian, recipient }) => [custodian, recipient]));
  return {
    ...attended,
    custody: { threshold, custodians, roles: [{ name: role, tokens: [...tokens], recipients }] },
  };
}

export function requireNoSpare(ceremonies: CeremonyHistory, name: string): void {
  const { spare } = ceremonies.tokensOf(name);
  if (spare !== undefined)
    fail('not-allowed', `${name} has a spare. If that is dead or lost, pass --replace ${spare}`);
}

/** Builds the parameters of `prepare-spare`, or after a takeover of `next-spare`. */
export function spareParameters(context: Context, name: string): object {
  const site = siteNamed(context, name);
  requireNoSpare(context.ceremonies, name);
  const spare = newSpare(context, site);
  const certifier = activeToken(context, name);
  const { succession } = context.ceremonies.tokensOf(name);
  return {
    ...attendedByHolders(context, [certifier.name, spare.name]),
    entry: context.ceremonies.entry.line,
    ...(succession === undefined ? { node: certifier } : { succession, certifier }),
    spare,
    ...counterRoom(context.deployment, context.ceremonies),
  };
}

/** Returns the spare that is to take over a site, and the site's succession file. */
function successorOf({ ceremonies }: Context, name: string) {
  const { active: token, spare, succession } = ceremonies.tokensOf(name);
  if (spare !== undefined) return { successor: spare, succession };
  const cause = token === name ? '' : `${token} has taken over already, and `;
  return fail('not-allowed', `${cause}${name} has no spare: "holdfast deploy spare ${name}" makes one`);
}

/**
 * Builds the parameters of a takeover by spares.
 * @param names sites whose spares open with the same cards
 */
export function takeOverParameters(context: Context, names: readonly string[]): object {
  const [first = fail('alarm', 'no site was named for the takeover'), ...others] = names.map((name) => {
    const { successor, succession } = successorOf(context, name);
    return { succession, successor: existing(context, successor) };
  });
  return {
    ...attendedByHolders(context, [first.successor.name, ...others.map(({ successor }) => successor.name)]),
    entry: addressedEntry(context).line,
    ...first,
    ...(others.length > 0 && { others }),
    attendance: 'threshold',
  };
}

/**
 * Builds the parameters of `replace-node`.
 * @param isDead whether the active token is lost, so that the ceremony cannot destroy it
 */
export function replaceParameters(context: Context, name: string, isDead: boolean): object {
  const site = siteNamed(context, name);
  const { successor, succession } = successorOf(context, name);
  const spare = newSpare(context, site);
  if (!isDead && context.ceremonies.tpmCustodyOf(successor))
    fail(
      'not-allowed',
      `no ceremony can destroy a token on an appliance: switch the host off, and pass --dead`,
    );
  const old = isDead ? undefined : activeToken(context, name);
  return {
    ...attendedByHolders(context, [successor, spare.name, ...(old ? [old.name] : [])]),
    entry: addressedEntry(context).line,
    succession,
    successor: existing(context, successor),
    old,
    spare,
    ...counterRoom(context.deployment, context.ceremonies),
  };
}

export function enrolParameters(context: Context, name: string, { measurement }: Release): object {
  const { deployment, ceremonies } = context;
  if (deployment.runtime !== 'appliance')
    fail('configuration', 'hosts can be enrolled only if the deployment file has "runtime: appliance"');
  if (ceremonies.tpmCustodyOf(ceremonies.tokensOf(name).active))
    fail(
      'not-allowed',
      `only the old host has the PIN of ${name}: "holdfast deploy replace ${name} --dead" activates its spare`,
    );
  const node = { name, host: hostOf(deployment, siteNamed(context, name), measurement) };
  return {
    ...attendedByHolders(context, [ceremonies.tokensOf(name).active]),
    entry: ceremonies.entry.line,
    node,
  };
}

const officerOf = (ceremonies: CeremonyHistory, token: string) =>
  adoptedPinFile(ceremonies.locationOf(token)) === undefined ? 'cards' : 'elsewhere';

/** Builds the parameters for handing a site over to TPM custody, for the tokens that custodians still hold. */
export function handOverParameters(context: Context, name: string): object {
  const { deployment, ceremonies, release } = context;
  const site = siteNamed(context, name);
  if (site.custody !== 'tpm')
    fail('configuration', `set "custody: tpm" for ${name} in the deployment file first`);
  const { active: own, spare, succession } = ceremonies.tokensOf(name);
  const [first, ...rest] = [own, ...(spare ? [spare] : [])].filter(
    (token) => !ceremonies.tpmCustodyOf(token),
  );
  if (first === undefined)
    return fail('not-allowed', `no card opens a token of ${name}: there is nothing to hand over`);
  const enrolled = ceremonies.entry.fleets[0]?.nodes.find((node) => node.name === name)?.host?.attestationKey;
  const tokens = [first, ...rest].map((token) => {
    const found = existing(context, token);
    const isSpare = token === spare;
    if ('softhsm' in found.token)
      fail(
        'not-allowed',
        `${token} is a SoftHSM, of which copies exist: only a new fleet takes them out of use`,
      );
    const appliance = applianceFor(deployment, isSpare ? site.spareHost : site, release, ceremonies);
    const attestationKey = isSpare ? undefined : enrolled && toBase64url(enrolled);
    return {
      ...found,
      isSpare,
      securityOfficer: officerOf(ceremonies, token),
      appliance: { ...appliance, attestationKey },
    };
  });
  return {
    ...attendedByHolders(context, [first, ...rest]),
    entry: ceremonies.entry.line,
    node: name,
    succession,
    tokens,
  };
}

export function signParameters(context: Context, { version, platform, measurement }: Release): object {
  const { ceremony, ...token } = existing(context, context.ceremonies.signingToken);
  const attended = attendedByHolders(context, [token.name]);
  return {
    ...attended,
    custody: { ceremony, ...attended.custody },
    attendance: 'threshold',
    checklists: true,
    keys: 'there',
    tokens: [
      {
        ...token,
        for: 'code',
        keyName: keyNameOf(context.deployment),
        vkey: releaseKeyOf(context.ceremonies),
      },
    ],
    release: { version, platform, measurement },
  };
}

/**
 * Builds the parameters of a ceremony that makes a new release key, and signs the release with it. It needs neither
 * the old token nor its cards.
 */
export function newKeyParameters(context: Context): object {
  const { deployment, ceremonies, release } = context;
  const { version, platform, measurement } = release;
  const name = signingTokenName(ceremonies.releaseKeys.length + 1);
  const token = inFolderNamed(deployment.signing.token, name);
  const holding = { role: RELEASE_ROLE, tokens: [name], custodians: deployment.people.custodians };
  return {
    ...attendedOf(deployment, ceremonyName(context), [holding]),
    keys: 'make',
    tokens: [{ name, token, for: 'code', keyName: keyNameOf(deployment) }],
    release: { version, platform, measurement },
  };
}

/**
 * Builds the parameters of a change of custody. The role's tokens get new PINs, and each of its custodians in the
 * deployment file gets a new card. If sites change one at a time (`site`), later sites reuse the cards made for the
 * first.
 */
export function custodyParameters(
  context: Context,
  role: string,
  { machine, site: only }: { readonly machine?: string | undefined; readonly site?: string | undefined } = {},
): Readonly<Record<string, unknown>> & { readonly tokens: readonly NamedToken[] } {
  const { deployment, ceremonies } = context;
  if (only !== undefined && siteNamed(context, only).role !== role)
    fail('configuration', `the cards of ${only} are for the role ${siteNamed(context, only).role}`);
  const sites = deployment.sites.filter((site) => site.role === role && site.name === (only ?? site.name));
  const signing = new Map<string, readonly string[]>([
    [RELEASE_ROLE, [ceremonies.signingToken]],
    ...(deployment.level === 'logged' ? Object.entries(LOGGED_ROLES) : []),
  ]);
  const roles = [...new Set([...signing.keys(), ...deployment.sites.map((site) => site.role)])];
  if (!roles.includes(role))
    fail('configuration', `there is no role ${role}: expected one of ${roles.join(', ')}`);
  const tokens =
    signing.get(role)?.map((name) => existing(context, name)) ??
    sites.flatMap(({ name }) => {
      const { spare } = ceremonies.tokensOf(name);
      return [activeToken(context, name), ...(spare === undefined ? [] : [existing(context, spare)])];
    });
  const before = tokens.map(({ name }) => ceremonies.custodyOf(name));
  const former = before.map(({ token, role: held, shares }) => ({
    role: held,
    tokens: [token],
    custodians: shares.map(({ custodian }) => ({ name: custodian })),
  }));
  const custodians = sites[0]?.custodians ?? deployment.people.custodians;
  const names = tokens.map(({ name }) => name);
  const attended = attendedOf(deployment, ceremonyName(context), [{ role, tokens: names, custodians }]);
  const newer =
    only !== undefined && before[0]?.role === role ? ceremonies.newerCards(before[0].token) : undefined;
  const recipients = Object.fromEntries(
    newer?.map(({ custodian, recipient }) => [custodian, recipient]) ?? [],
  );
  const follows =
    newer?.length === custodians.length && custodians.every(({ name }) => Object.hasOwn(recipients, name));
  return {
    ...attended,
    ...(follows && {
      custody: {
        ...attended.custody,
        custodians: custodians.map(({ name }) => ({ name })),
        roles: [{ name: role, tokens: names, recipients }],
      },
    }),
    former: {
      ...attendedOf(deployment, '', former).custody,
      threshold: Math.max(...before.map(({ threshold }) => threshold)),
    },
    tokens: tokens.map((token) => ({
      ...token,
      ...(token.name === LOGGED_ROLES.publishing[1] && { machine }),
      securityOfficer: officerOf(ceremonies, token.name),
    })),
  };
}
