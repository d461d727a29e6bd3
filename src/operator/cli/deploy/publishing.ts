/** Publishes a deployment's fleet entry, with the custodians at this terminal. */

import type { Change } from '#protocol/attestation';
import { fail, HoldfastError, idFromBytes, type Secret, systemRandom } from '#protocol/base';
import { fetchApproval } from '../../appliance/wait-proof.ts';
import type { ShareFile } from '../../ceremony/cards/share-files.ts';
import { Web } from '../../clients/https.ts';
import type { Context } from '../../deployment/ceremonies/later-ceremonies.ts';
import { LOGGED_ROLES } from '../../deployment/deployment.ts';
import { publisherOf } from '../../deployment/fleet-lineage/links.ts';
import { APPROVE, OPERATOR_CONFIG } from '../../deployment/layout.ts';
import { proposalsOf } from '../../deployment/logged/operator-files.ts';
import { readPartners } from '../../deployment/logged/partners.ts';
import { readLogAccess } from '../../publish/log-access.ts';
import { publish } from '../../publish/publish.ts';
import { runWithCards } from '../operator/run-publishing.ts';

/** Restores a token's PIN from the custodians' cards. @param folders where the token's share files are */
export type AskCards = (wanted: ShareFile, folders: readonly string[]) => Promise<Secret<string>>;

export async function isApproved(
  { deployment, ceremonies }: Pick<Context, 'deployment' | 'ceremonies'>,
  change: Change,
): Promise<boolean> {
  const log = readLogAccess(publisherOf(deployment).at(OPERATOR_CONFIG));
  try {
    await fetchApproval(log, ceremonies.changeId(change), idFromBytes(systemRandom(32)));
    return true;
  } catch (error) {
    if (error instanceof HoldfastError && error.code === 'not-allowed') return false;
    throw error;
  }
}

/**
 * Checks that the witness and cosigners are ready, so that custodians do not come in vain.
 * @returns what they must do first, if anything
 */
export async function partnersObstacle(context: Context): Promise<string | undefined> {
  const { deployment, ceremonies, release } = context;
  for (const { change } of proposalsOf(deployment, ceremonies, release))
    if (!(await isApproved(context, change))) return APPROVE;
  const answers = readPartners(deployment).cosigners.map(async ({ url, authority }) => {
    await using web = new Web({ authority, who: 'the cosigner' });
    return await web.get(`${url}/ready`);
  });
  await Promise.any(answers).catch(({ errors: [first] }: AggregateError) =>
    fail('unreachable', `a cosigner must join and start: ${first.message}`),
  );
  return undefined;
}

export function publishWithCards({ deployment, ceremonies }: Context, askCards: AskCards): Promise<void> {
  return runWithCards({ config: deployment.at(OPERATOR_CONFIG) }, publish, () =>
    askCards(ceremonies.custodyOf(LOGGED_ROLES.publishing[0]), [ceremonies.folder]),
  );
}
