/** Defines what the SDK needs of a phone. The embedded script and React Native each provide it. */
import type { Argon2id } from '#protocol/client';
import type { VaultPrimitives } from '#protocol/native';
import type { Primitives } from '../../history/primitives.ts';
import type { TextStorage } from '../../vault/device-state/versioned-json.ts';
import type { DeviceFiles } from './files.ts';

export type NativePrimitives = VaultPrimitives & Primitives;

export interface MobilePlatform {
  readonly primitives: NativePrimitives;
  readonly argon2id: Argon2id;
  readonly fetch: (url: string, init: RequestInit) => Promise<Response>;
  /** Makes a `fetch` that trusts only the certificates in this PEM text. */
  readonly fetchTrusting?: (ca: string) => MobilePlatform['fetch'];
  /** Set if the platform's `fetch` returns only complete downloads, and times out an idle connection itself. */
  readonly watchesSilence?: boolean;
  /**
   * Set if the platform's `deflate` is JavaScript. `Backups` then compresses only the database by default.
   */
  readonly deflatesSlowly?: boolean;
  readonly files: DeviceFiles;
  /** The storage for the SDK's state, on platforms where `files` can neither sync nor replace a file atomically. */
  readonly storage?: TextStorage;
}
