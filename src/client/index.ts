/**
 * The client SDK for browsers, Node and React Native: `@holdfast/client`. `@holdfast/client/node` and
 * `@holdfast/client/browser` add what only one of them has.
 * @module client
 */
export type { Id } from '../protocol/base/bytes.ts';
export { type Code, HoldfastError } from '../protocol/base/errors.ts';
export { Secret } from '../protocol/base/secret.ts';
export { claimOf, parseResetOrder, type ResetOrder } from '../protocol/codec/reset-order.ts';
export { type FleetEntry, parseEntry } from '../protocol/fleet/entry.ts';
export type { Objected } from '../protocol/quorum/client/cancel.ts';
export type { Authority, Deposited } from '../protocol/quorum/client/deposit.ts';
export type { Memo, Owner } from '../protocol/quorum/client/effects.ts';
export type { AccountEvents, SeenEvent } from '../protocol/quorum/client/events.ts';
export type { RecoveredByPasskey } from '../protocol/quorum/client/passkey.ts';
export type { Recovered } from '../protocol/quorum/client/recover.ts';
export { failWithCause, type Refusals } from '../protocol/quorum/client/refusals.ts';
export type { SlotStatus } from '../protocol/quorum/client/status.ts';
export { clientKeyJwk } from '../protocol/registration/client-key.ts';
export type { Argon2id } from '../protocol/registration/hardening.ts';
export { DEFAULT_KDF, KDF_MIN, type KdfParameters } from '../protocol/registration/kdf.ts';
export { ownerScalar } from '../protocol/registration/owner-key.ts';
export { choosePasscode, normalisePasscode } from '../protocol/registration/passcode.ts';
export { passcodeInputs } from '../protocol/registration/passcode-encoding.ts';
export { guessesNeeded } from '../protocol/registration/passcode-strength.ts';
export { type Policy, UNLIMITED_GUESSES } from '../protocol/registration/policy.ts';
export {
  canonicalCode,
  generateRecoveryCode,
  readRecoveryCode,
} from '../protocol/registration/recovery-code.ts';
export type { Registration } from '../protocol/registration/registration.ts';
export { ALL_WAYS, PASSCODE, RECOVERY_CODE, type WayIn } from '../protocol/registration/slot.ts';
export type { Check, CheckResult } from '../verify/trust/check.ts';
export { CHECK_SUMMARIES } from '../verify/trust/check-summaries.ts';
export type { Policy as TrustPolicy, Trusted, Verdict } from '../verify/trust/verdict.ts';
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
export { type ConnectOptions, connect, type LoginRequest } from './front/connect.ts';
export { type FleetKeys, type FleetKeysOptions, loadFleetKeys, type Profile } from './front/profile.ts';
export type { Stores, TextStorage } from './front/stores.ts';
export {
  generateKey,
  type Key,
  type StoreOptions,
  Vault,
  type VaultStatus,
  type WithKey,
} from './front/vault.ts';
export { type JsonAuthenticators, jsonAuthenticators } from './json-authenticators.ts';
export { type MemoStore, memoryMemos, parseMemo, spellMemo } from './memo-store.ts';
export { ownerFrom, ownerOf } from './open-secret.ts';
export {
  type ClientOptions,
  DEFAULT_POLICY,
  type DepositOptions,
  type RecoverOptions,
  type RemoveOptions,
  type SessionOptions,
} from './options.ts';
export {
  type ActiveWay,
  type NewPasskey,
  type Passkey,
  PasskeyClient,
  type PasskeyOptions,
} from './passkeys.ts';
export { VaultClient } from './vault-client.ts';
export type { Authenticators } from './webauthn.ts';
