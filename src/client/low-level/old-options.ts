/** The options of a client under the names that earlier releases had. */
import type { Secret } from '#protocol/base';
import type { PendingStore } from '../device-state/pending-store.ts';
import type { ClientSessionOptions, FleetOverTheAir, PinnedFleet, VaultClientOptions } from './options.ts';

type Renamed = 'accessToken' | 'renewAccessToken' | 'pendingStore';

/** @deprecated Use `ClientSessionOptions`. */
export interface SessionOptions extends Omit<ClientSessionOptions, Renamed> {
  /** @deprecated Use `accessToken`. */
  readonly pass: Secret<string>;
  /** @deprecated Use `renewAccessToken`. */
  readonly renewPass?: (refused: Secret<string>) => Promise<Secret<string>>;
  /** @deprecated Use `pendingStore`. */
  readonly memos: PendingStore;
}

/** @deprecated Use `VaultClientOptions`. */
export type ClientOptions = (PinnedFleet | FleetOverTheAir) & SessionOptions;

export type AnyClientOptions = VaultClientOptions | ClientOptions;

/** Reads the options that have two names. The old one wins: an earlier app may use the new one for something else. */
export function renamedOptions(options: AnyClientOptions): Pick<ClientSessionOptions, Renamed> {
  const either: Partial<ClientSessionOptions & SessionOptions> = options;
  const renewAccessToken = either.renewPass ?? either.renewAccessToken;
  return {
    accessToken: 'pass' in options ? options.pass : options.accessToken,
    pendingStore: 'memos' in options ? options.memos : options.pendingStore,
    ...(renewAccessToken && { renewAccessToken }),
  };
}
