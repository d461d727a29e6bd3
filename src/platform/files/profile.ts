/**
 * Parses profile.json, which tells a device which fleet to trust and where to sign in (docs/reference/profile.md).
 */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fail, parseJsonFile, withoutInvisible } from '#protocol/base';
import * as v from '#protocol/schema';
import { readText } from './saved-files.ts';

/** An OpenID provider (docs/integrate/exchange.md). */
const openId = v.strictObject({
  issuer: v.url(),
  clientId: v.pipe(v.string(), v.minLength(1)),
  scope: v.optional(v.string(), 'openid offline_access'),
  exchange: v.exactOptional(v.url()),
  audience: v.exactOptional(v.nonEmptyText()),
  subjectClaim: v.exactOptional(v.nonEmptyText()),
  clientSecret: v.exactOptional(v.nonEmptyText()),
  caFile: v.exactOptional(v.string()),
});

const commonFields = {
  /**
   * A certification authority for the nodes' web addresses that the system does not know. For development.
   */
  caFile: v.exactOptional(v.string()),
  /** The issuer of access tokens: an account service that answers at `/login`, or an OpenID provider. */
  accounts: v.lazy((value) => (typeof value === 'object' ? openId : v.url())),
  /** The address of the web client, which adds and uses passkeys. */
  webClient: v.exactOptional(v.pipe(v.url(), v.regex(/^https?:/i))),
  /** For apps that connect with the same file (client/vault/fleet-keys/profile.ts). */
  passkeyOrigins: v.exactOptional(v.array(v.string())),
  tenant: v.pipe(v.string(), v.minLength(1), v.maxLength(64)),
  /** Accepts software tokens. */
  allowSimulated: v.boolean(),
};
/** A profile that pins a fleet entry. Whoever provides that entry decides which fleet this device trusts. */
const pinned = v.strictObject({ entryFile: v.string(), ...commonFields });
/**
 * A profile that pins a root (docs/spec/transparency.md). The device downloads the fleet's keys from the nodes, and
 * trusts them if they verify under that root.
 */
const overTheAir = v.strictObject({
  /** root.json, of any version. */
  rootFile: v.string(),
  /** Nodes to ask first. Later the nodes of the last verified entry are asked too. */
  urls: v.pipe(v.array(v.pipe(v.url(), v.regex(/^https:/i))), v.minLength(1), v.maxLength(64)),
  /**
   * How many cosigners must have cosigned the log. Default one. With none, operator and witness together
   * could publish keys that nobody else sees.
   */
  minCosigners: v.exactOptional(v.int(0, 32)),
  /** Another name for `minCosigners`, as in root.json. */
  thirdParties: v.exactOptional(v.int(0, 32)),
  allowTpmOnly: v.exactOptional(v.boolean()),
  custody: v.exactOptional(v.literal('tpm')),
  ...commonFields,
});
/**
 * Whether a profile pins an entry. The schema is chosen by this key, so that an error can say what is wrong
 * with that form.
 */
const isPinned = (value: unknown): boolean => Object.hasOwn(value ?? {}, 'entryFile');

/** Returns the profile's schema with additional keys, for the form in which a device stores it. */
export function profileWith<T extends Record<string, v.Schema>>(more: T) {
  return v.lazy((value) =>
    isPinned(value)
      ? v.strictObject({ ...pinned.entries, ...more })
      : v.strictObject({ ...overTheAir.entries, ...more }),
  );
}

export const publishedSchema = profileWith({});
export type PublishedProfile = v.Output<typeof publishedSchema>;

/** @throws `configuration` */
export function parseAs<T>(schema: v.Schema<T>, text: string, file: string): T {
  const value = parseJsonFile(text, file);
  const read = v.examine(schema, value);
  return read.success
    ? read.output
    : fail('configuration', `${file}: ${v.describeIssue(v.likeliestCause(read.issues), 'the file')}`);
}

export function parsePublishedProfile(text: string, file: string): PublishedProfile {
  const profile = parseAs(publishedSchema, text, file);
  const { tenant } = profile;
  if (withoutInvisible(tenant).trim() !== tenant)
    fail('configuration', `${file}: tenant: "${tenant}" has a space around it, or an invisible character`);
  return profile;
}

/**
 * Reads a profile, and makes the paths of the files beside it absolute, because later commands run in other
 * folders.
 * @throws `configuration`
 */
export async function readPublishedProfile(file: string): Promise<PublishedProfile> {
  const located = <T extends object>(part: T): T => {
    const names = Object.entries(part).filter(([key]) => key.endsWith('File'));
    const paths = names.map(([key, name]) => [key, resolve(dirname(file), name)] as const);
    return { ...part, ...Object.fromEntries(paths.filter(([, path]) => existsSync(path))) };
  };
  const profile = located(parsePublishedProfile(readText(file), file));
  const { accounts } = profile;
  return typeof accounts === 'string' ? profile : { ...profile, accounts: located(accounts) };
}
