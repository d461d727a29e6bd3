/**
 * Remembers which provider the exchange has used for each issuer name (`iss`), and refuses a change that the
 * configuration does not confirm. An account is identified by issuer and subject. So a new provider's user
 * "42" would otherwise get the account of the old provider's user "42".
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readConfiguration, writeAtomically } from '#platform/system';
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';
import type { Config } from './config.ts';
import { issuerOf } from './exchange.ts';

const FILE = 'providers.json';

const knownProvider = v.strictObject({
  /** `iss` of the access tokens. */
  name: v.string(),
  provider: v.string(),
  subjectFrom: v.optional(v.string()),
});
type KnownProvider = v.Output<typeof knownProvider>;

/**
 * Records the configured provider. The first configuration for an issuer name is trusted.
 * @param warn called if it cannot be recorded. Earlier releases ran from a read-only folder.
 * @throws `configuration` if the provider or the claim has changed, and nothing confirms that
 */
export function rememberProvider(config: Config, warn: (message: string) => void): void {
  const file = join(config.dataDir, FILE);
  const all = existsSync(file) ? readConfiguration(file, v.array(knownProvider)).value : [];
  const now = { name: issuerOf(config), provider: config.issuer, subjectFrom: config.signAs.subjectFrom };
  const before = all.find(({ name }) => name === now.name);
  if (before !== undefined) {
    if (before.provider === now.provider && before.subjectFrom === now.subjectFrom) return;
    requireChoice(before, config);
  }
  try {
    writeAtomically(file, JSON.stringify([...all.filter(({ name }) => name !== now.name), now]));
  } catch (error) {
    if (before !== undefined) throw error;
    warn(
      `${file} cannot be written (${(error as Error).message}), so a change of the provider will go unnoticed`,
    );
  }
}

/**
 * Throws unless the configuration confirms the change of provider or claim. A setting left over from an
 * earlier change does not count.
 */
function requireChoice(before: KnownProvider, { issuer, signAs }: Config): void {
  const namesNewClaim = signAs.subjectFrom !== undefined && signAs.subjectFrom !== before.subjectFrom;
  if (namesNewClaim) return;
  if (signAs.subjectFrom !== before.subjectFrom)
    fail(
      'configuration',
      `signAs.subjectFrom was "${before.subjectFrom}", and is missing now, so people could get each other's accounts. Set it again, or name the claim that takes its place`,
    );
  if (signAs.sameSubjectsAs !== before.provider)
    fail(
      'configuration',
      `the accounts of ${before.name} belong to the users of ${before.provider}, but issuer is now ${issuer}, whose users could get them. ` +
        `Set signAs.subjectFrom to a new claim that has each user's old subject. If everybody keeps their subject, set signAs.sameSubjectsAs to "${before.provider}"`,
    );
}
