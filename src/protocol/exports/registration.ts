/** Registrations (a user's encrypted backup key and shares), and the slots that hold them in an account. */

export { claimOf, parseResetOrder, type ResetOrder, readClaim, signReset } from '../codec/reset-order.ts';
export { asSecret, isKeyOrSecret, type Key, type KeyOrSecret, secretOf } from '../registration/backup-key.ts';
export {
  clientKeyId,
  clientKeyJwk,
  nonceNamesKey,
  type PublicJwk,
  thumbprintOf,
} from '../registration/client-key.ts';
export { COPY_BYTES, type Copy, type CopyBinding, copyScalar } from '../registration/copy.ts';
export { DEFAULT_KDF, KDF_MIN, type KdfParameters } from '../registration/kdf.ts';
export {
  decodeCredential,
  encodeCredential,
  NAME_BYTES_MAX,
  type PasskeyCredential,
} from '../registration/passkey-credential.ts';
export {
  checkPolicy,
  DEFAULT_COOLING_OFF,
  PASSCODE_GUESSES_MAX,
  type Policy,
  UNLIMITED_GUESSES,
} from '../registration/policy.ts';
export {
  coreOf,
  dropShares,
  hasNewShares,
  isFromRotation,
  isRemoval,
  parseRegistration,
  type Registration,
  shareContext,
} from '../registration/registration.ts';
export { type SealedShare, WRAPPED_BYTES } from '../registration/sealed-share.ts';
export {
  ALL_METHODS,
  accountId,
  CONTACTS,
  canonicalIssuer,
  isDataSlot,
  KEY_HISTORY,
  type MethodKind,
  PASSCODE,
  PASSKEYS,
  PASSKEYS_MAX,
  RECOVERY_CODE,
  type RecoveryMethodId,
  SECRETS,
  type SlotAddress,
  slotId,
  TYPED_METHODS,
} from '../registration/slot.ts';
