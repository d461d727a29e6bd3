/** Helpers for the client's state machines: they sign a request, and verify the statements in the reply. */
import { type Id, NO_ID } from '../../base/bytes.ts';
import { HoldfastError } from '../../base/errors.ts';
import { slotId } from '../../registration/slot.ts';
import type { Message, MessageType, Operation } from '../../statements/message.ts';
import { matches, type Signed } from '../../statements/signed.ts';
import { tryVerifyFrom } from '../certificate.ts';
import { type Call, type CallResult, type Client, type ClientMachine, perform } from './effects.ts';

/** The reply to a call, with the nonce of its request. Statements that name the nonce are no replay. */
export type FreshReply = CallResult & { readonly nonce: Uint8Array };

interface SignedCall {
  readonly call: Call;
  readonly nonce: Uint8Array;
}

type QueryOperation = Extract<Operation, 'status' | 'events' | 'wait' | 'owners' | 'nonce'>;

/**
 * Signs a request that only reads, and so names no registration.
 * @param generation see `FOR_DEPOSIT`, `FROM_QUORUM`, `FOR_POLL` and `DETAILED_FEED`
 */
export function* signQuery(client: Client, op: QueryOperation, generation = 0): ClientMachine<SignedCall> {
  const slot = slotId(client.place);
  const fields = { operation: op, slot, generation, digest: NO_ID, attempt: 0, body: NO_ID };
  const { request, nonce } = yield* perform('request', fields);
  return { call: { op, request }, nonce };
}

export function* send({ call, nonce }: SignedCall): ClientMachine<FreshReply> {
  return { ...(yield* perform('call', { call })), nonce };
}

/** A verified statement. `as` is its signed form, which can be forwarded as proof. */
export type Verified<T extends MessageType> = Message<T> & { readonly as: Signed };

/**
 * Returns the statements that verify and have the expected fields, at most one for each node. Ignores all
 * others. (Attack: a coordinator repeats one node's statement until it looks like a quorum's.)
 */
export function verifiedStatements<T extends MessageType>(
  { fleet, verify }: Client,
  type: T,
  statements: CallResult['said'],
  expected: Partial<Message<T>>,
): Verified<T>[] {
  const byNode = new Map<Id, Verified<T>>();
  for (const { node, signed } of statements) {
    const message = tryVerifyFrom(type, signed, node, fleet, verify);
    if (message !== undefined && !byNode.has(node)) byNode.set(node, { ...message, as: signed });
  }
  return [...byNode.values()].filter((message) => matches<Message<T>>(message, expected));
}

/**
 * Runs a state machine, and returns undefined if it throws a HoldfastError other than `alarm`. Use it when the
 * caller already has a result, which must survive an outage or an expired access token. (Argon2id can take longer
 * on a slow phone than an access token is valid. A person who does not learn that the passcode was wrong would make
 * the same guess again.)
 */
export function* ifAnswered<T>(machine: ClientMachine<T>): ClientMachine<T | undefined> {
  try {
    return yield* machine;
  } catch (error) {
    if (error instanceof HoldfastError && error.code !== 'alarm') return undefined;
    throw error;
  }
}
