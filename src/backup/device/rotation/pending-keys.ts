/**
 * A device saves the new key of a rotation until that is finished, encrypted under the new passcode. (Attack:
 * the rotation is interrupted after the old recovery methods have ended, and the thief's login locks the new
 * passcode. Then nothing in the fleet opens the account.) The web client runs this file too.
 */
import { ownerOf, PASSCODE, type Rotated, type RotateOptions, SECRETS, type Vault } from '#client';
import { fail, fromBase64url, HoldfastError, Secret, systemClock, toBase64url, utf8 } from '#protocol/base';
import type { BackupKey } from '../../format/key.ts';
import { isTolerable } from '../fleet/candidate-fleets.ts';

/** The saved new key of an unfinished rotation. Its keys are in base64url. */
export interface PendingKey {
  /** The id of the passcode's slot: a device may be set up for another account meanwhile. */
  readonly slot: string;
  /** The public owner key of the old backup key. */
  readonly oldOwner: string;
  readonly newOwner: string;
  /** The new backup key, as an age file. */
  readonly encrypted: string;
  /** The checksum of `encrypted`. Without it, damage in the salt would look like a wrong passcode to age. */
  readonly checksum: string;
  readonly savedAtMs: number;
}

/** The saved record has a key for each interrupted try, because any of them may be the active one. */
export interface PendingKeyStore {
  load(): Promise<readonly PendingKey[]>;
  update(change: (keys: readonly PendingKey[]) => readonly PendingKey[]): Promise<void>;
}

export interface RotationCall {
  readonly old: BackupKey;
  /**
   * The new key is either fresh or active. A saved one that never took effect may have been copied with the
   * device.
   */
  readonly newKey: BackupKey;
  /** The new passcode. */
  readonly passcode: string;
  readonly options?: Omit<RotateOptions, 'newKey'>;
}

/** A younger key may belong to a rotation that still runs, or that only some nodes have seen. */
const ABANDONED_MS = 86_400_000;

/** Most commands load this file only to find that nothing is saved. */
const loadCipher = () => import('./passcode-cipher.ts');

const checksumOf = async (text: string): Promise<string> =>
  toBase64url(new Uint8Array(await crypto.subtle.digest('SHA-256', Uint8Array.from(utf8(text)))));

const encodeOwner = (key: BackupKey): string => toBase64url(ownerOf(key).publicKey);

async function loadOwn(store: PendingKeyStore, { account }: Vault): Promise<readonly PendingKey[]> {
  return (await store.load()).filter(({ slot }) => slot === account.id);
}

async function forget(store: PendingKeyStore, keys: readonly PendingKey[]): Promise<void> {
  if (keys.length === 0) return;
  await store.update((all) =>
    all.filter((pending) => !keys.some(({ encrypted }) => encrypted === pending.encrypted)),
  );
}

/** What to do with a saved key once its rotation has ended. */
export interface KeySaving {
  /** Forgets it, and the keys of earlier tries. */
  finished(): Promise<void>;
  /** Forgets it, because it was never sent. */
  refused(): Promise<void>;
}

export async function savePendingKey(
  store: PendingKeyStore,
  vault: Vault,
  { old, newKey, passcode }: RotationCall,
): Promise<KeySaving> {
  const { encryptKey } = await loadCipher();
  const encrypted = toBase64url(await encryptKey(newKey.reveal(), passcode));
  const pending = {
    slot: vault.account.id,
    oldOwner: encodeOwner(old),
    newOwner: encodeOwner(newKey),
    encrypted,
    checksum: await checksumOf(encrypted),
    savedAtMs: systemClock(),
  };
  const earlier = await loadOwn(store, vault);
  await store.update((all) => [...all, pending]);
  return { finished: () => forget(store, [...earlier, pending]), refused: () => forget(store, [pending]) };
}

/** Calls `Vault.rotate`, and keeps the new key for as long as nothing else may open it. */
export async function rotateWithSavedKey(
  store: PendingKeyStore,
  vault: Vault,
  call: RotationCall,
): Promise<Rotated> {
  const { old, newKey, passcode, options } = call;
  const saved = await savePendingKey(store, vault, call);
  try {
    const done = await vault.rotate(old.reveal(), passcode, { ...options, newKey: newKey.reveal() });
    await saved.finished();
    return done;
  } catch (error) {
    if (error instanceof HoldfastError && !error.evidence['mayBeInForce']) await saved.refused();
    throw error;
  }
}

/** Returns the saved keys that the account's passcode has. It needs no guess. */
export async function savedActiveKeys(store: PendingKeyStore, vault: Vault): Promise<readonly PendingKey[]> {
  const active: PendingKey[] = [];
  for (const pending of await loadOwn(store, vault)) {
    const state = await vault.account.checkOwner({ publicKey: fromBase64url(pending.newOwner) });
    if (state === 'current') active.push(pending);
  }
  return active;
}

/**
 * Decrypts the saved key that this passcode opens.
 * @returns undefined if the passcode opens none of them @throws `malformed` if one is damaged too
 */
export async function openSavedKey(
  saved: readonly PendingKey[],
  passcode: string,
): Promise<BackupKey | undefined> {
  const { decryptKey } = await loadCipher();
  const checksums = await Promise.all(saved.map(({ encrypted }) => checksumOf(encrypted)));
  const intact = saved.filter(({ checksum }, i) => checksum === checksums[i]);
  for (const { encrypted } of intact) {
    const key = await decryptKey(fromBase64url(encrypted), passcode);
    if (key !== undefined) return new Secret(key);
  }
  if (intact.length < saved.length)
    fail('malformed', 'the new key that this device saved is damaged, so it must come from the vault');
  return undefined;
}

/**
 * Deletes the saved keys that are no longer needed. Whoever copies a saved key can test passcodes without a
 * limit, so none may stay longer.
 */
export async function forgetObsoleteKeys(
  store: PendingKeyStore,
  vault: Vault,
  nowMs = systemClock(),
): Promise<void> {
  try {
    const saved = await loadOwn(store, vault);
    if (saved.length === 0) return;
    const finished = await finishedAmong(saved, vault);
    // A restored fleet may lack the rotation, and then this is the only copy of its key.
    const conflicts = await vault.account.conflicts().catch(() => undefined);
    if (conflicts === undefined || conflicts.length > 0) return;
    await forget(store, finished);
    for (const abandoned of saved.filter(({ savedAtMs }) => nowMs - savedAtMs >= ABANDONED_MS))
      if (!(await vault.account.usesOwner({ publicKey: fromBase64url(abandoned.newOwner) })))
        await forget(store, [abandoned]);
  } catch (error) {
    if (!isTolerable(error)) throw error;
  }
}

/** Another device has finished their rotation, and the account has a second recovery method again. */
async function finishedAmong(
  saved: readonly PendingKey[],
  { account }: Vault,
): Promise<readonly PendingKey[]> {
  const spare = (await account.methods()).find(({ method }) => method !== PASSCODE && method !== SECRETS);
  if (spare === undefined || (await account.lastRotation()) !== 'rotated') return [];
  const { ownerKey } = spare.registration.core;
  // A retiring fleet may show the account as an earlier rotation left it.
  if ((await account.checkOwner({ publicKey: ownerKey })) !== 'current') return [];
  return saved.filter(({ oldOwner }) => oldOwner !== toBase64url(ownerKey));
}
