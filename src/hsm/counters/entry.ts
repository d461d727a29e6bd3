/**
 * The counters of one slot in the token, and the rule for changing them.
 *
 *   entry = 12 tag | u32 voted | u32 active | u32 tried | u32 cleared | u8 locked | u64 guess          37 bytes
 *   key   = u32 prefix | 12 tag
 *         = HMAC-SHA256(tag secret, "holdfast/v1/token/slot" | 16 store id | 32 slot), cut to 16 bytes
 *
 * The prefix selects the page, and the tag names the slot in it. Both are keyed, so the contents of a token
 * identify no account.
 */
import { fail } from '#protocol/base';
import type { Counters } from '#protocol/votes';

export const TAG_BYTES = 12;
export const KEY_BYTES = 4 + TAG_BYTES;
const COUNTERS_BYTES = 25;
export const ENTRY_BYTES = TAG_BYTES + COUNTERS_BYTES;
/** Length of an entry in the journal, which has the prefix too. */
export const JOURNAL_ENTRY_BYTES = KEY_BYTES + COUNTERS_BYTES;

const MAX = 0xffff_ffff;
const NUMBERS = ['voted', 'active', 'tried', 'cleared'] as const;

/** @throws `malformed` if a value does not fit into 32 bits. Counters never wrap around. */
export function encodeCounters(counters: Counters): Uint8Array {
  const out = new Uint8Array(COUNTERS_BYTES);
  const view = new DataView(out.buffer);
  for (const [i, name] of NUMBERS.entries()) {
    const value = counters[name];
    if (!(Number.isInteger(value) && value >= 0 && value <= MAX))
      fail('malformed', 'a counter is not an unsigned 32-bit integer', { name, value });
    view.setUint32(4 * i, value);
  }
  out[16] = counters.locked ? 1 : 0;
  view.setBigUint64(17, counters.guess);
  return out;
}

/** @param at offset of the 25 bytes */
export function decodeCounters(bytes: Uint8Array, at: number): Counters {
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, COUNTERS_BYTES);
  return {
    voted: view.getUint32(0),
    active: view.getUint32(4),
    tried: view.getUint32(8),
    cleared: view.getUint32(12),
    locked: view.getUint8(16) !== 0,
    guess: view.getBigUint64(17),
  };
}

/**
 * Returns the counter that would go backwards, if any. `tried`, `cleared` and `locked` belong to the
 * active generation, so they are only compared within one generation. An attempt of one generation can
 * never change the counters of another.
 */
export function decrease(from: Counters, to: Counters): keyof Counters | undefined {
  if (to.voted < from.voted) return 'voted';
  if (to.active !== from.active) return to.active < from.active ? 'active' : undefined;
  if (to.tried < from.tried) return 'tried';
  if (to.cleared < from.cleared) return 'cleared';
  // Each attempt number belongs to one guess. If the guess could change, the member would vote for two.
  if (to.tried === from.tried && to.guess !== from.guess) return 'guess';
  // A lock may be lifted only together with a change of `cleared`: a success that a quorum acknowledged
  // cancels a member's vote for a lock that got no certificate (quorum/member/confirm.ts).
  return from.locked && !to.locked && to.cleared === from.cleared ? 'locked' : undefined;
}

/**
 * Whether a commit makes a slot empty again. The store allows that only in quarantine, when nobody relies on the
 * token's counts.
 */
export const isReset = (counters: Counters): boolean => encodeCounters(counters).every((byte) => byte === 0);

/** Returns the index of the page that holds a key. The pages divide the hash space into equal parts. */
export function pageOf(key: Uint8Array, pages: number): number {
  const prefix = new DataView(key.buffer, key.byteOffset, 4).getUint32(0);
  return Math.floor((prefix * pages) / 2 ** 32);
}

/** Encodes a tag as a map key, one character per byte. */
export const tagOf = (bytes: Uint8Array, at = 0): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset + at, TAG_BYTES).toString('latin1');
