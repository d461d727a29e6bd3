/** What exchange and nodes agree on about guests, the anonymous logins of Firebase and Supabase. */

/**
 * The `aud` of an access token that may use an account, but not create one. It is no claim of its own, because
 * nodes before release 0.5 would ignore that, and let any guest create an account. They refuse this audience.
 */
export const existingAccountAudience = (audience: string): string => `${audience}#existing-account`;
