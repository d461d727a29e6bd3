/** The parameters of `holdfast deploy root`: the operator's keys with the first root, or a later root. */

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

/** Each root takes a sitting. A key that is lost or stolen is replaced by a new root at any time. */
const VALID_MS = 5 * 365 * 86_400_000;

const [ROOT_TOKEN] = LOGGED_ROLES.root;
const [ENTRIES_TOKEN, OPERATOR_TOKEN] = LOGGED_ROLES.publishing;

/**
 * @param renew whether a root is wanted that differs only in its date
 * @returns the ceremony that is due or unfinished; undefined if the newest root fits the file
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
    // Only new tokens can be corrected. The partners' files may have changed meanwhile, and do not count.
    const corrected = kind === OPERATOR_KEYS && deployment.logged && { tokens: newTokensOf(deployment) };
    return { kind, parameters: { ...ceremonies.unfinished.parameters, ...corrected } };
  }
  if (last === undefined) {
    requirePublishable(context);
    const attended = attendedOf(deployment, ceremonyName(context), loggedHoldings(deployment));
    return { kind, parameters: { ...attended, ...(await firstRootOf(context, nowMs)) } };
  }
  const signed = signedRoots(deployment);
  // The other side's root key would have to sign that, and the log would lose its history.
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
    // For a cosigner that joins the takeover late.
    if (replaced && isTakeoverOf(replaced, last)) await collectTakeover(deployment, replaced, nowMs);
    return undefined;
  }
  // If the witness has not signed the operator's newest root, this one takes its place.
  const dates = { version: signed.length + 1, expires: isoSeconds(nowMs + VALID_MS) };
  const next = serialiseRoot(makeRoot({ ...planFromFile(context, last), ...dates }), []);
  return { kind, parameters: nextRootParameters(context, signed.at(-1) ?? last, next) };
}

/** As `publish` drafts them for a first entry. */
function draftedFleets(deployment: Deployment, ceremonies: CeremonyHistory): readonly EntryFleet[] {
  const { namespace, validFrom: nowMs } = ceremonies.entry;
  const fleets = plannedOf(fleetConfig(deployment, ceremonies, []));
  return nextEntry(undefined, { namespace, fleets, validDays: 1, nowMs }).fleets;
}

/** The deployment file's rules have checked the spread. */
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

/** A root demands as much as all running fleets have. */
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
  // `publish` opens these two in one process, whose module reads one folder.
  return key === 'root' ? found : { name, token: inFolderNamed(found.token, 'publishing') };
}

const newTokensOf = (deployment: Deployment): FirstRoot['tokens'] => ({
  root: locate(deployment, ROOT_TOKEN, 'root'),
  entries: locate(deployment, ENTRIES_TOKEN, 'entries'),
  operator: locate(deployment, OPERATOR_TOKEN, 'operator'),
});

/** Makes new keys for entries and countersignatures, without the old tokens or their cards. The next root names them. */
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

/** The members of a root for the keys of that ceremony. */
function newPublishingKeysOf({ newPublishingKeys }: CeremonyHistory) {
  const [entries, operator] = newPublishingKeys?.verified?.files['keys.vkey']?.split('\n') ?? [];
  return entries && operator ? { release: { threshold: 1, keys: [entries] }, operator } : {};
}

/** Also before there is a fleet. Its ceremony then finds out whether the root can demand TPM custody. */
export async function firstRootOf({ deployment, ceremonies }: Context, nowMs: number): Promise<FirstRoot> {
  requirePublisher(deployment);
  return {
    ...partnerKeys(deployment, ceremonies),
    expires: isoSeconds(nowMs + VALID_MS),
    tokens: newTokensOf(deployment),
    machine: await machineRecipient(deployment),
  };
}

/** The operator's keys, version and date of `last`, with the partners in the file. */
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

/** Whether the root names exactly the partners in the file. A missing threshold or a cosigner's new address calls nobody to a ceremony. */
function isCurrent(folder: Folder, last: Root): boolean {
  const kept = { cosignerMajority: last.cosignerThreshold !== undefined, cosignerUrls: last.cosignerUrls };
  return equalBytes(makeRoot({ ...planFromFile(folder, last), ...kept }), last.signedBytes);
}

export function isRootOutdated(folder: Folder): boolean {
  const [last] = folder.deployment.level === 'logged' ? proposedRoots(folder.ceremonies) : [];
  return last !== undefined && !isCurrent(folder, last);
}

/** @param next the text of the root to sign */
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
