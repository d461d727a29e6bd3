/** Names a global that the platform lacks. Its use would look like an outage, which an app retries for ever. */
import { fail } from './errors.ts';

const POLYFILL = 'install a polyfill before you use the SDK';

const IN_JEST = "under Jest's jsdom, see docs/integrate/platforms.md";

const ADVICE = {
  AbortController: POLYFILL,
  URL: POLYFILL,
  setTimeout: POLYFILL,
  clearTimeout: POLYFILL,
  Response: IN_JEST,
  Headers: IN_JEST,
  fetch: 'pass your own as `fetch`',
  indexedDB: 'pass `storage` to connect',
  'crypto.getRandomValues': 'install a native one before you connect',
  'crypto.subtle': 'browsers have it only with https, and on localhost',
} as const;

/** @throws `configuration` for the first that is missing */
export function requireGlobals(...names: readonly (keyof typeof ADVICE)[]): void {
  for (const name of names) {
    const found = name.split('.').reduce<unknown>((parent, key) => Object(parent)[key], globalThis);
    if (!found) fail('configuration', `${name} is missing: ${ADVICE[name]}`);
  }
}
