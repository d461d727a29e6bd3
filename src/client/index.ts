/**
 * The account, `BackupAccount`, and the `Vault` below it: `@holdfast/client`. It runs in browsers, Node and React
 * Native, with the defaults of each.
 * @module client
 */
export { type Code, HoldfastError, type Id, Secret } from '#protocol/base';
export type {
  Argon2id,
  Authority,
  Conflict,
  Deposited,
  FromSnapshot,
  Owner,
  PendingOperations,
  Recovered,
  RecoveredByPasskey,
  Refusals,
  SeenEvent,
  SlotStatus,
  SlotVersion,
} from '#protocol/client';
export type { FleetEntry } from '#protocol/fleet';
export type { VaultPrimitives } from '#protocol/native';
export {
  type KdfParameters,
  type KeyOrSecret,
  type Policy,
  parseResetOrder,
  type RecoveryMethodId,
  type Registration,
  type ResetOrder,
} from '#protocol/registration';
export type { Fork } from '#protocol/statements';
export type { BundlePolicy, Check, CheckResult, Trusted, Verdict } from '#protocol/trust';
export type { OwnerKey } from './account/actions/owner-keys.ts';
export type { PreparedBackup } from './account/actions/prepare-backup.ts';
export { printedKeyOf } from './account/actions/typed-key.ts';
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
  NewPrintedKey,
  PrepareOptions,
  RotationOptions,
  TurnOnOptions,
  UnlockInput,
  UnlockMethod,
} from './account/options.ts';
export type { ActionResult, DataLoss, KeyLoss, Loss, ResultDetails } from './account/results.ts';
export type {
  AccountAction,
  AccountAlert,
  AccountProblem,
  AccountScreen,
  AccountState,
  AlertDetails,
} from './account/state/types.ts';
export type { Key, VaultPolicy } from './vault/account.ts';
export { AccountManager } from './vault/account-manager.ts';
export type { CancelOptions, CancelResult, SkippedChange } from './vault/changes/announcements.ts';
export type { ContactRules, Contacts, RecoveredByContacts } from './vault/changes/contacts.ts';
export type { Interrupted } from './vault/changes/interrupted.ts';
export type { Resumed } from './vault/changes/resume.ts';
export { type ConnectOptions, connect } from './vault/connect.ts';
export type { AnnouncedDeletion, DeletionState } from './vault/deletion/by-handle.ts';
export type { DeleteOptions, Deletion } from './vault/deletion/delete.ts';
export type { PendingStore } from './vault/device-state/pending-store.ts';
export type { DeviceStores } from './vault/device-state/stores.ts';
export { memoryTrustStore, type TrustState, type TrustStore } from './vault/device-state/trust-store.ts';
export { memoryTexts, type TextStorage } from './vault/device-state/versioned-json.ts';
export { LearnedFleet, type LearnFleetOptions, type RefusedBundle } from './vault/fleet-keys/learn.ts';
export {
  type FleetKeys,
  type FleetKeysOptions,
  loadFleetKeys,
  type Profile,
} from './vault/fleet-keys/profile.ts';
export type { LoginRequest } from './vault/login/app-login.ts';
export type { ClientKey } from './vault/login/client-key.ts';
export type { GuessCounts } from './vault/low-level/count-guesses.ts';
export { groupChanges, type PendingRequest } from './vault/low-level/group-changes.ts';
export type { ClientSessionOptions, RecoverOptions } from './vault/low-level/options.ts';
export type { OwnerOrKey, WithOwnerOrKey } from './vault/low-level/owner-or-key.ts';
export type { Cancellation, PendingChange, PendingKind } from './vault/low-level/pending-changes.ts';
export type { Moved } from './vault/move/move.ts';
export type { MovePlan } from './vault/move/move-plan.ts';
export { nextReminder, type Reminder } from './vault/passcode/reminders.ts';
export { type JsonAuthenticators, jsonAuthenticators } from './vault/passkeys/json-authenticators.ts';
export type { ActiveMethod, NewPasskey, Passkey, PasskeyOptions } from './vault/passkeys/passkey-client.ts';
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
  StorageReading,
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
