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
export type { OwnerKey } from './backup-account/actions/owner-keys.ts';
export type { PreparedBackup } from './backup-account/actions/prepare-backup.ts';
export type { AccountOverview } from './backup-account/advanced-actions.ts';
export { BackupAccount, openBackupAccount } from './backup-account/backup-account.ts';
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
} from './backup-account/options.ts';
export type { ActionResult, Loss, ResultDetails } from './backup-account/results.ts';
export { accountState } from './backup-account/state/account-state.ts';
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
} from './backup-account/state/types.ts';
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
export type { Key, VaultPolicy } from './vault/account/account.ts';
export { AccountManager } from './vault/account/account-manager.ts';
export type { CancelOptions, CancelResult, SkippedChange } from './vault/account/announcements.ts';
export type { AccountHealth, KeyAccess } from './vault/account/health.ts';
export type { AccountItem } from './vault/account/items.ts';
export type { Overview, RecoveryMethod } from './vault/account/overview.ts';
export type { ReadOptions } from './vault/account/read-options.ts';
export type {
  AccountMethod,
  AccountReading,
  ContactRecovery,
  MethodKind,
  MethodSlot,
  PasscodeReading,
  RequestReading,
} from './vault/account/reading.ts';
export type { Resumed } from './vault/account/resume.ts';
export { checkPlatform } from './vault/check-platform.ts';
export { type ConnectOptions, connect } from './vault/connect.ts';
export type { ContactRules, Contacts, RecoveredByContacts } from './vault/contacts.ts';
export type { AnnouncedDeletion, DeletionState } from './vault/deletion/by-handle.ts';
export type { DeleteOptions, Deletion } from './vault/deletion/delete.ts';
export type { Interrupted } from './vault/interrupted.ts';
export type { Moved } from './vault/move/move.ts';
export type { MovePlan } from './vault/move/move-plan.ts';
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
export { generateKey, Vault } from './vault/vault.ts';
