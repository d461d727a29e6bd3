/** Defines what an action works with. */
import type { AccountReading } from '../vault/reading/reading.ts';
import type { Vault } from '../vault/vault.ts';
import type { Device } from './device/device.ts';
import type { AccountStorage } from './storage/account-storage.ts';
import type { KeyListing } from './storage/key-listing.ts';

/** A fresh reading of the account, and the device that made it. */
export interface ActionContext {
  readonly device: Device;
  readonly reading: AccountReading;
  /** The previous reading, which the person saw when choosing the action. */
  readonly shown: AccountReading | undefined;
  readonly signal: AbortSignal | undefined;
  /** The connection. Set only if the reading is the fleet's. */
  readonly vault?: Vault | undefined;
  /** What the reading was made of. Set only in an account with `remote`. */
  readonly sources?: Sources | undefined;
}

/** The context of an action that the fleet carries out. */
export interface FleetContext extends ActionContext {
  readonly vault: Vault;
}

/** The context of an action in an account with `remote`. */
export interface StorageContext extends ActionContext {
  readonly sources: Sources;
}

/** The separate answers of the storage and of the fleet. */
export interface Sources {
  readonly storage: AccountStorage;
  /** Undefined if the storage has failed. */
  readonly listing: KeyListing | undefined;
  readonly storageError?: unknown;
  /** The fleet's own reading. Undefined if the app has no profile, or the fleet has failed. */
  readonly fleet: FleetContext | undefined;
  readonly fleetError?: unknown;
  /** Whether the storage and the fleet have all that this device's key needs there. */
  readonly isSettled?: boolean;
}
