/** The parameters of the ceremonies on a deployment that exists: from its file, and from its history. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { adoptedPinFile, type TokenLocation } from '#hsm/config';
import { fail, toBase64url } from '#protocol/base';
import type { AttendedParameters } from '../ceremony/participants.ts';
import { addressedEntry } from './addresses.ts';
import { applianceFor, hostOf, signedImages, withCustody } from './appliance.ts';
import type { CeremonyHistory } from './ceremony-history.ts';
import { type Deployment, LOGGED_ROLES, RELEASE_ROLE, type Site, signingTokenName } from './deployment.ts';
import { attendedOf, counterRoom, keyNameOf } from './first-ceremony.ts';
import { type Release, releaseKeyOf } from './release.ts';
import { filesOf, INSTALLED_FILES, inFolderNamed, withFilesIn } from './token-files.ts';

export interface Context {
  readonly deployment: Deployment;
  readonly history: CeremonyHistory;
  readonly release: Release;
  /** For a node whose token is files on its host, by its name: the state folder of its core. */
  readonly softHsms: ReadonlyMap<string, string>;
}

export const ceremonyName = ({ deployment, history }: Context): string =>
  `${history.name ?? deployment.name} ${history.nextNumber}`;

export function siteNamed({ deployment: { sites } }: Context, name: string): Site {
  const known = sites.map((site) => site.name).join(', ');
  return sites.find((site) => site.name === name) ?? fail('configuration', `${name} is none of ${known}`);
}

/** A token that a ceremony has made has its label, and may be in another slot. */
export const withLabel = (made: TokenLocation): TokenLocation =>
  'module' in made ? { ...made, slot: undefined, adopt: undefined } : made;

/** A token of an earlier ceremony. */
export function existing({ deployment, history, release }: Context, name: string) {
  const made = history.locationOf(name);
  const held = history.tpmCustodyOf(name)?.appliance;
  // The host's firmware may have been updated since.
  const { firmwarePrograms } = deployment.appliance ?? {};
  const token: TokenLocation = {
    ...withLabel(made),
    ...(held && {
      appliance: {
        ...held,
        images: signedImages(history, release),
        ...(firmwarePrograms && { firmwarePrograms }),
      },
    }),
  };
  return { name, ceremony: history.custodyOf(name).ceremony, token };
}

