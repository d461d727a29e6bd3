/**
 * Extracts the two points from a blinded element with its check (checked.ts). It needs no curve arithmetic, so the
 * threads that call the HSM token can use it without loading any.
 */

/** Length of a compressed point. */
export const POINT = 33;

/** Returns the blinded passcode B, 33 bytes. */
export const elementIn = (checked: Uint8Array): Uint8Array => checked.subarray(0, POINT);
/** Returns the check point B', 33 bytes. */
export const checkIn = (checked: Uint8Array): Uint8Array => checked.subarray(POINT, 2 * POINT);
