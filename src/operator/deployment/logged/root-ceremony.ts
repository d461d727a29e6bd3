/**
 * Builds the ceremony parameters of `holdfast deploy root`: for the operator's keys with the first root, or for a
 * later root.
 */

import { equalBytes, fail, fromBase64url, isoSeconds } from '#protocol/base';
import type { EntryFleet } from '#protocol/fleet';
import { parseVkey } from '#protocol/notes';
import { isTakeoverOf, takeoverOf } from '#protocol/publishing';
import { checkTpmCustody, type Root, type Spread, spreadViolation } from '#protocol/trust';
import type { NamedToken } from '../../ceremony/plans/kind.ts';
import { makeRoot, type RootPlan, serialiseRoot } from '../../ceremony/plans/make-root.ts';
import { type FirstRoot, OPERATOR_KEYS } from '../../ceremony/plans/operator-keys.ts';
import { checkAttested } from '../../publish/attestations.ts';
import { nextEntry } from '../../publish/draft.ts';
import { plannedOf } from '../../publish/open-context.ts';
import { attendedOf, loggedHoldings } from '../ceremonies/first-ceremony.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import { attendedByHolders, type Context, ceremonyName, existing } from '../ceremonies/later-ceremonies.ts';
import { inFolderNamed } from '../ceremonies/token-files.ts';
import { type Deployment, LOGGED_ROLES, locateToken } from '../deployment.ts';
import { type Folder, type Member, readFleetLineage } from '../fleet-lineage/lineage.ts';
import { publisherOf } from '../fleet-lineage/links.ts';
import { fleetConfig } from './operator-files.ts';
import { machineRecipient } from './operator-secrets.ts';
import { loggedOf, readPartners } from './partners.ts';
import { proposedRoots, signedRoots } from './roots.ts';
import { standbyWitnessInFile } from './standby-witness.ts';
import { collectTakeover, replacedRoot } from './takeover.ts';

/**
 * How long a root is valid. It is long, because each root takes a ceremony, and a new root can replace a lost or
 * stolen key at any time.
 */
const VALID_MS = 5 * 365 * 86_400_000;

const [ROOT_TOKEN] = LOGGED_ROLES.root;
const [ENTRIES_TOKEN, OPERATOR_TOKEN] = LOGGED_ROLES.publishing;

/**
 * Decides which root ceremony is needed.
 * @param renew whether to sign a new root even if only its date changes
 * @returns the next or unfinished ceremony; undefined if the newest root matches the deployment file
 */
export async function rootCeremony(
  context: Context,
  renew: boolean,
  nowMs: number,
): Promise<{ readonly kind: string; readonly parameters: object } | undefined> {
  const { deployment, ceremonies } = context;
  requirePublisher(deployment);
  const [last] = proposedRoots(ceremonies);
  const kind = last === undefined ? OPERATOR_KEYS : 'next-root';
  if (ceremonies.unfinished?.plan === kind) {
    // An unfinished ceremony accepts corrections only for its new tokens. Changes to the partners' offers since it
    // began are ignored.
    const corrected = kind === OPERATOR_KEYS && deployment.logged && { tokens: newTokensOf(deployment) };
    return { kind, parameters: { ...ceremonies.unfinished.parameters, ...corrected } };
  }
  if (last === undefined) {
    requirePublishable(context);
    const attended = attendedOf(deployment, ceremonyName(context), loggedHoldings(deployment));
    return { kind, parameters: { ...attended, ...(await firstRootOf(context, nowMs)) } };
  }
  const signed = signedRoots(deployment);
  // Refuse a switch between the operator's own log and an outside witness: the log side's old root key would have
  // to sign it, and the log would lose its history.
  if (
    signed.some(({ operatorRunsLog = false }) => operatorRunsLog !== (loggedOf(deployment).log !== undefined))
  )
    fail('not-allowed', `${deployment.file}: logged: a deployment cannot change between "log" and "witness"`);
  const replaced = replacedRoot(deployment);
  if (replaced?.version === signed.length) {
    await collectTakeover(deployment, replaced, nowMs);
    if (isTakeoverOf(replaced, last)) return undefined;
    return { kind, parameters: nextRootParameters(context, replaced, takeoverOf(replaced).text) };
  }
  if (!renew && isCurrent(context, last)) {
    // Collect the statements again, for a cosigner that joins the takeover late.
    if (replaced && isTakeoverOf(replaced, last)) await collectTakeover(deployment, replaced, nowMs);
    return undefined;
  }
  // If the witness has not signed the operator's newest root, the new root replaces it under the same version.
  const dates = { version: signed.length + 1, expires: isoSeconds(nowMs + VALID_MS) };
  const next = serialiseRoot(makeRoot({ ...planFromFile(context, last), ...dates }), []);
  return { kind, parameters: nextRootParameters(context, signed.at(-1) ?? last, next) };
}

