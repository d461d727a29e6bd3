/** Lets an app pass the backup key wherever a call takes the owner key, which is derived from it. */
import { type Authority, type Objector, type Owner, ownerOf } from '#protocol/client';
import { isKeyOrSecret, type KeyOrSecret } from '#protocol/registration';

/** The owner key, or the backup key from which it is derived. */
export type OwnerOrKey = Owner | KeyOrSecret;

/** The same options, whose `owner` may also be the backup key. */
export type WithOwnerOrKey<T> = { [Name in keyof T]: Name extends 'owner' ? T[Name] | KeyOrSecret : T[Name] };

/**
 * Returns the owner key, given either that key or the backup key.
 * @throws `malformed` for an invalid backup key
 */
export const asOwner = <T>(given: T | KeyOrSecret): T | Owner =>
  isKeyOrSecret(given) ? ownerOf(given) : given;

export function withOwner<T extends { readonly owner?: Owner }>(options: WithOwnerOrKey<T>): T {
  return (isKeyOrSecret(options.owner) ? { ...options, owner: ownerOf(options.owner) } : options) as T;
}

/** Returns the registration and owner key that cancel a change. A recovery's result, which has both, also works. */
export function objectorOf(by: WithOwnerOrKey<Objector> | Authority): Objector {
  return 'owner' in by ? withOwner(by) : { registration: by.registration, owner: by.opened.owner };
}
