/** Asks the nodes of a fleet, at their public URLs, to vote for the withdrawal of a spare. */

import { decodeText, encodeText, nodeStatement, signedStatement } from '#protocol/api';
import { fail, fromUtf8, HoldfastError, type Id } from '#protocol/base';
import type { EntryFleet, EntryNode } from '#protocol/fleet';
import { withoutSuccessors } from '#protocol/fleet';
import { matches, type Signed, verifyP256 } from '#protocol/statements';
import { readWithdrawal, verifyNodeStatement, type WithdrawalVotes } from '#protocol/votes';
import { Web } from './https.ts';

const ROUTE = '/v1/withdrawal';

export interface Voters extends Pick<EntryFleet, 'fleet' | 'nodes'> {
  /** The CA certificates for the nodes, in PEM. By default those that the system trusts. */
  readonly authority?: string | undefined;
}

/**
 * Asks all nodes except `site`, whose spare is being withdrawn.
 * @throws `no-quorum` with the cause at each node, unless those that answer make a quorum together with `site`
 */
async function askOthers<T>(
  { fleet, nodes, authority }: Voters,
  site: Id,
  ask: (web: Web, node: EntryNode) => Promise<T>,
): Promise<T[]> {
  await using web = new Web({ authority });
  const answers: T[] = [];
  const causes: string[] = [];
  const askOne = async (node: EntryNode): Promise<void> => {
    try {
      answers.push(await ask(web, node));
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      causes.push(`${node.name}: ${error.message}`);
    }
  };
  await Promise.all(nodes.filter(({ id }) => id !== site).map(askOne));
  if (answers.length + 1 < fleet.quorum)
    fail(
      'no-quorum',
      `${fleet.quorum - 1} of the other nodes must vote to withdraw a spare (${causes.sort().join('; ')})`,
    );
  return answers;
}

/**
 * Checks that enough of the other nodes answer, before the custodians come.
 * @throws `no-quorum`
 */
export async function requireVoters(voters: Voters, site: Id): Promise<void> {
  await askOthers(voters, site, (web, { url }) => web.get(`${url}/health`));
}

/**
 * Collects the other nodes' votes for a withdrawal. It is safe to repeat.
 * @param request the site's own vote
 * @returns a quorum of votes, which certifies the withdrawal
 */
export async function collectVotes(voters: Voters, request: Signed): Promise<WithdrawalVotes> {
  const wanted = readWithdrawal([request]);
  const others = await askOthers(voters, wanted.site, async (web, { id, url }) => {
    const answer = await web.post(url + ROUTE, 'application/json', encodeText(signedStatement, request));
    const { signed } = decodeText(nodeStatement, fromUtf8(answer), 'its answer');
    // Verify the vote without the entry's lists of successor tokens, because the entry may be older than that
    // node's own withdrawals.
    const vote = verifyNodeStatement('node/withdrawal', signed, withoutSuccessors(voters.fleet), verifyP256);
    return matches({ ...wanted, signer: id }, vote)
      ? signed
      : fail('not-signed', 'it answers with another vote');
  });
  return [request, ...others].slice(0, voters.fleet.quorum);
}