/** Drafts the fleets as `publish` would list them in a first entry. */
function draftedFleets(deployment: Deployment, ceremonies: CeremonyHistory): readonly EntryFleet[] {
  const { namespace, validFrom: nowMs } = ceremonies.entry;
  const fleets = plannedOf(fleetConfig(deployment, ceremonies, []));
  return nextEntry(undefined, { namespace, fleets, validDays: 1, nowMs }).fleets;
}

/**
 * Refuses a fleet whose attestations the log would reject. The spread of its nodes over regions and operators was
 * checked when the deployment file was read.
 */
function requirePublishable({ deployment, ceremonies }: Context): void {
  for (const fleet of draftedFleets(deployment, ceremonies)) {
    const violation = checkAttested(fleet);
    if (violation !== undefined) fail('configuration', violation.message, violation.evidence);
  }
}

function requirePublisher(deployment: Deployment): void {
  const { folder } = publisherOf(deployment);
  if (folder !== deployment.folder)
    fail('not-allowed', `this fleet is published under the root in ${folder}: sign roots there`);
}

/** Returns the strictest rule for spreading nodes over regions and operators that all running fleets meet. */
function spreadOf(folder: Folder): Spread {
  const isCrowded = ({ deployment: { sites }, state }: Member) =>
    state !== 'retired' && spreadViolation(sites, Math.floor(sites.length / 2) + 1, 'regions-and-operators');
  return readFleetLineage(folder).all.some(isCrowded) ? 'regions' : 'regions-and-operators';
}

function partnerKeys(deployment: Deployment, ceremonies: CeremonyHistory) {
  const { witness, cosigners } = readPartners(deployment);
  const fleets = ceremonies.tpmCustody.length > 0 ? draftedFleets(deployment, ceremonies) : [];
  const closed = fleets.filter((fleet) => checkTpmCustody(fleet) === undefined).map(({ fleet }) => fleet.id);
  const standby = standbyWitnessInFile(deployment, ceremonies);
  return {
    ...(standby && { standby }),
    ...(closed.length > 0 && { tpmCustody: closed }),
    namespace: deployment.name,
    spread: spreadOf({ deployment, ceremonies }),
    log: witness.log.vkey,
    witness: witness.vkey,
    witnessRootKey: witness.log.rootKey,
    thirdParties: cosigners.map(({ vkey }) => vkey),
    cosignerMajority: true,
    cosignerUrls: cosigners.map(({ vkey, monitoringUrl }) => ({
      name: parseVkey(vkey).name,
      url: monitoringUrl,
    })),
    ...(deployment.logged?.log && { operatorRunsLog: true }),
  };
}

function locate(deployment: Deployment, name: string, key: 'root' | 'entries' | 'operator'): NamedToken {
  const found = locateToken(deployment, name, loggedOf(deployment).tokens?.[key] ?? { module: 'softhsm' });
  // The two publishing tokens share a folder, because `publish` opens both in one process, whose module reads one
  // folder.
  return key === 'root' ? found : { name, token: inFolderNamed(found.token, 'publishing') };
}

const newTokensOf = (deployment: Deployment): FirstRoot['tokens'] => ({
  root: locate(deployment, ROOT_TOKEN, 'root'),
  entries: locate(deployment, ENTRIES_TOKEN, 'entries'),
  operator: locate(deployment, OPERATOR_TOKEN, 'operator'),
});

