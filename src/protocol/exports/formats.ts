/** What is signed or stored: statements, fleet entries, registrations, and the succession of HSM tokens. */

export {
  DRILL_FORMAT,
  type DrillShare,
  drillEnd,
  drillHeader,
  drillShare,
  drillShareOf,
} from '../codec/drill.ts';
export { withStanding } from '../codec/old-names.ts';
export { claimOf, parseResetOrder, type ResetOrder, readClaim, signReset } from '../codec/reset-order.ts';
export {
  encodeSuccession,
  type Incarnation,
  incarnationWith,
  parseSuccession,
  pinSuccession,
  type Succession,
  type SuccessionStep,
  successionFileName,
  verifySuccession,
} from '../codec/succession.ts';
export {
  activeFleet,
  custodyOf,
  type EntryCustody,
  type EntryFleet,
  type EntryNode,
  type FleetEntry,
  type FleetInput,
  fleetById,
  fleetsBeside,
  makeEntry,
  nodeText,
  type PublishedCustody,
  type PublishedSuccession,
  parseEntry,
  requireKnown,
  simulatedNodes,
} from '../fleet/entry.ts';
export { custodyPolicy, type Restored, restored } from '../fleet/entry-fields.ts';
export { incarnationInForce, pinTokens } from '../fleet/entry-successions.ts';
export {
  type Fleet,
  type FleetNode,
  makeFleet,
  nodeOf,
  SEALING_SUITES,
  type SealingSuite,
  shareIndex,
} from '../fleet/fleet.ts';
export type { Spare, Spares } from '../fleet/spares.ts';
export {
  destroyedStatement,
  isAbsent,
  LACKING_UNKNOWN,
  namedTokensOf,
  possibleWithdrawalsOf,
  replacementsOf,
  successionOf,
  tokensOf,
  withdrawnOf,
} from '../fleet/tokens.ts';
export { isShallow } from '../fleet/unknown-members.ts';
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
  isFromRotation,
  parseRegistration,
  type Registration,
  shareContext,
} from '../registration/registration.ts';
export { type SealedShare, WRAPPED_BYTES } from '../registration/sealed-share.ts';
export {
  ALL_WAYS,
  accountId,
  CONTACTS,
  canonicalIssuer,
  isDataSlot,
  KEY_HISTORY,
  PASSCODE,
  PASSKEYS,
  PASSKEYS_MAX,
  RECOVERY_CODE,
  SECRETS,
  SINGLE_WAYS,
  type SlotAddress,
  slotId,
  type WayIn,
  type WayKind,
} from '../registration/slot.ts';
export { publicKeyOf, signWithUnlock, verifyP256 } from '../registration/unlock.ts';
export {
  type Fork,
  followChain,
  INCARNATION_MAX,
  INCARNATION_SHIFT,
  incarnationOf,
  isWithdrawn,
  keysIn,
  LINK_BYTES,
  linkStatement,
  onFork,
  WITHDRAWALS_MAX,
  withChain,
} from '../statements/chain.ts';
export { decodeMessage, encodeMessage, type Message } from '../statements/message.ts';
export {
  hash,
  keyId,
  matches,
  type Signed,
  setHash,
  signMessage,
  tryVerify,
  type Verify,
  verifySigned,
} from '../statements/signed.ts';
