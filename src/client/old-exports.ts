/** The exports of `@holdfast/client` that have a standard name now. They stay for apps that use them. */
import type { PendingOperations } from '#protocol/client';
import { ALL_METHODS, type RecoveryMethodId } from '#protocol/registration';
import {
  memoryPendingStore,
  type PendingStore,
  parsePending,
  serialisePending,
} from './device-state/pending-store.ts';
import {
  memoryTrustStore,
  parseTrustState,
  serialiseTrustState,
  type TrustState,
  type TrustStore,
} from './device-state/trust-store.ts';
import type { ActiveMethod } from './passkeys/passkey-client.ts';

/** @deprecated Use `RecoveryMethodId`. */
export type WayIn = RecoveryMethodId;
/** @deprecated Use `ActiveMethod`. */
export type ActiveWay = ActiveMethod;
/** @deprecated Use `PendingOperations`. */
export type Memo = PendingOperations;
/** @deprecated Use `PendingStore`. */
export type MemoStore = PendingStore;
/** @deprecated Use `TrustState`. */
export type Known = TrustState;
/** @deprecated Use `TrustStore`. */
export type KnownStore = TrustStore;

/** @deprecated Use `ALL_METHODS`. */
export const ALL_WAYS: typeof ALL_METHODS = ALL_METHODS;
/** @deprecated Use `memoryPendingStore`. */
export const memoryMemos: typeof memoryPendingStore = memoryPendingStore;
/** @deprecated Use `parsePending`. */
export const parseMemo: typeof parsePending = parsePending;
/** @deprecated Use `serialisePending`. */
export const spellMemo: typeof serialisePending = serialisePending;
/** @deprecated Use `memoryTrustStore`. */
export const memoryKnown: typeof memoryTrustStore = memoryTrustStore;
/** @deprecated Use `parseTrustState`. */
export const parseKnown: typeof parseTrustState = parseTrustState;
/** @deprecated Use `serialiseTrustState`. */
export const spellKnown: typeof serialiseTrustState = serialiseTrustState;
