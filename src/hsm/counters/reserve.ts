/**
 * Reserves the last part of a token's capacity for existing accounts, because anybody may be able to sign up.
 */

/** The fraction of the capacity that new accounts may fill. */
export const SIGN_UP_RATIO = 0.9;

/** @param counters `fillRatio` is absent if the token sets no limit */
export function isInReserve({ fillRatio = 0 }: { readonly fillRatio?: number | undefined }): boolean {
  return fillRatio >= SIGN_UP_RATIO;
}
