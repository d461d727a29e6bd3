/**
 * Finds how long it takes until the next guess is counted, from what members sign (member/guess-delay.ts). At
 * most n-q members lie, so the (n-q+1)-th largest value is at most what an honest member says: liars cannot
 * make a person wait. If they report too little, the next guess is refused again, which costs nothing.
 */

import { slotId } from '../../registration/slot.ts';
import type { Message } from '../../statements/message.ts';
import { ifAnswered, send, signQuery, verifiedStatements } from './calls.ts';
import type { Client, ClientMachine } from './effects.ts';
import { credibleMax } from './status.ts';

type Wait = Message<'node/wait'>;

/** Returns the time to wait in milliseconds. It is 0 unless more than `maxFaulty` members report a delay. */
export function credibleDelayMs({ fleet }: Client, waits: readonly Wait[]): number {
  const reported = waits.map((wait) => wait.waitMs);
  return credibleMax(reported, fleet);
}

/**
 * @returns milliseconds; 0 if the next guess is counted now, or if no node answers: a fleet of release 0.1 does
 *   not know this request
 */
export function* fetchGuessDelay(client: Client): ClientMachine<number> {
  if (client.place.method.kind !== 'passcode') return 0;
  const reply = yield* ifAnswered(send(yield* signQuery(client, 'wait')));
  if (reply === undefined) return 0;
  const expected = { slot: slotId(client.place), nonce: reply.nonce };
  return credibleDelayMs(client, verifiedStatements(client, 'node/wait', reply.said, expected));
}
