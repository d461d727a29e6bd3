/**
 * The mark of a guess in the token's counters:
 *
 *   key  = HMAC-SHA256(tag secret, "holdfast/v1/token/guess")
 *   mark = the first 8 bytes of HMAC-SHA256(key, 32 slot | 32 hash of the element), as u64
 *
 * The key stays in memory, so that a vote waits for one call of the token less. It only has to be unknown to clients.
 * Whoever can read it can also call the token.
 */
import { createHmac, createSecretKey, type KeyObject } from 'node:crypto';
import { type Id, utf8 } from '../protocol/base/bytes.ts';
import type { Tag } from './store/sealer.ts';

const LABEL = utf8('holdfast/v1/token/guess');

/** @returns a function that marks guesses, and asks the token for the key until it has got it once */
export function guessMarks(tag: Tag): (slot: Id, element: Id) => Promise<bigint> {
  let key: KeyObject | undefined;
  return async (slot, element) => {
    key ??= createSecretKey(await tag(LABEL));
    return createHmac('sha256', key).update(slot, 'hex').update(element, 'hex').digest().readBigUInt64BE();
  };
}
