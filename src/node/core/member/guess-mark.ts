/**
 * Computes the fingerprint (mark) that identifies a guess in the token's counters: the first 8 bytes of
 * HMAC-SHA256(tag secret, "holdfast/v1/token/guess" | 32 slot | 32 hash of the element), as u64.
 *
 * The token computes each mark, although a key in memory would save that call. With one dump of that memory,
 * an attacker could find two guesses with the same mark in 2^32 trials, and this member would vote for both
 * under one attempt number.
 */
import { concatBytes, type Id, idToBytes, utf8 } from '#protocol/base';
import type { Tag } from '../store/sealer.ts';

const LABEL = utf8('holdfast/v1/token/guess');

export async function guessMark(slot: Id, element: Id, tag: Tag): Promise<bigint> {
  const mac = await tag(concatBytes(LABEL, idToBytes(slot), idToBytes(element)));
  return new DataView(mac.buffer, mac.byteOffset, 8).getBigUint64(0);
}
