/**
 * Resends saved confirmations and activations that nodes have not yet acknowledged. Every operation of the client
 * begins with this.
 */

import { decodeMessage } from '../../statements/message.ts';
import { maxFaulty } from '../certificate.ts';
import { verifiedStatements } from './calls.ts';
import {
  type CallResult,
  type Client,
  type ClientMachine,
  loadPending,
  type PendingDeposit,
  perform,
  switchCoordinator,
  updatePending,
} from './effects.ts';
import { fetchStatus } from './status.ts';

/**
 * Sends the saved confirmation through one node after the other. (Attack: the first node relays right
 * guesses but drops their confirmations, until the guesses are used up.)
 *
 * @returns true if q nodes have acknowledged the confirmation, or none is saved
 */
export function* pushConfirmation(client: Client): ClientMachine<boolean> {
  const { confirmation } = yield* loadPending();
  if (confirmation === undefined) return true;
  const { slot, generation, digest, attempt } = decodeMessage('unlock/confirm', confirmation.confirm.bytes);
  for (let tries = 0; tries < client.fleet.nodes.length; tries += 1) {
    const { said, refused } = yield* perform('call', { call: { op: 'confirm', confirmed: confirmation } });
    const acks = verifiedStatements(client, 'node/confirmation-ack', said, {
      slot,
      generation,
      digest,
      attempt,
    });
    const done = acks.length >= client.fleet.quorum;
    if (done && refused.some(({ refusal }) => refusal.refused === 'locked')) {
      // A member that has signed a lock statement accepts the success only with these acknowledgements. Send
      // them through the next node too. (Attack: the first one does not pass them on.)
      yield* switchCoordinator();
      yield* perform('call', {
        call: { op: 'confirm', confirmed: { ...confirmation, acks: acks.map((ack) => ack.as) } },
      });
    }
    if (done || (yield* isObsolete(client, generation))) {
      yield* updatePending({ confirmation: undefined });
      return done;
    }
    yield* switchCoordinator();
  }
  return false;
}

/**
 * Tells whether the confirmation has become pointless: more than `maxFaulty` members signed a later generation, or
 * the registration has a lock certificate.
 */
function* isObsolete(client: Client, generation: number): ClientMachine<boolean> {
  const { reports, registration, locked } = yield* fetchStatus(client);
  if (locked && registration?.generation === generation) return true;
  return reports.filter((report) => report.generation > generation).length > maxFaulty(client.fleet);
}

/**
 * Sends an unfinished activation again, for the nodes that have not opened their shares.
 * @returns true if all nodes have opened their shares now, or nothing is saved
 */
export function* pushActivation(client: Client): ClientMachine<boolean> {
  const { deposit } = yield* loadPending();
  if (deposit?.votes === undefined) return true;
  const { said } = yield* sendActivation(deposit);
  const { digest } = decodeMessage('unlock/activate', deposit.activation.bytes);
  const acks = verifiedStatements(client, 'node/activation-ack', said, { digest, opened: true });
  if (acks.length < client.fleet.nodes.length) return false;
  yield* updatePending({ deposit: undefined }, deposit.told ? undefined : deposit);
  return true;
}

export function sendActivation({
  registration,
  votes = [],
  activation,
  copies,
}: PendingDeposit): ClientMachine<CallResult> {
  return perform('call', {
    call: {
      op: 'activate',
      activeRegistration: { registration, votes, activation },
      ...(copies && { copies }),
    },
  });
}
