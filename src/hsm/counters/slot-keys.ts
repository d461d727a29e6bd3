/**
 * The key under which a store keeps the counters of a slot: 16 bytes of a MAC, so that the counters do not
 * show who has an account.
 */
import { createHmac, createSecretKey, type KeyObject } from 'node:crypto';
import { concatBytes, type Id, idToBytes, utf8 } from '#protocol/base';
import { KEY_BYTES } from './entry.ts';
import { derivesKeys, type Mac } from './objects.ts';

const SLOT = utf8('holdfast/v1/token/slot');
const PLACES = utf8('holdfast/v1/token/places');

export type SlotKeys = (slot: Id) => Uint8Array;

/**
 * Computes keys on the host, from one MAC by the token. Whoever learns that secret can link entries to accounts.
 * The node's database allows that too.
 */
export function derivedKeys(mac: Mac, storeId: Uint8Array): SlotKeys {
  let secret: KeyObject | undefined;
  return (slot) => {
    secret ??= createSecretKey(mac(concatBytes(PLACES, storeId)));
    return createHmac('sha256', secret).update(idToBytes(slot)).digest().subarray(0, KEY_BYTES);
  };
}

/** In pages of release 0.3 or earlier, a key is the token's own MAC of this message. */
export const slotMessage = (storeId: Uint8Array, slot: Id): Uint8Array =>
  concatBytes(SLOT, storeId, idToBytes(slot));

export function pageKeys(mac: Mac, storeId: Uint8Array): SlotKeys {
  if (derivesKeys(storeId)) return derivedKeys(mac, storeId);
  return (slot) => mac(slotMessage(storeId, slot)).subarray(0, KEY_BYTES);
}