/** If a token is files, its node runs on a copy. The files on the ceremony's machine are then outdated. */
export function inForce(context: Context, node: string) {
  const found = existing(context, context.history.tokensOf(node).inForce);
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

function installedFiles({ softHsms }: Context, node: string, token: string): string {
  const state = softHsms.get(node);
  const folder = state && join(state, INSTALLED_FILES, token);
  if (folder && existsSync(folder)) return folder;
  return fail(
    'configuration',
    `${node} runs on its own copy of its token's files, which this ceremony changes: mount its /var/lib/holdfast, and name that with --token-files ${node}=FOLDER`,
  );
}

export function newSpare({ deployment, history, release }: Context, site: Site) {
  const name = history.nextSpareOf(site.name);
  const { token } =
    site.spare ?? fail('configuration', `give ${site.name} a blank token as "spare" in the file`);
  const spare = { name, token: inFolderNamed(token, name) };
  return withCustody(site, spare, () => applianceFor(deployment, site.spareHost, release, history));
}

/** The people who hold the first of these tokens now. They keep their cards, also for a new token. */
export function attendedByHolders(
  context: Context,
  tokens: readonly [string, ...string[]],
): AttendedParameters {
  const { role, threshold, shares } = context.history.custodyOf(tokens[0]);
  const custodians = shares.map(({ custodian }) => ({ name: custodian }));
  const attended = attendedOf(context.deployment, ceremonyName(context), [{ role, tokens, custodians }]);
  const recipients = Object.fromEntries(shares.map(({ custodian, recipient }) => [custodian, recipient]));
  return {
    ...attended,
    custody: { threshold, custodians, roles: [{ name: role, tokens: [...tokens], recipients }] },
  };
}

export function requireNoSpare(history: CeremonyHistory, name: string): void {
  const { spare } = history.tokensOf(name);
  if (spare !== undefined)
    fail('not-allowed', `${name} has a spare. If that is dead or lost, give --replace ${spare}`);
}

/** For `prepare-spare`, or after a takeover for `next-spare`. */
export function spareParameters(context: Context, name: string): object {
  const site = siteNamed(context, name);
  requireNoSpare(context.history, name);
  const spare = newSpare(context, site);
  const certifier = inForce(context, name);
  const { succession } = context.history.tokensOf(name);
  return {
    ...attendedByHolders(context, [certifier.name, spare.name]),
    entry: context.history.entry.line,
    ...(succession === undefined ? { node: certifier } : { succession, certifier }),
    spare,
    ...counterRoom(context.deployment, context.history),
  };
}

/** The spare that is to take over, and its succession file. */
function successorOf({ history }: Context, name: string) {
  const { inForce: token, spare, succession } = history.tokensOf(name);
  if (spare !== undefined) return { successor: spare, succession };
  const cause = token === name ? '' : `${token} has taken over already, and `;
  return fail('not-allowed', `${cause}${name} has no spare: "holdfast deploy spare" makes one`);
}

/** @param names sites whose spares open with the same cards */
export function takeOverParameters(context: Context, names: readonly string[]): object {
  const [first = fail('alarm', 'a takeover without a site'), ...others] = names.map((name) => {
    const { successor, succession } = successorOf(context, name);
    return { succession, successor: existing(context, successor) };
  });
  return {
    ...attendedByHolders(context, [first.successor.name, ...others.map(({ successor }) => successor.name)]),
    entry: addressedEntry(context).line,
    ...first,
    ...(others.length > 0 && { others }),
  };
}

/** @param isDead whether the token in force is gone */
export function replaceParameters(context: Context, name: string, isDead: boolean): object {
  const site = siteNamed(context, name);
  const { successor, succession } = successorOf(context, name);
  const spare = newSpare(context, site);
  if (!isDead && context.history.tpmCustodyOf(successor))
    fail(
      'not-allowed',
      `no ceremony can destroy a token on an appliance: switch the host off, and give --dead`,
    );
  const old = isDead ? undefined : inForce(context, name);
  return {
    ...attendedByHolders(context, [successor, spare.name, ...(old ? [old.name] : [])]),
    entry: addressedEntry(context).line,
    succession,
    successor: existing(context, successor),
    old,
    spare,
    ...counterRoom(context.deployment, context.history),
  };
}

export function enrolParameters(context: Context, name: string, { measurement }: Release): object {
  const { deployment, history } = context;
  if (deployment.runtime !== 'appliance') fail('configuration', 'only the runtime appliance enrols hosts');
  if (history.tpmCustodyOf(history.tokensOf(name).inForce))
    fail(
      'not-allowed',
      `only the old host has the PIN of ${name}: "holdfast deploy replace" puts its spare in force`,
    );
  const node = { name, host: hostOf(deployment, siteNamed(context, name), measurement) };
  return { ...attendedByHolders(context, [history.tokensOf(name).inForce]), entry: history.entry.line, node };
}

const officerOf = (history: CeremonyHistory, token: string) =>
  adoptedPinFile(history.locationOf(token)) === undefined ? 'cards' : 'elsewhere';

/** For those of the site's tokens that custodians still hold. */
export function handOverParameters(context: Context, name: string): object {
  const { deployment, history, release } = context;
  const site = siteNamed(context, name);
  if (site.custody !== 'tpm') fail('configuration', `give ${name} "custody: tpm" in the file`);
  const { inForce: own, spare, succession } = history.tokensOf(name);
  const [first, ...rest] = [own, ...(spare ? [spare] : [])].filter((token) => !history.tpmCustodyOf(token));
  if (first === undefined)
    return fail('not-allowed', `no card opens a token of ${name}: there is nothing to hand over`);
  const enrolled = history.entry.fleets[0]?.nodes.find((node) => node.name === name)?.host?.attestationKey;
  const tokens = [first, ...rest].map((token) => {
    const found = existing(context, token);
    const isSpare = token === spare;
    if ('softhsm' in found.token)
      fail(
        'not-allowed',
        `${token} is a SoftHSM, of which copies exist: only a new fleet takes them out of use`,
      );
    const appliance = applianceFor(deployment, isSpare ? site.spareHost : site, release, history);
    const attestationKey = isSpare ? undefined : enrolled && toBase64url(enrolled);
    return {
      ...found,
      isSpare,
      securityOfficer: officerOf(history, token),
      appliance: { ...appliance, attestationKey },
    };
  });
  return {
    ...attendedByHolders(context, [first, ...rest]),
    entry: history.entry.line,
    node: name,
    succession,
    tokens,
  };
}

export function signParameters(context: Context, { version, platform, measurement }: Release): object {
  const { ceremony, ...token } = existing(context, context.history.signingToken);
  const attended = attendedByHolders(context, [token.name]);
  return {
    ...attended,
    custody: { ceremony, ...attended.custody },
    keys: 'there',
    tokens: [
      { ...token, for: 'code', keyName: keyNameOf(context.deployment), vkey: releaseKeyOf(context.history) },
    ],
    release: { version, platform, measurement },
  };
}

/** Makes the next release key, and signs with it. It needs neither the old token nor its cards. */
export function newKeyParameters(context: Context): object {
  const { deployment, history, release } = context;
  const { version, platform, measurement } = release;
  const name = signingTokenName(history.releaseKeys.length + 1);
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
 * The tokens of this role get new PINs, and everybody who has it in the file a new card. A single `site` that
 * follows another gets the cards that were made there.
 */
export function custodyParameters(
  context: Context,
  role: string,
  { machine, site: only }: { readonly machine?: string | undefined; readonly site?: string | undefined } = {},
): object {
  const { deployment, history } = context;
  if (only !== undefined && siteNamed(context, only).role !== role)
    fail('configuration', `the cards of ${only} are for the role ${siteNamed(context, only).role}`);
  const sites = deployment.sites.filter((site) => site.role === role && site.name === (only ?? site.name));
  const signing = new Map<string, readonly string[]>([
    [RELEASE_ROLE, [history.signingToken]],
    ...(deployment.level === 'logged' ? Object.entries(LOGGED_ROLES) : []),
  ]);
  const roles = [...new Set([...signing.keys(), ...deployment.sites.map((site) => site.role)])];
  if (!roles.includes(role)) fail('configuration', `${role} is none of the roles ${roles.join(', ')}`);
  const tokens =
    signing.get(role)?.map((name) => existing(context, name)) ??
    sites.flatMap(({ name }) => {
      const { spare } = history.tokensOf(name);
      return [inForce(context, name), ...(spare === undefined ? [] : [existing(context, spare)])];
    });
  const before = tokens.map(({ name }) => history.custodyOf(name));
  const former = before.map(({ token, role: held, shares }) => ({
    role: held,
    tokens: [token],
    custodians: shares.map(({ custodian }) => ({ name: custodian })),
  }));
  const custodians = sites[0]?.custodians ?? deployment.people.custodians;
  const names = tokens.map(({ name }) => name);
  const attended = attendedOf(deployment, ceremonyName(context), [{ role, tokens: names, custodians }]);
  const newer =
    only !== undefined && before[0]?.role === role ? history.newerCards(before[0].token) : undefined;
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
      securityOfficer: officerOf(history, token.name),
    })),
  };
}
