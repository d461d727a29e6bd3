/** An iterator or a stream gives nothing the second time. A repeated backup would take that for an empty history or item. */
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

/** @throws `malformed` if a backup has begun to read it before */
export function claim(source: unknown, what: string): void {
  if (!isSingleUse(source)) return;
  if (begun.has(source))
    fail('malformed', `the iterator or stream of ${what} is used up: make a new one each time`);
  begun.add(source);
}

/** @param onReuse called if a cursor gives the same iterator as before. That is no fault, because it may have rewound it. */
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
  // Hermes lacks that symbol, so an asynchronous iterable has neither there.
  return Symbol.iterator in given ? { [Symbol.iterator]: () => noted(given[Symbol.iterator]()) } : given;
}

/** For an iterator that the SDK has just made. It may give nothing, as for an empty folder. */
export function knownAsNew<T extends object>(iterator: T): T {
  madeHere.add(iterator);
  return iterator;
}
