/** An app's own stores under the names that earlier releases had. */
import type { DeviceStores } from './stores.ts';

/** @deprecated Use `DeviceStores`. */
export interface Stores extends Pick<DeviceStores, 'clientKey'> {
  /** @deprecated Use `trustStore`. */
  readonly known: DeviceStores['trustStore'];
  /** @deprecated Use `pendingStore`. */
  readonly memos: DeviceStores['pendingStore'];
}

/** The stores may be methods of a class, so they are called on their object. */
export function asDeviceStores(stores: DeviceStores | Stores): DeviceStores {
  return {
    clientKey: () => stores.clientKey(),
    trustStore: (root) => ('known' in stores ? stores.known(root) : stores.trustStore(root)),
    pendingStore: (fleet) => ('memos' in stores ? stores.memos(fleet) : stores.pendingStore(fleet)),
    accounts: (stores as Partial<DeviceStores>).accounts,
  };
}
