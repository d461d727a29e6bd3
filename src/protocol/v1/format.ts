/** Recognises format version 1, that of release 0.1. A web page loads the rest of this folder only on demand. */
import { startsWith, utf8 } from '../base/bytes.ts';

/** The prefix of a version 1 registration's core. The first byte, 24, is the length of the string after it. */
export const CORE_TAG = utf8('\x18holdfast/v1/registration');

/** @param registration encoded: u16 length | core | shares */
export const isVersion1 = (registration: Uint8Array): boolean =>
  startsWith(registration.subarray(2), CORE_TAG);
