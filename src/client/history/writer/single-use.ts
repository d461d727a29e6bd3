/**
 * Detects iterators and streams that are used twice. They yield nothing the second time, and a repeated
 * backup would take that for an empty history or item.
 */
import { fail } from '#protocol/base';

const begun = new WeakSet<object>();
const madeHere = new WeakSet<object>();

export const isSingleUse = (source: unknown): source is object =>
  typeof source === 'object' &&
  source !== null &&
  !madeHere.has(source) &&
  ['next', 'getReader', 'pipe'].some(
    (method) => typeof (source as Record<string, unknown>)[method] === 'function',
  );

/**
 * Marks an iterator or a stream as used.
 * @throws `malformed` if a backup has begun to read it before
 */
export function claim(source: unknown, what: string): void {
  if (!isSingleUse(source)) return;
  if (begun.has(source))
    fail('malformed', `the iterator or stream of ${what} is used up: make a new one each time`);
  begun.add(source);
}

/**
 * Marks an iterable as used, and watches the iterators that it returns.
 * @param onReuse called if the iterable returns the same iterator as before. That is no error, because a
 *   cursor may have rewound it.
 */
export function claimed<T>(
  given: Iterable<T> | AsyncIterable<T>,
  what: string,
  onReuse: () => void,
): Iterable<T> | AsyncIterable<T> {
  function noted<I extends object>(iterator: I): I {
    if (!Object.is(iterator, given) && begun.has(iterator)) onReuse();
    begun.add(iterator);
    return iterator;
  }
  claim(given, what);
  if (Symbol.asyncIterator in given)
    return { [Symbol.asyncIterator]: () => noted(given[Symbol.asyncIterator]()) };
  // Hermes lacks `Symbol.asyncIterator`, so an asynchronous iterable has neither symbol there.
  return Symbol.iterator in given ? { [Symbol.iterator]: () => noted(given[Symbol.iterator]()) } : given;
}

/**
 * Exempts an iterator that the SDK has just made from the check. It may legitimately be empty, as for an empty
 * folder.
 */
export function knownAsNew<T extends object>(iterator: T): T {
  madeHere.add(iterator);
  return iterator;
}
