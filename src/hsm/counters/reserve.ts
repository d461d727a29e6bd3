/** The last part of a token's room is kept for the accounts that exist, because anybody may be able to sign up. */

/** The part of the room that new accounts may fill. */
export const SIGN_UP_RATIO = 0.9;

/** @param counters `fillRatio` is absent if the token sets no limit */
export function isInReserve({ fillRatio = 0 }: { readonly fillRatio?: number | undefined }): boolean {
  return fillRatio >= SIGN_UP_RATIO;
}
