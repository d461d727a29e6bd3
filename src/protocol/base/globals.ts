/**
 * Reports a global that the platform lacks. Otherwise the failure on using it would look like an outage, which an
 * app retries for ever.
 */
import { fail } from './errors.ts';

/**
 * @param name such as `crypto.subtle`
 * @throws `configuration` if it is missing
 */
export function requireGlobal(name: string, advice = 'install a polyfill before you use the SDK'): void {
  if (!name.split('.').reduce<unknown>((parent, key) => Object(parent)[key], globalThis))
    fail('configuration', `${name} is missing: ${advice}`);
}
