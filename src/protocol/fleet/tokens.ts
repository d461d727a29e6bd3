/**
 * Reads from a fleet entry each node's former, active and spare HSM tokens (docs/spec/formats.md, "Fleet entry"). A
 * node's own keys in the entry are those of its first token.
 */
import { type Id, toBase64url } from '../base/bytes.ts';
import { encodeMessage } from '../statements/message.ts';
import type { EntryFleet, EntryNode, EntrySuccession } from './entry.ts';
import { incarnationInForce } from './entry-successions.ts';

type EntryToken = Pick<EntryNode, 'identityKey' | 'sealingKey' | 'token' | 'attestation'>;

export function successionOf(
  { successions }: Pick<EntryFleet, 'successions'>,
  { id }: Pick<EntryNode, 'id'>,
): EntrySuccession | undefined {
  return successions?.find(({ node }) => node === id);
}

/** All tokens of a node, by incarnation. The token after the active one is the spare. */
export function tokensOf(fleet: EntryFleet, node: EntryNode): readonly EntryToken[] {
  return [node, ...(successionOf(fleet, node)?.tokens ?? [])];
}

export function withdrawnOf(
  fleet: Pick<EntryFleet, 'successions'>,
  node: Pick<EntryNode, 'id'>,
): NonNullable<EntrySuccession['withdrawn']> {
  return successionOf(fleet, node)?.withdrawn ?? [];
}

/**
 * Returns how many spares a node may have withdrawn. A site may have certified a proposed replacement without
 * any entry saying so, so those count too.
 */
export function possibleWithdrawalsOf(fleet: EntryFleet, node: EntryNode): number {
  const { withdrawn = [], replaceable = [] } = successionOf(fleet, node) ?? {};
  return new Set([...withdrawn.map(({ sealingKey }) => sealingKey), ...replaceable].map(toBase64url)).size;
}

/** Lists all tokens of a fleet, including withdrawn ones. Each is a copy of its node with the token's keys. */
export function namedTokensOf(fleet: EntryFleet): readonly EntryNode[] {
  return fleet.nodes.flatMap((node) =>
    [...tokensOf(fleet, node), ...withdrawnOf(fleet, node)].map((token) => ({
      ...node,
      attestation: undefined,
      ...token,
    })),
  );
}

/** Returns how often the node's token was replaced. This equals the number (incarnation) of its active token. */
export function replacementsOf(fleet: Pick<EntryFleet, 'successions'>, node: Pick<EntryNode, 'id'>): number {
  const succession = successionOf(fleet, node);
  return succession ? incarnationInForce(succession) : 0;
}

/**
 * Whether the node's active token does not sign the entry. The fleet's `absent` list refers to first tokens
 * only, so that earlier releases treat a replaced node as a dead one.
 */
export function isAbsent(fleet: EntryFleet, node: Pick<EntryNode, 'id'>): boolean {
  return replacementsOf(fleet, node) > 0
    ? successionOf(fleet, node)?.absent === true
    : (fleet.absent ?? []).some((absent) => absent.node === node.id);
}

/** The value of `lacking` in `node/takeover` if the successor cannot know which shares an earlier token has. */
export const LACKING_UNKNOWN = 0xffff_ffff;

/** Returns the statement that a replaced token signs after its sealing key is destroyed. */
export function destroyedStatement(
  fleet: Id,
  signer: Id,
  { incarnation, sealingKey }: { readonly incarnation: number; readonly sealingKey: Uint8Array },
): Uint8Array {
  return encodeMessage('node/destroyed', { fleet, signer, incarnation, sealingKey });
}
