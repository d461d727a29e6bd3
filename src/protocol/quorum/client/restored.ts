/**
 * Finds out whether the fleet was restored from a snapshot, and when that snapshot was taken (docs/spec/restore.md,
 * "The notice").
 */
import type { Id } from '../../base/bytes.ts';
import { tryVerify } from '../../statements/signed.ts';
import { verifyNodeStatement, weakQuorum } from '../certificate.ts';
import type { SiteToken } from '../restore-order.ts';
import type { SnapshotVotes } from '../snapshot-votes.ts';
import { send, signQuery } from './calls.ts';
import { type CallResult, type Client, type ClientMachine, switchCoordinator } from './effects.ts';

export interface Restore {
  readonly tokens: readonly SiteToken[];
  /** When the snapshot was taken. Nodes that survived never saw it, so they know neither this time nor `votes`. */
  readonly takenMs: number | undefined;
  readonly votes: SnapshotVotes | undefined;
}

/** A restore as one node has signed it. */
type Claim = Restore & { readonly signer: Id };

export const isSameRestore = (first: Pick<Restore, 'tokens'>, other: Pick<Restore, 'tokens'>): boolean =>
  JSON.stringify(first.tokens) === JSON.stringify(other.tokens);

/** @returns undefined unless a member has signed it */
export function readRestored(
  { fleet, verify }: Client,
  { restored, imported }: Pick<CallResult, 'restored' | 'imported'>,
): Claim | undefined {
  const stated = restored && tryVerify(() => verifyNodeStatement('node/restored', restored, fleet, verify));
  if (stated === undefined) return undefined;
  const { signer, tokens, taken } = stated;
  const snapshot = imported && tryVerify(() => verifyNodeStatement('node/imported', imported, fleet, verify));
  const votes = snapshot && isSameRestore(snapshot, stated) ? snapshot.sequences : undefined;
  return { signer, tokens, takenMs: taken > 0 ? 1000 * taken : undefined, votes };
}

/**
 * Tries other coordinators until more than `maxFaulty` nodes have confirmed the restore. (Attack: a coordinator
 * invents one, and the owner spends guesses on earlier passcodes.)
 */
export function* confirmRestore(client: Client, first: Claim): ClientMachine<Restore | undefined> {
  const claims = new Map([[first.signer, first]]);
  const isConfirmed = (): boolean => claims.size >= weakQuorum(client.fleet);
  for (let tries = 0; tries < client.fleet.nodes.length; tries += 1) {
    if (isConfirmed() && [...claims.values()].some(({ takenMs }) => takenMs !== undefined)) break;
    yield* switchCoordinator();
    const claim = readRestored(client, yield* send(yield* signQuery(client, 'status')));
    if (claim && isSameRestore(claim, first)) claims.set(claim.signer, claim);
  }
  if (!isConfirmed()) return undefined;
  const all = [...claims.values()];
  return {
    tokens: first.tokens,
    takenMs: unanimous(all.map(({ takenMs }) => takenMs)),
    votes: unanimous(all.map(({ votes }) => votes)),
  };
}

/** @returns the common value of all defined entries; undefined if they differ */
function unanimous<T extends number | SnapshotVotes>(values: readonly (T | undefined)[]): T | undefined {
  const known = values.filter((value) => value !== undefined);
  return new Set(known.map(String)).size === 1 ? known[0] : undefined;
}
