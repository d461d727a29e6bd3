/**
 * Recognises format version 1, that of release 0.1. Only this file of the folder is in a page's first
 * load.
 */
import { startsWith, utf8 } from '../base/bytes.ts';

/** What the core of a registration begins with: 24 is the length of the text. */
export const CORE_TAG = utf8('\x18holdfast/v1/registration');

/** @param registration encoded: u16 length | core | shares */
export const isVersion1 = (registration: Uint8Array): boolean =>
  startsWith(registration.subarray(2), CORE_TAG);
