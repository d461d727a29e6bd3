/** Describes a fleet on web pages: its digests as words and digits for people to compare, and who runs it. */

export { fingerprintWords } from '../base/text/fingerprint.ts';
export { safetyNumber } from '../base/text/safety-number.ts';
export { type Spread, sharedOrganisation } from '../trust/spread.ts';
