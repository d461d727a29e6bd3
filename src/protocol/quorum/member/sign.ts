/** Signs a member's statements, and finds those that it has signed before. */
import { withChain } from '../../statements/chain.ts';
import { decodeMessage, encodeMessage, type Message, type MessageType } from '../../statements/message.ts';
import { matches, type Signed } from '../../statements/signed.ts';
import { verifyNodeStatement } from '../certificate.ts';
import { type Machine, perform } from '../effects.ts';
import type { Member } from '../requests.ts';

/** Signs a statement of this member with the identity key in its token. */
export function* signStatement<T extends MessageType>(
  member: Member,
  type: T,
  fields: Omit<Message<T>, 'fleet' | 'signer'>,
): Machine<Signed> {
  const message = { ...fields, fleet: member.fleet.id, signer: member.self } as unknown as Message<T>;
  const bytes = encodeMessage(type, message);
  return withChain({ bytes, signature: yield* perform('sign', { bytes }) }, member.chain);
}

/**
 * Returns a stored statement of this member if it has the expected fields. Checks its signature, so that the
 * member never sends a forged row of its store as its own statement.
 */
export function storedStatement<T extends MessageType>(
  member: Member,
  type: T,
  stored: Signed | undefined,
  expected: Partial<Message<T>>,
): Signed | undefined {
  if (stored === undefined || !matches(decodeMessage(type, stored.bytes), expected)) return undefined;
  const { signer } = verifyNodeStatement(type, stored, member.fleet, member.verify);
  return signer === member.self ? stored : undefined;
}