/**
 * Builds the parameters of a ceremony that makes new keys for entries and countersignatures. It needs neither the
 * old tokens nor their cards. The next root names the new keys.
 */
export async function publishingKeysParameters(context: Context): Promise<object> {
  const { deployment, ceremonies } = context;
  requirePublisher(deployment);
  if (proposedRoots(ceremonies).length === 0)
    fail('missing', 'there are no keys to replace yet: leave out --new-keys');
  const keyed = (name: string, key: 'entries' | 'operator') => ({
    ...locate(deployment, name, key),
    for: key,
    keyName: `${deployment.name}/${key}`,
  });
  const holding = {
    role: 'publishing',
    tokens: LOGGED_ROLES.publishing,
    custodians: deployment.people.custodians,
  };
  return {
    ...attendedOf(deployment, ceremonyName(context), [holding]),
    keys: 'make',
    tokens: [
      keyed(ENTRIES_TOKEN, 'entries'),
      { ...keyed(OPERATOR_TOKEN, 'operator'), machine: await machineRecipient(deployment) },
    ],
  };
}

/** Returns the root's fields for the keys from the last `deploy root --new-keys`, if there was one. */
function newPublishingKeysOf({ newPublishingKeys }: CeremonyHistory) {
  const [entries, operator] = newPublishingKeys?.verified?.files['keys.vkey']?.split('\n') ?? [];
  return entries && operator ? { release: { threshold: 1, keys: [entries] }, operator } : {};
}

/**
 * Builds the parameters of the first root. This also works before the fleet exists: the ceremony then decides
 * whether the root can demand TPM custody.
 */
export async function firstRootOf({ deployment, ceremonies }: Context, nowMs: number): Promise<FirstRoot> {
  requirePublisher(deployment);
  return {
    ...partnerKeys(deployment, ceremonies),
    expires: isoSeconds(nowMs + VALID_MS),
    tokens: newTokensOf(deployment),
    machine: await machineRecipient(deployment),
  };
}

/** Plans a root with the operator's keys, version and expiry of `last`, and the partners in the deployment file. */
function planFromFile({ deployment, ceremonies }: Folder, last: Root): RootPlan {
  const { witnessRootKey, ...partners } = partnerKeys(deployment, ceremonies);
  return {
    ...partners,
    cosigners: partners.thirdParties,
    custody: partners.tpmCustody,
    version: last.version,
    expires: isoSeconds(last.expires),
    operatorRootKeys: last.sides.operator.flatMap((id) => last.keys.get(id) ?? []),
    witnessRootKeys: [fromBase64url(witnessRootKey)],
    threshold: last.threshold,
    release: { threshold: last.release.threshold, keys: last.release.keys.map(({ text }) => text) },
    operator: last.operator.text,
    ...newPublishingKeysOf(ceremonies),
  };
}

/**
 * Whether a root names exactly the partners in the deployment file. A missing cosigner threshold or a cosigner's
 * new URL is ignored, because neither is worth a ceremony.
 */
function isCurrent(folder: Folder, last: Root): boolean {
  const kept = { cosignerMajority: last.cosignerThreshold !== undefined, cosignerUrls: last.cosignerUrls };
  return equalBytes(makeRoot({ ...planFromFile(folder, last), ...kept }), last.signedBytes);
}

export function isRootOutdated(folder: Folder): boolean {
  const [last] = folder.deployment.level === 'logged' ? proposedRoots(folder.ceremonies) : [];
  return last !== undefined && !isCurrent(folder, last);
}

/**
 * Builds the parameters of the ceremony `next-root`.
 * @param next the serialised root to sign
 */
function nextRootParameters(context: Context, before: Root, next: string): object {
  const { ceremony, ...token } = existing(context, ROOT_TOKEN);
  const attended = attendedByHolders(context, [ROOT_TOKEN]);
  return {
    ...attended,
    custody: { ceremony, ...attended.custody },
    before: before.text,
    signed: next,
    tokens: [token],
  };
}
