/** Parses the profile that an app connects with, and loads the fleet keys that it specifies. */

import { fail, type Id, jsonLineOf, parseJsonFile, propertiesOf, requireGlobal } from '#protocol/base';
import { type FleetEntry, parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import type { DeviceStores } from '../device-state/stores.ts';
import { type LearnedFleet, type LearnFleetOptions, learnFleet } from './learn.ts';

/** Which fleet an app trusts. It has `entry`, or `root` and `urls`. An unknown member is an error. */
export interface Profile {
  /** Your organisation, as the nodes know it. */
  readonly tenant: string;
  /** The pinned fleet entry: the text of its file, or its parsed JSON. */
  readonly entry?: string | object;
  /** root.json, as text or parsed JSON. The client trusts the fleet keys that verify under it. */
  readonly root?: string | object;
  /** With `root`: addresses of nodes to ask first. */
  readonly urls?: readonly string[];
  /** With `root`: how many cosigners must have cosigned the log. Default: one. */
  readonly minCosigners?: number;
  /** Another name for `minCosigners`, as in `root.json`. If a profile has both, the larger counts. */
  readonly thirdParties?: number;
  /** The CA certificates of the nodes' TLS certificates, in PEM, if the system does not trust them. */
  readonly ca?: string;
  /** Accepts software tokens, whose keys can be copied with their hosts' disks. */
  readonly allowSimulated?: boolean;
  /** With `root`: accepts nodes without an HSM, whose keys only a TPM protects. */
  readonly allowTpmOnly?: boolean;
  /** With `root`: `tpm` stores keys only in a fleet in TPM custody, which is experimental. */
  readonly custody?: 'tpm';
  /** The address of your `holdfast exchange`. `accounts.exchange` means the same. */
  readonly exchange?: string;
  /** The JWT claim that identifies the account, if the nodes do not use `sub`. Alias: `accounts.subjectClaim`. */
  readonly subjectClaim?: string;
  /** Origins that may use each new passkey, besides the one that makes it: your pages and your apps. */
  readonly passkeyOrigins?: readonly string[];
}

const signed = v.exactOptional(v.union([v.string(), v.looseObject({})]));
/** A key that only the CLI or `connect` in Node reads (docs/reference/profile.md). */
const forOthers = v.exactOptional(v.unknown());
const openIdProvider = v.strictObject({
  issuer: forOthers,
  clientId: forOthers,
  clientSecret: forOthers,
  scope: forOthers,
  audience: forOthers,
  caFile: forOthers,
  exchange: forOthers,
  subjectClaim: forOthers,
});

/** The schema is strict, because a misspelt key would silently get a weaker default. */
const schema = v.strictObject({
  entryFile: forOthers,
  rootFile: forOthers,
  caFile: forOthers,
  webClient: forOthers,
  accounts: v.exactOptional(v.lazy((value) => (typeof value === 'object' ? openIdProvider : v.string()))),
  tenant: v.nonEmptyText(),
  entry: signed,
  root: signed,
  urls: v.exactOptional(v.array(v.httpUrl())),
  minCosigners: v.exactOptional(v.int(0)),
  thirdParties: v.exactOptional(v.int(0)),
  ca: v.exactOptional(
    v.pipe(v.string(), v.regex(/-----BEGIN CERTIFICATE-----/, 'expected certificates in PEM')),
  ),
  allowSimulated: v.exactOptional(v.boolean()),
  allowTpmOnly: v.exactOptional(v.boolean()),
  custody: v.exactOptional(v.literal('tpm')),
  exchange: v.exactOptional(v.httpUrl()),
  subjectClaim: v.exactOptional(v.nonEmptyText()),
  passkeyOrigins: v.exactOptional(v.list(v.nonEmptyText(255), 0, 7)),
});

/**
 * Returns the members of a profile, given as JSON or as an object.
 * @throws `configuration` unless the text is JSON
 */
export function membersOf(profile: string | object): Readonly<Record<string, unknown>> {
  // Members that are undefined count as missing, as they would in a file.
  return propertiesOf(
    parseJsonFile(typeof profile === 'string' ? profile : JSON.stringify(profile ?? {}), 'profile'),
  );
}

/**
 * Parses and validates a profile.
 * @throws `configuration`
 */
export function parseProfile(profile: string | object): Profile {
  const members = membersOf(profile);
  const { exchange, subjectClaim } = propertiesOf(members['accounts']);
  // Without `URL`, every address would count as invalid.
  requireGlobal('URL');
  const read = v.examine(schema, { ...membersOf({ exchange, subjectClaim }), ...members });
  return read.success
    ? read.output
    : fail('configuration', `profile: ${v.describeIssue(v.likeliestCause(read.issues), 'the profile')}`);
}

/** Returns how many cosigners a profile demands. */
export function minCosignersOf({
  minCosigners,
  thirdParties,
}: Pick<Profile, 'minCosigners' | 'thirdParties'>): number {
  if (minCosigners === undefined && thirdParties === undefined) return 1;
  return Math.max(minCosigners ?? 0, thirdParties ?? 0);
}

/** The fleet keys that were loaded for a profile. */
export interface FleetKeys {
  /** The fleet entry that the client trusts. */
  readonly entry: FleetEntry;
  /** The verification results, and what the keys may be used for. Set only if the keys were downloaded. */
  readonly learned?: LearnedFleet | undefined;
}

export const lineOf = (json: string | object, name: string): string =>
  typeof json === 'string' ? jsonLineOf(json, `profile: ${name}`) : JSON.stringify(json);

/** Options of `loadFleetKeys`. */
export interface FleetKeysOptions
  extends Pick<LearnFleetOptions, 'fetch' | 'clock' | 'verify' | 'report' | 'callLimitMs' | 'keptKeys'> {
  /** Which fleet to trust. */
  readonly profile: Profile;
  /** Where the device keeps the fleet keys that it has seen. */
  readonly stores: Pick<DeviceStores, 'trustStore'>;
  /** The id of the fleet that the keys are for. Default: `active`, a fleet that accepts deposits. */
  readonly fleet?: Id | 'active';
}

/**
 * Gets the fleet's keys as `connect` does, without a login: a pinned entry as it is, or the newest bundle
 * that verifies under the pinned root.
 * @param options the profile and the store
 * @returns the entry, and what was checked
 * @throws `untrusted-bundle`, `no-quorum`; `configuration` for a wrong profile
 * @example
 * const { entry } = await loadFleetKeys({ profile: { tenant, root, urls }, stores: { trustStore: memoryTrustStore } });
 */
export async function loadFleetKeys(options: FleetKeysOptions): Promise<FleetKeys> {
  const { profile, stores, fleet = 'active', ...replaced } = options;
  const { entry, root, urls, allowSimulated = false, allowTpmOnly, custody } = profile;
  if (custody !== undefined && root === undefined)
    fail(
      'configuration',
      'profile: "custody" needs "root": a pinned fleet has no log in which an image waits',
    );
  if (entry !== undefined && root === undefined) return { entry: parseEntry(lineOf(entry, 'entry')) };
  if (entry !== undefined || root === undefined || !urls?.length)
    return fail(
      'configuration',
      'profile: expected either "entry", or "root" with "urls". Only Node reads "entryFile" and "rootFile"',
    );
  const line = lineOf(root, 'root');
  const policy = { minCosigners: minCosignersOf(profile), allowSimulated, allowTpmOnly, custody };
  const purpose = { kind: 'recover', fleet } as const;
  const learned = await learnFleet({
    ...replaced,
    root: line,
    urls,
    policy,
    purpose,
    trustStore: stores.trustStore(line),
  });
  return { entry: learned.trusted.entry, learned };
}
