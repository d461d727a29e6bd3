/**
 * Adapts responses for clients of release 0.2, which refuse a whole response if one statement in it has a
 * succession chain. To them a replaced node must look like a dead one.
 */
import type { Envelope } from '#protocol/api';
import type { Signed } from '#protocol/statements';

const isOriginal = (signed: Signed | undefined): boolean => signed?.chain === undefined;

/**
 * Leaves out all that successors signed. A certificate stays if a quorum of its votes is left. Without the
 * certificate of its registration, such a client reports that nodes are down, and changes nothing.
 */
export function withoutChains(
  {
    said,
    refused,
    votes,
    activeRegistration,
    lock,
    spares: _,
    withdrawals: __,
    copies: ___,
    restored: ____,
    imported: _____,
    ...rest
  }: Envelope,
  quorum: number,
): Envelope {
  const certificate = (all: readonly Signed[] | undefined) => {
    const left = all?.filter(isOriginal) ?? [];
    return left.length >= quorum || left.length === all?.length ? left : undefined;
  };
  const [attempted, registered, locked] = [votes, activeRegistration?.votes, lock].map(certificate);
  return {
    ...rest,
    said: said.filter(({ signed }) => isOriginal(signed)),
    refused: refused.filter(({ refusal }) => isOriginal(refusal.statement)),
    ...(attempted && { votes: attempted }),
    ...(activeRegistration &&
      registered && { activeRegistration: { ...activeRegistration, votes: registered } }),
    ...(locked && { lock: locked }),
  };
}

/**
 * A client of release 0.4 may take the replacement of a withdrawn spare for a fork. It then refuses a whole
 * certificate with that token's vote. So the vote is left out, if a quorum remains.
 */
export function withoutReplacements(
  whole: Envelope,
  quorum: number,
  isByReplacement?: (signed: Signed) => boolean,
): Envelope {
  const certificate = (all: readonly Signed[]) => {
    const left = all.filter((vote) => !isByReplacement?.(vote));
    return left.length >= quorum ? left : all;
  };
  const { activeRegistration, lock, withdrawals: _, ...rest } = whole;
  return {
    ...rest,
    ...(activeRegistration && {
      activeRegistration: { ...activeRegistration, votes: certificate(activeRegistration.votes) },
    }),
    ...(lock && { lock: certificate(lock) }),
  };
}
