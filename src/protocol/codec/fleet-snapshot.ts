/**
 * A snapshot: the records of a fleet, encrypted for its spares (docs/spec/restore.md). Each of several nodes writes
 * one part. The file has a line with the manifest, and then a line for each page.
 */
import { concatBytes, type Id, idToBytes, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import * as v from '../base/schema.ts';
import { type EntryFleet, fleetById, parseEntry } from '../fleet/entry.ts';
import type { Fleet } from '../fleet/fleet.ts';
import { verifyNodeStatement, weakQuorum } from '../quorum/certificate.ts';
import { REPORTED_ERA_MAX } from '../quorum/eras.ts';
import type { LostSlot, Proof } from '../quorum/record.ts';
import { COPY_BYTES } from '../registration/copy.ts';
import { WRAPPED_BYTES } from '../registration/sealed-share.ts';
import { INCARNATION_MAX } from '../statements/chain.ts';
import { type Message, typeOf } from '../statements/message.ts';
import { hash, type Verify } from '../statements/signed.ts';
import { decodeText, encodeText } from './json.ts';
import { proofParts } from './member-values.ts';
import { binary, id, NODES_MAX, point, signedStatement } from './values.ts';
import { WIRE_NAMES } from './wire-names.ts';

const SNAPSHOT_FORMAT = 'holdfast-snapshot/1';

/**
 * The encryption key of one snapshot part. It is sealed like a share, with a copy for each spare
 * (registration/copy.ts).
 */
export const sealedSnapshotKey = v.strictObject({
  from: point,
  wrapped: binary(WRAPPED_BYTES),
  recipients: v.list(
    v.strictObject({
      node: id,
      incarnation: v.int(1, INCARNATION_MAX),
      to: point,
      wrapped: binary(COPY_BYTES),
    }),
    1,
    NODES_MAX,
  ),
});
export type SealedSnapshotKey = v.Output<typeof sealedSnapshotKey>;

const part = v.strictObject({ key: sealedSnapshotKey, signed: signedStatement });
export const snapshotParts = v.list(part, 1, NODES_MAX);
export type SnapshotPart = v.Output<typeof part>;

/**
 * The first line of a snapshot. It includes the fleet entry, so that the snapshot can be verified without any other
 * file.
 */
const snapshotManifest = v.strictObject({
  format: v.literal(SNAPSHOT_FORMAT),
  entry: v.string(),
  fleet: id,
  parts: snapshotParts,
  readmitted: v.exactOptional(v.int(1, REPORTED_ERA_MAX)),
});

/** Makes the first line of the file. @param entry the line of the fleet entry */
export function encodeManifest(
  entry: string,
  fleet: Id,
  parts: readonly SnapshotPart[],
  readmitted: number,
): string {
  return encodeText(snapshotManifest, {
    format: SNAPSHOT_FORMAT,
    entry,
    fleet,
    parts,
    ...(readmitted > 0 && { readmitted }),
  });
}

/** Tells a snapshot from other files by its first line. */
export const isSnapshot = (firstLine: string): boolean =>
  firstLine.startsWith(`{"format":"${SNAPSHOT_FORMAT}"`);

/** Starts the digest of a part, which is a hash chain over its key and its pages. */
export const firstPartDigest = (key: SealedSnapshotKey): Id => hash(utf8(encodeText(sealedSnapshotKey, key)));
export const nextPartDigest = (before: Id, next: string): Id => hash(utf8(before + next));

const count = v.int(0, 0xffff_ffff);
const lostSlot = v.strictObject({ slot: id, generation: count, wrongGuesses: count });

/** The data of one slot in a page. */
export type PageItem = Proof & { readonly lost?: LostSlot };
export const pageItems: v.Schema<readonly PageItem[]> = v.array(
  v.renamed(WIRE_NAMES, v.strictObject({ ...proofParts, lost: v.exactOptional(lostSlot) })),
);

export interface VerifiedPart extends SnapshotPart, Message<'node/partial-snapshot'> {}

/**
 * Verifies the signature and the key of a part, but not its pages.
 * @throws `malformed`, and the errors of `verifyNodeStatement`
 */
export function verifyPart(fleet: Fleet, given: SnapshotPart, verify: Verify): VerifiedPart {
  const statement =
    typeOf(given.signed.bytes) === 'node/partial-snapshot'
      ? verifyNodeStatement('node/partial-snapshot', given.signed, fleet, verify)
      : { ...verifyNodeStatement('node/snapshot', given.signed, fleet, verify), lost: 0, unnamed: 0 };
  if (statement.first !== firstPartDigest(given.key))
    fail('malformed', 'the snapshot is damaged: a part has another key than its node signed');
  return { ...given, ...statement };
}

/**
 * Estimates how many records the snapshot lacks. Any n-q+1 nodes together have every acknowledged record, so the
 * estimate uses only the n-q+1 nodes that have lost the fewest records.
 */
function lostRecordsOf(fleet: Fleet, parts: readonly VerifiedPart[]): number {
  const byNode = new Map(parts.map(({ signer, lost }) => [signer, lost]));
  return Math.max(...[...byNode.values()].sort((a, b) => a - b).slice(0, weakQuorum(fleet)));
}

export interface FleetSnapshot {
  readonly digest: Id;
  readonly parts: readonly VerifiedPart[];
  /** When its earliest part began, in milliseconds since 1970. */
  readonly takenMs: number;
  /** About how many records the snapshot lacks. It is 0 only if none is missing. */
  readonly lostRecords: number;
  /** The HSM tokens that can decrypt every part. */
  readonly recipients: SealedSnapshotKey['recipients'];
}

/** @throws `malformed`, `no-quorum`, and the errors of `verifyNodeStatement` */
export function verifySnapshot(fleet: Fleet, given: readonly SnapshotPart[], verify: Verify): FleetSnapshot {
  const verified = given.map((unverified) => verifyPart(fleet, unverified, verify));
  const nodes = new Set(verified.map(({ signer }) => signer)).size;
  // Fewer than n-q+1 nodes could all have missed a registration that a quorum acknowledged.
  if (nodes < weakQuorum(fleet))
    fail('no-quorum', `a snapshot needs the records of ${weakQuorum(fleet)} different nodes`, { nodes });
  return {
    digest: hash(concatBytes(...given.map(({ signed }) => idToBytes(hash(signed.bytes))))),
    parts: verified,
    lostRecords: lostRecordsOf(fleet, verified),
    takenMs: 1000 * Math.min(...verified.map(({ time }) => Number(time))),
    recipients: (given[0]?.key.recipients ?? []).filter(({ to }) =>
      given.every(({ key }) => key.recipients.some((recipient) => hash(recipient.to) === hash(to))),
    ),
  };
}

export interface SnapshotPage {
  readonly part: VerifiedPart;
  readonly index: number;
  readonly page: string;
}

export interface SnapshotFile extends FleetSnapshot {
  readonly entryFleet: EntryFleet;
  /** The latest readmission that its nodes reported, if any. It is not signed. */
  readonly readmitted?: number | undefined;
  /**
   * The pages of all parts. Callers must read to the end, because the iterator throws `malformed` only at the end
   * of a damaged part.
   */
  readonly pages: AsyncIterable<SnapshotPage>;
}

/** @throws as `verifySnapshot` */
export async function readSnapshot(lines: AsyncIterable<string>, verify: Verify): Promise<SnapshotFile> {
  const iterator = lines[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> =>
    (await iterator.next()).value ?? fail('malformed', 'the snapshot is truncated');
  const manifest = decodeText(snapshotManifest, await nextLine(), 'the first line of the snapshot');
  const entryFleet = fleetById(parseEntry(manifest.entry), manifest.fleet, { allowSimulated: true });
  const snapshot = verifySnapshot(entryFleet.fleet, manifest.parts, verify);
  async function* pages(): AsyncGenerator<SnapshotPage> {
    for (const verifiedPart of snapshot.parts) {
      let digest = verifiedPart.first;
      for (let index = 0; index < verifiedPart.pages; index += 1) {
        const line = await nextLine();
        digest = nextPartDigest(digest, line);
        yield { part: verifiedPart, index, page: line };
      }
      if (digest !== verifiedPart.last)
        fail('malformed', 'the snapshot is damaged: a part is not what its node signed');
    }
  }
  return { ...snapshot, entryFleet, readmitted: manifest.readmitted, pages: pages() };
}
