/** Digests as words and digits, for people to compare. */

export { fingerprintWords } from '../base/text/fingerprint.ts';
export { safetyNumber } from '../base/text/safety-number.ts';
