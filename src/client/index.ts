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
export type { ActionResult, Loss, ResultDetails } from './account/results.ts';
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
export type { Key, VaultPolicy } from './vault/account.ts';
export { AccountManager } from './vault/account-manager.ts';
export type { CancelOptions, CancelResult, SkippedChange } from './vault/changes/announcements.ts';
export type { ContactRules, Contacts, RecoveredByContacts } from './vault/changes/contacts.ts';
export type { Interrupted } from './vault/changes/interrupted.ts';
export type { Resumed } from './vault/changes/resume.ts';
export { checkPlatform } from './vault/check-platform.ts';
export { type ConnectOptions, connect } from './vault/connect.ts';
export type { AnnouncedDeletion, DeletionState } from './vault/deletion/by-handle.ts';
export type { DeleteOptions, Deletion } from './vault/deletion/delete.ts';
export {
  memoryPendingStore,
  type PendingStore,
  parsePending,
  serialisePending,
} from './vault/device-state/pending-store.ts';
export type { DeviceStores } from './vault/device-state/stores.ts';
export {
  memoryTrustStore,
  parseTrustState,
  serialiseTrustState,
  type TrustState,
  type TrustStore,
} from './vault/device-state/trust-store.ts';
export { memoryTexts, type TextStorage } from './vault/device-state/versioned-json.ts';
export {
  LearnedFleet,
  type LearnFleetOptions,
  learnFleet,
  type RefusedBundle,
} from './vault/fleet-keys/learn.ts';
export {
  type FleetKeys,
  type FleetKeysOptions,
  loadFleetKeys,
  type Profile,
} from './vault/fleet-keys/profile.ts';
export type { LoginRequest } from './vault/login/app-login.ts';
export { type ClientKey, clientKeyOf, generateClientKey } from './vault/login/client-key.ts';
export { countGuesses, type GuessCounts } from './vault/low-level/count-guesses.ts';
export { findFleet } from './vault/low-level/find-fleet.ts';
export { groupChanges, type PendingRequest } from './vault/low-level/group-changes.ts';
export {
  type ClientSessionOptions,
  DEFAULT_POLICY,
  type DepositOptions,
  type RecoverOptions,
  type RemoveOptions,
  type SwapOptions,
  type VaultClientOptions,
} from './vault/low-level/options.ts';
export type { OwnerOrKey, WithOwnerOrKey } from './vault/low-level/owner-or-key.ts';
export { cancelChanges, pendingChanges } from './vault/low-level/pending-calls.ts';
export type { Cancellation, PendingChange, PendingKind } from './vault/low-level/pending-changes.ts';
export { VaultClient } from './vault/low-level/vault-client.ts';
export type { Moved } from './vault/move/move.ts';
export type { MovePlan } from './vault/move/move-plan.ts';
export { canonicalPasscode } from './vault/passcode/canonical.ts';
export { isStandIn, passcodeInputs } from './vault/passcode/encoding.ts';
export { choosePasscode, normalisePasscode } from './vault/passcode/passcode.ts';
export { nextReminder, type Reminder } from './vault/passcode/reminders.ts';
export { guessesNeeded } from './vault/passcode/strength.ts';
export { type JsonAuthenticators, jsonAuthenticators } from './vault/passkeys/json-authenticators.ts';
export {
  type ActiveMethod,
  type NewPasskey,
  type Passkey,
  PasskeyClient,
  type PasskeyOptions,
} from './vault/passkeys/passkey-client.ts';
export type { Authenticators } from './vault/passkeys/webauthn.ts';
export type { AccountHealth, KeyAccess } from './vault/reading/health.ts';
export type { AccountItem } from './vault/reading/items.ts';
export type { Overview, RecoveryMethod } from './vault/reading/overview.ts';
export type { ReadOptions } from './vault/reading/read-options.ts';
export type {
  AccountMethod,
  AccountReading,
  ContactRecovery,
  MethodKind,
  MethodSlot,
  PasscodeReading,
  RequestReading,
} from './vault/reading/reading.ts';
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
} from './vault/results.ts';
export type { Rotated } from './vault/rotation/rotate.ts';
export type { Fetch, FetchResponse } from './vault/transport/fleet-http.ts';
export { isRetryable } from './vault/transport/retryable.ts';
export { generateKey, Vault } from './vault/vault.ts';
