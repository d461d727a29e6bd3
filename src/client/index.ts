/**
 * The client SDK for browsers, Node and React Native: `@holdfast/client`. `@holdfast/client/node` and
 * `@holdfast/client/browser` add what only one of them has.
 * @module client
 */
export { type Code, HoldfastError, type Id, Secret } from '#protocol/base';
export {
  type AccountEvents,
  type Argon2id,
  type Authority,
  type Conflict,
  canonicalCode,
  type Deposited,
  type FromSnapshot,
  failWithCause,
  generateRecoveryCode,
  type Memo,
  medianTimeMs,
  type Objected,
  type Owner,
  ownerFrom,
  ownerOf,
  ownerScalar,
  type Recovered,
  type RecoveredByPasskey,
  type Refusals,
  readRecoveryCode,
  type SeenEvent,
  type SlotStatus,
} from '#protocol/client';
export { type FleetEntry, parseEntry } from '#protocol/fleet';
export type { VaultPrimitives } from '#protocol/native';
export {
  ALL_WAYS,
  CONTACTS,
  claimOf,
  clientKeyJwk,
  DEFAULT_KDF,
  isFromRotation,
  KDF_MIN,
  type KdfParameters,
  KEY_HISTORY,
  PASSCODE,
  type Policy,
  parseResetOrder,
  RECOVERY_CODE,
  type Registration,
  type ResetOrder,
  SECRETS,
  UNLIMITED_GUESSES,
  type WayIn,
} from '#protocol/registration';
export type { Fork } from '#protocol/statements';
export {
  CHECK_SUMMARIES,
  type Check,
  type CheckResult,
  type Policy as TrustPolicy,
  type Trusted,
  type Verdict,
} from '#protocol/trust';
export { type Cancellation, cancelChanges, type PendingChange, pendingChanges } from './announced.ts';
export { checkPlatform } from './check-platform.ts';
export { type ClientKey, clientKeyOf, generateClientKey } from './client-key.ts';
export { countGuesses, type GuessCounts } from './count-guesses.ts';
export { findFleet } from './find-fleet.ts';
export type { Fetch, FetchResponse } from './fleet-http.ts';
export {
  type Known,
  type KnownStore,
  memoryKnown,
  parseKnown,
  spellKnown,
} from './fleet-keys/known-store.ts';
export { LearnedFleet, type LearnOptions, learnFleet, type RefusedBundle } from './fleet-keys/learn.ts';
export type { Key, VaultPolicy } from './front/account.ts';
export { AccountManager } from './front/account-manager.ts';
export type { CancelOptions, CancelResult, SkippedChange } from './front/announcements.ts';
export { type ConnectOptions, connect, type LoginRequest } from './front/connect.ts';
export type { ContactRules, Contacts, RecoveredByContacts } from './front/contacts.ts';
export type { DeleteOptions, Deletion } from './front/delete.ts';
export type { AccountHealth, KeyAccess } from './front/health.ts';
export type { Interrupted } from './front/interrupted.ts';
export type { AccountItem } from './front/items.ts';
export type { Moved } from './front/move.ts';
export type { MovePlan } from './front/move-plan.ts';
export type { Overview, RecoveryMethod } from './front/overview.ts';
export { type FleetKeys, type FleetKeysOptions, loadFleetKeys, type Profile } from './front/profile.ts';
export { nextReminder, type Reminder } from './front/reminders.ts';
export type {
  CallOptions,
  CodeOptions,
  ContactOptions,
  KeyState,
  MoveOptions,
  RemoveContactOptions,
  RotateOptions,
  RotationState,
  StoreOptions,
  VaultStatus,
  WithKey,
} from './front/results.ts';
export type { Resumed } from './front/resume.ts';
export type { Rotated } from './front/rotate.ts';
export type { Stores } from './front/stores.ts';
export { generateKey, Vault } from './front/vault.ts';
export { type JsonAuthenticators, jsonAuthenticators } from './json-authenticators.ts';
export { type MemoStore, memoryMemos, parseMemo, spellMemo } from './memo-store.ts';
export {
  type ClientOptions,
  DEFAULT_POLICY,
  type DepositOptions,
  type RecoverOptions,
  type RemoveOptions,
  type SessionOptions,
} from './options.ts';
export { canonicalPasscode } from './passcode/canonical.ts';
export { passcodeInputs } from './passcode/encoding.ts';
export { choosePasscode, normalisePasscode } from './passcode/passcode.ts';
export { guessesNeeded } from './passcode/strength.ts';
export {
  type ActiveWay,
  type NewPasskey,
  type Passkey,
  PasskeyClient,
  type PasskeyOptions,
} from './passkeys.ts';
export { isRetryable } from './retryable.ts';
export { VaultClient } from './vault-client.ts';
export type { TextStorage } from './versioned-json.ts';
export type { Authenticators } from './webauthn.ts';
