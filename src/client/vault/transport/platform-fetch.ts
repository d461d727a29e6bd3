/** Checks and provides the platform features that every request needs. */
import { requireGlobal } from '#protocol/base';

/**
 * Checks that the platform has the globals that requests need.
 * @throws `configuration` unless the platform can check addresses, and limit the time of a request
 */
export function requireRequestGlobals(): void {
  for (const name of ['URL', 'AbortController', 'setTimeout', 'clearTimeout']) requireGlobal(name);
}

/**
 * Returns the app's `fetch`, or else a wrapper that looks up the global one on each call, so that tests can replace
 * it.
 * @throws `configuration` if requests cannot work on this platform
 */
export function fetchOf<Own>(
  own: Own | undefined,
): Own | ((url: string, init: RequestInit) => Promise<Response>) {
  requireRequestGlobals();
  if (own) return own;
  requireGlobal('fetch');
  return (url, init) => fetch(url, init);
}
