/** Asks each member for a digest of the account's state (docs/spec/protocol.md, "Polls"). */
import { slotId } from '../../registration/slot.ts';
import { type Message, typeOf } from '../../statements/message.ts';
import { FOR_POLL } from '../requests.ts';
import { send, signQuery, verifiedStatements } from './calls.ts';
import type { Client, ClientMachine } from './effects.ts';

export type PollReport = Message<'node/poll'>;

/**
 * @returns the fresh reports, which may be fewer than a quorum; `unsupported` if a node runs a release without polls.
 *   Such a coordinator returns statuses, and such a member refuses the request as `malformed`.
 */
export function* fetchPoll(client: Client): ClientMachine<readonly PollReport[] | 'unsupported'> {
  const { said, refused, nonce } = yield* send(yield* signQuery(client, 'status', FOR_POLL));
  if (said.some(({ signed }) => typeOf(signed.bytes) === 'node/status')) return 'unsupported';
  if (refused.some(({ refusal }) => refusal.refused === 'malformed')) return 'unsupported';
  return verifiedStatements(client, 'node/poll', said, { slot: slotId(client.place), nonce });
}
