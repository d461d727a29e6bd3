/**
 * Clients of release 0.2 refuse a whole response if one statement in it has a chain. To them a replaced
 * node must look like a dead one.
 */
import type { Envelope, Signed } from '#protocol/formats';

const isOriginal = (signed: Signed | undefined): boolean => signed?.chain === undefined;

/**
 * Leaves out all that successors signed. A certificate stays if a quorum of its votes is left. Without the
 * certificate of its registration, such a client reports that nodes are down, and changes nothing.
 */
export function withoutChains(
  { said, refused, votes, standing, lock, spares: _, ...rest }: Envelope,
  quorum: number,
): Envelope {
  const certificate = (all: readonly Signed[] | undefined) => {
    const left = all?.filter(isOriginal) ?? [];
    return left.length >= quorum || left.length === all?.length ? left : undefined;
  };
  const [attempted, registered, locked] = [votes, standing?.votes, lock].map(certificate);
  return {
    ...rest,
    said: said.filter(({ signed }) => isOriginal(signed)),
    refused: refused.filter(({ refusal }) => isOriginal(refusal.statement)),
    ...(attempted && { votes: attempted }),
    ...(standing && registered && { standing: { ...standing, votes: registered } }),
    ...(locked && { lock: locked }),
  };
}
