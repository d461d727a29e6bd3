/** What the CLI, the web client and the operator's tools use of the SDK beyond index.ts. Apps do not get it. */

export {
  canonicalCode,
  decodePrintedKey,
  failWithCause,
  medianTimeMs,
  ownerFrom,
  ownerOf,
  ownerScalar,
  PRINTED_KEY_SYMBOLS,
  RefusedInput,
  readRecoveryCode,
} from '#protocol/client';
export { ALL_METHODS, CONTACTS, DEFAULT_KDF, PASSCODE, RECOVERY_CODE, SECRETS } from '#protocol/registration';
export { CHECK_SUMMARIES } from '#protocol/trust';
export { parseKey } from './account/actions/typed-key.ts';
export { cancelsEverywhere } from './account/device/cancel-key.ts';
export { parseTrustState, serialiseTrustState } from './vault/device-state/trust-store.ts';
export { learnFleet } from './vault/fleet-keys/learn.ts';
export { minCosignersOf } from './vault/fleet-keys/profile.ts';
export { clientOf } from './vault/internals.ts';
export { clientKeyOf, generateClientKey } from './vault/login/client-key.ts';
export { countGuesses } from './vault/low-level/count-guesses.ts';
export { canonicalPasscode } from './vault/passcode/canonical.ts';
export { isStandIn, passcodeInputs } from './vault/passcode/encoding.ts';
export { choosePasscode } from './vault/passcode/passcode.ts';
export { guessesNeeded } from './vault/passcode/strength.ts';
