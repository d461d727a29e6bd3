/**
 * Asks the members of this fleet which owner keys the account has here. The client shows their signed answers to
 * the members of another fleet, in which the account is to be created (member/admission.ts). That fleet accepts an
 * answer if more than `maxFaulty` members agree on it.
 */

import { slotId } from '../../registration/slot.ts';
import { decodeMessage } from '../../statements/message.ts';
import type { Signed } from '../../statements/signed.ts';
import { weakQuorum } from '../certificate.ts';
import { haveSameOwners } from '../proofs.ts';
import { ifAnswered, send, signQuery, verifiedStatements } from './calls.ts';
import { type Client, type ClientMachine, switchCoordinator } from './effects.ts';

/** @returns an empty list if too few members say the same */
export function* fetchOwners(client: Client): ClientMachine<readonly Signed[]> {
  const slot = slotId(client.place);
  const enough = weakQuorum(client.fleet);
  for (let tries = 0; tries < client.fleet.nodes.length; tries += 1) {
    const reply = yield* ifAnswered(send(yield* signQuery(client, 'owners')));
    if (reply === undefined) return [];
    const statements = verifiedStatements(client, 'node/owners', reply.said, { slot });
    const agreeing = statements
      .map((statement) => statements.filter((other) => haveSameOwners(statement, other)))
      .find(({ length }) => length >= enough);
    if (agreeing !== undefined) return agreeing.slice(0, enough).map((answer) => answer.as);
    yield* switchCoordinator();
  }
  return [];
}

/** @returns undefined if too few members say the same */
export function* fetchHasOwner(client: Client): ClientMachine<boolean | undefined> {
  const [statement] = yield* fetchOwners(client);
  return statement && decodeMessage('node/owners', statement.bytes).owners.length > 0;
}
