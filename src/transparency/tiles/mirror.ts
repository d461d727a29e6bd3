/**
 * The messages between a log and a mirror in `add-entries` (c2sp.org/tlog-mirror). The witness sends it
 * (src/transparency/witness/log/cosigners.ts).
 *
 *   request   u16 length, origin | u64 start | u64 size | u16 length, ticket | packages
 *   package   ( u16 length, leaf ) up to the next multiple of 256 | u8 count | hashes of a subtree proof
 *   202, 409  three lines: the size of a pending checkpoint, the first missing leaf, a ticket in base64
 */

import { concatBytes, fail, fromBase64, utf8 } from '#protocol/base';
import { u64 } from '#protocol/fields';
import { type HashReader, parseDecimal, subtreeProof } from '#protocol/tlog';
import { encodeEntries, TILE_WIDTH } from './tile.ts';

/** A mirror's progress in storing a tree. */
export interface MirrorInfo {
  readonly size: number;
  /** The index of the first leaf that it lacks. */
  readonly next: number;
  /** An opaque value that the next request must send back to the mirror. */
  readonly ticket: Uint8Array;
}

/** The leaves [start, end) of the subtree that the next package completes. */
export function nextPackage({ size, next }: MirrorInfo): { readonly start: number; readonly end: number } {
  const start = next - (next % TILE_WIDTH);
  return { start, end: Math.min(start + TILE_WIDTH, size) };
}

/**
 * Makes the request that continues an upload. It has at most one package, because 256 leaves can take 16 MiB.
 * @param leaves all leaves of the tree
 */
export async function formatAddEntries(
  origin: string,
  info: MirrorInfo,
  leaves: readonly Uint8Array[],
  read: HashReader,
): Promise<Uint8Array> {
  const { size, next, ticket } = info;
  const head = concatBytes(
    encodeEntries([utf8(origin)]),
    u64.write(BigInt(next)),
    u64.write(BigInt(size)),
    encodeEntries([ticket]),
  );
  if (next === size) return head;
  const { start, end } = nextPackage(info);
  const proof = await subtreeProof(start, end, size, read);
  return concatBytes(head, encodeEntries(leaves.slice(next, end)), Uint8Array.of(proof.length), ...proof);
}

/** @throws `malformed` */
export function parseMirrorInfo(text: string): MirrorInfo {
  const [, size = '', next = '', ticket = ''] =
    /^(.*)\n(.*)\n(.*)\n$/.exec(text) ?? fail('malformed', 'expected three lines from a mirror');
  return {
    size: parseDecimal(size, 'the size at a mirror'),
    next: parseDecimal(next, 'the next entry of a mirror'),
    ticket: fromBase64(ticket),
  };
}
