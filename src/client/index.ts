/**
 * The client SDK for browsers, Node and React Native: `@holdfast/client`. `@holdfast/client/node` and
 * `@holdfast/client/browser` add the platform-specific parts.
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
  medianTimeMs,
  type Objected,
  type Owner,
  ownerFrom,
  ownerOf,
  ownerScalar,
  type PendingOperations,
  type Recovered,
  type RecoveredByPasskey,
  type Refusals,
  RefusedInput,
  readRecoveryCode,
  type SeenEvent,
  type SlotStatus,
  type SlotVersion,
} from '#protocol/client';
export { type FleetEntry, parseEntry } from '#protocol/fleet';
export type { VaultPrimitives } from '#protocol/native';
export {
  ALL_METHODS,
  CONTACTS,
  claimOf,
  clientKeyJwk,
  DEFAULT_KDF,
  isFromRotation,
  KDF_MIN,
  type KdfParameters,
  KEY_HISTORY,
  type KeyOrSecret,
  PASSCODE,
  type Policy,
  parseResetOrder,
  RECOVERY_CODE,
  type RecoveryMethodId,
  type Registration,
  type ResetOrder,
  SECRETS,
  UNLIMITED_GUESSES,
} from '#protocol/registration';
export type { Fork } from '#protocol/statements';
export {
  type BundlePolicy,
  CHECK_SUMMARIES,
  type Check,
  type CheckResult,
  type Trusted,
  type Verdict,
} from '#protocol/trust';
export type { OwnerKey } from './account/actions/owner-keys.ts';
export type { PreparedBackup } from './account/actions/prepare-backup.ts';
export type { AccountOverview } from './account/advanced-actions.ts';
export { BackupAccount, openBackupAccount } from './account/backup-account.ts';
export type { CancelOptions, CancelResult, SkippedChange } from './account/changes/announcements.ts';
export type { ContactRules, Contacts, RecoveredByContacts } from './account/changes/contacts.ts';
export type { Interrupted } from './account/changes/interrupted.ts';
export type { Resumed } from './account/changes/resume.ts';
export type { AnnouncedDeletion, DeletionState } from './account/deletion/by-handle.ts';
export type { DeleteOptions, Deletion } from './account/deletion/delete.ts';
export type { Moved } from './account/move/move.ts';
export type { MovePlan } from './account/move/move-plan.ts';
export type {
  BackupAccountOptions,
  ConfirmOptions,
  ContactChangeOptions,
  DeletionOptions,
  ExtraMethod,
  FinishResetOptions,
  FirstMethod,
  GuardedAction,
  LostDeviceOptions,
  NewContactOptions,
  NewMethod,
  PrepareOptions,
  RotationOptions,
  TurnOnOptions,
  UnlockInput,
  UnlockMethod,
} from './account/options.ts';
export type { AccountHealth, KeyAccess } from './account/reading/health.ts';
export type { AccountItem } from './account/reading/items.ts';
export type { Overview, RecoveryMethod } from './account/reading/overview.ts';
export type { ReadOptions } from './account/reading/read-options.ts';
export type {
  AccountMethod,
  AccountReading,
  ContactRecovery,
  MethodKind,
  MethodSlot,
  PasscodeReading,
  RequestReading,
} from './account/reading/reading.ts';
export type { ActionResult, Loss, ResultDetails } from './account/results.ts';
export type { Rotated } from './account/rotation/rotate.ts';
export { accountState } from './account/state/account-state.ts';
export type {
  AccountAction,
  AccountAlert,
  AccountProblem,
  AccountScreen,
  AccountState,
  AlertDetails,
  DeviceFacts,
  DeviceKey,
  MethodChange,
} from './account/state/types.ts';
export type { Key, VaultPolicy } from './account/vault/account.ts';
export { AccountManager } from './account/vault/account-manager.ts';
export { checkPlatform } from './account/vault/check-platform.ts';
export { type ConnectOptions, connect } from './account/vault/connect.ts';
export type {
  CallOptions,
  CheckKeyOptions,
  CodeOptions,
  ContactOptions,
  FinishStartOverOptions,
  KeyState,
  MoveOptions,
  RemoveContactOptions,
  RemoveMethodOptions,
  ResetHandleOptions,
  RotateOptions,
  RotationState,
  StartOver,
  StartOverWithHandle,
  StoreOptions,
  UnfinishedFleet,
  VaultStatus,
  WithKey,
} from './account/vault/results.ts';
export { generateKey, Vault } from './account/vault/vault.ts';
export {
  memoryPendingStore,
  type PendingStore,
  parsePending,
  serialisePending,
} from './device-state/pending-store.ts';
export type { DeviceStores } from './device-state/stores.ts';
export {
  memoryTrustStore,
  parseTrustState,
  serialiseTrustState,
  type TrustState,
  type TrustStore,
} from './device-state/trust-store.ts';
export { memoryTexts, type TextStorage } from './device-state/versioned-json.ts';
export { LearnedFleet, type LearnFleetOptions, learnFleet, type RefusedBundle } from './fleet-keys/learn.ts';
export { type FleetKeys, type FleetKeysOptions, loadFleetKeys, type Profile } from './fleet-keys/profile.ts';
export type { LoginRequest } from './login/app-login.ts';
export { type ClientKey, clientKeyOf, generateClientKey } from './login/client-key.ts';
export { countGuesses, type GuessCounts } from './low-level/count-guesses.ts';
export { findFleet } from './low-level/find-fleet.ts';
export { groupChanges, type PendingRequest } from './low-level/group-changes.ts';
export {
  type ClientSessionOptions,
  DEFAULT_POLICY,
  type DepositOptions,
  type RecoverOptions,
  type RemoveOptions,
  type SwapOptions,
  type VaultClientOptions,
} from './low-level/options.ts';
export type { OwnerOrKey, WithOwnerOrKey } from './low-level/owner-or-key.ts';
export { cancelChanges, pendingChanges } from './low-level/pending-calls.ts';
export type { Cancellation, PendingChange, PendingKind } from './low-level/pending-changes.ts';
export { VaultClient } from './low-level/vault-client.ts';
export { canonicalPasscode } from './passcode/canonical.ts';
export { isStandIn, passcodeInputs } from './passcode/encoding.ts';
export { choosePasscode, normalisePasscode } from './passcode/passcode.ts';
export { nextReminder, type Reminder } from './passcode/reminders.ts';
export { guessesNeeded } from './passcode/strength.ts';
export { type JsonAuthenticators, jsonAuthenticators } from './passkeys/json-authenticators.ts';
export {
  type ActiveMethod,
  type NewPasskey,
  type Passkey,
  PasskeyClient,
  type PasskeyOptions,
} from './passkeys/passkey-client.ts';
export type { Authenticators } from './passkeys/webauthn.ts';
export type { Fetch, FetchResponse } from './transport/fleet-http.ts';
export { isRetryable } from './transport/retryable.ts';
