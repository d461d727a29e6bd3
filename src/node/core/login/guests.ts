/** What exchange and nodes agree on about guests, the anonymous logins of Firebase and Supabase. */

/**
 * The `aud` of an access token that may use an account, but not create one. This is not a separate claim,
 * because nodes before release 0.5 would ignore such a claim, and let any guest create an account. Those
 * nodes refuse this audience.
 */
export const existingAccountAudience = (audience: string): string => `${audience}#existing-account`;
