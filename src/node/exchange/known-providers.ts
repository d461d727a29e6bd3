/**
 * Remembers whose users the exchange has signed for under each name, and refuses a change that the configuration
 * does not confirm. An account belongs to a name and a subject. So a new provider's user "42" would otherwise get
 * the account of the old provider's user "42".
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
 * It believes the first configuration that it sees for a name.
 * @param warn called if that cannot be recorded. Earlier releases ran from a folder that is only readable.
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

/** A setting that is left from an earlier change confirms nothing. */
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
