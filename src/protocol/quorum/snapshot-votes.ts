/**
 * Tells whether a registration was made after a fleet snapshot (docs/spec/restore.md, "The notice"). Each vote has the
 * sequence of its token, which only rises.
 */
import type { Fleet } from '../fleet/fleet.ts';
import { decodeMessage } from '../statements/message.ts';
import type { Certificate } from './restore-order.ts';

/** For each node, in the order of the fleet: the highest sequence among its votes in the snapshot, or 0. */
export type SnapshotVotes = readonly bigint[];

function sequencesIn(fleet: Fleet, { votes }: Certificate): readonly (bigint | undefined)[] {
  const decoded = votes.map(({ bytes }) => decodeMessage('node/register-vote', bytes));
  return fleet.nodes.map(({ id }) => decoded.find(({ signer }) => signer === id)?.sequence);
}

/** Returns `latest` raised to the sequences in one more verified certificate of the snapshot. */
export function withVotes(fleet: Fleet, latest: SnapshotVotes, certificate: Certificate): SnapshotVotes {
  return sequencesIn(fleet, certificate).map((sequence = 0n, site) => {
    const known = latest[site] ?? 0n;
    return sequence > known ? sequence : known;
  });
}

/** @returns undefined if the votes disagree, because one node may lie about its sequence */
export function isAfterSnapshot(
  fleet: Fleet,
  latest: SnapshotVotes,
  certificate: Certificate,
): boolean | undefined {
  const areLater = sequencesIn(fleet, certificate).flatMap((sequence, site) =>
    sequence === undefined ? [] : [sequence > (latest[site] ?? 0n)],
  );
  return new Set(areLater).size === 1 ? areLater[0] : undefined;
}
