/**
 * Opens the counter bank of a token. It takes the bank from any other process, proves the contents, removes what a
 * crash left, and begins a new start.
 */
import { toHex } from '../../../protocol/base/bytes.ts';
import { alarm, fail } from '../../../protocol/base/errors.ts';
import { Bank } from './bank.ts';
import { Inside, type InsideOptions } from './inside.ts';
import { type Claim, needsStart, sweep, takeOwnership } from './owner.ts';
import { type Proven, prove } from './proof.ts';
import type { Shelf } from './shelf.ts';

/**
 * Reads and proves the bank without changing it or taking ownership.
 * @throws `token-unsuitable` naming what is missing
 */
export function inspectBank(shelf: Shelf): Proven {
  return prove(shelf.findAll().flatMap(({ whole }) => whole ?? []));
}

/**
 * @throws `token-unsuitable` if the proof fails; `alarm` if the token has older counters than this process knows, or
 *   another owner
 */
export function openBank(shelf: Shelf, options: Claim & InsideOptions = {}): Bank {
  const { knownSequence = 0n } = options;
  const named = shelf.findAll('root').find(({ whole }) => whole !== undefined)?.whole?.bank;
  if (named === undefined) fail('token-unsuitable', 'the counters in the token are not proven: there is no complete root object');
  const owner = takeOwnership(shelf, named, options);
  const found = shelf.findAll();
  const proven = prove(found.flatMap(({ whole }) => whole ?? []));
  if (proven.sequence < knownSequence) {
    alarm('the token holds older counters than this process has seen', { found: `${proven.sequence}`, known: `${knownSequence}` });
  }
  const handles = new Map(found.flatMap(({ handle, whole }) => (whole === undefined ? [] : [[toHex(whole.seal), handle] as const])));
  for (const { handle, whole } of found) {
    if (whole === undefined || (whole.kind !== 'owner' && !proven.used.has(toHex(whole.seal)))) sweep(shelf, handle);
  }
  const tornFound = found.filter(({ whole }) => whole === undefined).length;
  const bank = new Bank(new Inside(shelf, { proven, owner, handles }, options), proven, { knownSequence, tornFound });
  if (needsStart(options, proven.sequence)) bank.restart(0n);
  return bank;
}
