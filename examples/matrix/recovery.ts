/**
 * Keeps Matrix's recovery key in the vault's secrets, so that a PIN opens the old messages on a new device.
 * docs/integrate/vault.md explains it.
 */
import { HoldfastError, type LoginRequest, type Vault } from '@holdfast/client';
import { type MatrixClient, MatrixError, Method } from 'matrix-js-sdk';
import {
  type CryptoApi,
  type CryptoCallbacks,
  DecryptionKeyDoesNotMatchError,
  decodeRecoveryKey,
  type KeyBackupInfo,
} from 'matrix-js-sdk/lib/crypto-api/index.js';
import type { SecretStorageKeyDescription } from 'matrix-js-sdk/lib/secret-storage.js';
import { deepCompare } from 'matrix-js-sdk/lib/utils.js';

type RecoveryKey = Uint8Array<ArrayBuffer>;
type Descriptions = Record<string, SecretStorageKeyDescription>;

const PREFIX = 'matrix.';
const DEFAULT_KEY = 'm.secret_storage.default_key';
const KEY_BACKUP = 'm.megolm_backup.v1';

/** The `login` of `connect`. It asks the module in holdfast_login.py. */
export function loginAt(baseUrl: string, accessToken: string) {
  return async ({ nonce }: LoginRequest): Promise<string> => {
    const response = await fetch(`${baseUrl}/_synapse/client/holdfast`, {
      method: 'POST',
      headers: { authorization: `Bearer ${accessToken}` },
      body: JSON.stringify({ nonce }),
    });
    if (response.ok) return (await response.json()).token;
    const code = response.status === 401 ? 'pass-refused' : 'account-service-away';
    throw new HoldfastError(code, `Synapse answers ${response.status}: ${await response.text()}`);
  };
}

export class Recovery {
  readonly #client: MatrixClient;
  readonly #crypto: CryptoApi;
  readonly #vault: Vault;
  readonly #key: string;

  /**
   * @param client after `initRustCrypto` and `startClient`. Its `cryptoCallbacks` must call `getSecretStorageKey`.
   * @param key the vault's key, which the PIN has opened
   */
  constructor(client: MatrixClient, vault: Vault, key: string) {
    const crypto = client.getCrypto();
    if (crypto === undefined) throw new Error('call initRustCrypto first');
    this.#client = client;
    this.#crypto = crypto;
    this.#vault = vault;
    this.#key = key;
  }

  readonly getSecretStorageKey: NonNullable<CryptoCallbacks['getSecretStorageKey']> = async ({ keys }) => {
    const found = await this.#find(keys);
    return found ? [found.id, found.recoveryKey] : null;
  };

  /**
   * For an account without a recovery key. If it throws, call it again.
   * @returns false if the account has a recovery key that the vault lacks, or a backup whose key this device lacks
   */
  async setUp(): Promise<boolean> {
    if (await this.#hasForeignKey()) return false;
    await this.#requireSyncedBackupKey();
    if (!(await this.#loadBackupKey())) {
      await this.#deleteEmptyBackups();
      await this.#crypto.checkKeyBackupAndEnable();
      const backup = await this.#fetchBackup();
      if (backup && !(await this.#hasKeyOf(backup))) return false;
    }

    await this.#crypto.bootstrapCrossSigning({});
    await this.#crypto.bootstrapSecretStorage({ createSecretStorageKey: () => this.#create() });
    // This deletes all versions, so the server is asked once more, just before.
    if ((await this.#fetchBackup()) === undefined) await this.#crypto.resetKeyBackup();
    return this.#loadBackupKey();
  }

  /** For a recovery key that another Matrix client has made. @returns false if it is not the account's */
  async adopt(typed: string): Promise<boolean> {
    const recoveryKey = decodeRecoveryKey(typed);
    const [, description] = (await this.#client.secretStorage.getKey()) ?? [];
    if (description === undefined || !(await this.#fits(recoveryKey, description))) return false;
    await this.#keep(recoveryKey);
    return true;
  }

  /** On a new device. @returns false if the vault lacks the recovery key: ask for it, and `adopt` it */
  async restore(): Promise<boolean> {
    if ((await this.#findKeyOfBackup()) === undefined) return false;
    await this.#crypto.loadSessionBackupPrivateKeyFromSecretStorage();
    await this.#crypto.bootstrapCrossSigning({});
    await this.#crypto.restoreKeyBackup();
    return true;
  }

  /** Replaces the recovery key, and keeps the messages. If it throws, call it again. */
  async reset(): Promise<void> {
    const old = await this.#findKeyOfBackup();
    // Matrix encrypts under the new key only the secrets that this device has.
    if (!(await this.#loadBackupKey()))
      throw new Error('the stored key does not open the current backup: sync and call again, or call setUp');
    await this.#crypto.bootstrapCrossSigning({});
    await this.#crypto.bootstrapSecretStorage({
      createSecretStorageKey: () => this.#create(),
      setupNewSecretStorage: true,
    });
    // Any other key may belong to a reset that is under way on another device.
    if (old !== undefined && old.name !== (await this.#findKeyOfBackup())?.name)
      await this.#vault.setSecret(this.#key, old.name, null);
  }

  /** matrix-js-sdk answers from its last sync, and would replace a recovery key that it has not heard of. */
  async #hasForeignKey(): Promise<boolean> {
    const id = (await this.#fetchAccountData(DEFAULT_KEY))?.key;
    if (id === undefined) return false;
    const [syncedId, description] = (await this.#client.secretStorage.getKey()) ?? [];
    if (syncedId !== id || description === undefined)
      throw new Error('this client has not synced the recovery key yet: call again');
    return (await this.#find({ [id]: description })) === undefined;
  }

  /** Otherwise a version that another device has just made would look like one whose key is lost. */
  async #requireSyncedBackupKey(): Promise<void> {
    const stored = await this.#fetchAccountData(KEY_BACKUP);
    const synced = this.#client.getAccountData(KEY_BACKUP)?.getContent();
    if (!deepCompare(stored?.encrypted, synced?.['encrypted']))
      throw new Error('this client has not synced the key of the backup yet: call again');
  }

  /**
   * An interrupted set-up leaves one, whose key may be lost. The server shows an older version only after
   * that.
   */
  async #deleteEmptyBackups(): Promise<void> {
    for (let backup = await this.#fetchBackup(); backup?.count === 0; backup = await this.#fetchBackup())
      await this.#crypto.deleteKeyBackupVersion(backup.version);
  }

  #fetchBackup(): Promise<KeyBackupInfo | undefined> {
    return this.#fetch('/room_keys/version');
  }

  #fetchAccountData(type: string): Promise<{ key?: string; encrypted?: object } | undefined> {
    return this.#fetch(`/user/${encodeURIComponent(this.#client.getSafeUserId())}/account_data/${type}`);
  }

  /** Asks the server, past the client's caches. Only its own "not found" counts as none. */
  async #fetch<T>(path: string): Promise<T | undefined> {
    try {
      return await this.#client.http.authedRequest<T>(Method.Get, path);
    } catch (error) {
      if (error instanceof MatrixError && error.errcode === 'M_NOT_FOUND') return undefined;
      throw error;
    }
  }

  /** @returns false unless the secret storage has the key of the server's current version, and the vault opens it */
  async #loadBackupKey(): Promise<boolean> {
    const backup = await this.#fetchBackup();
    if (backup === undefined || (await this.#findKeyOfBackup()) === undefined) return false;
    // matrix-js-sdk compares the key with the version that it has cached.
    await this.#crypto.checkKeyBackupAndEnable();
    try {
      await this.#crypto.loadSessionBackupPrivateKeyFromSecretStorage();
    } catch (error) {
      if (error instanceof DecryptionKeyDoesNotMatchError) return false;
      throw error;
    }
    return this.#hasKeyOf(backup);
  }

  async #hasKeyOf(backup: KeyBackupInfo): Promise<boolean> {
    return (await this.#crypto.isKeyBackupTrusted(backup)).matchesDecryptionKey;
  }

  /** The vault has the key before Matrix uses it, so a crash in between loses nothing. */
  async #create() {
    const made = await this.#crypto.createRecoveryKeyFromPassphrase();
    await this.#keep(made.privateKey);
    return made;
  }

  /** Each key has a name of its own, so none overwrites one that is still needed. */
  async #keep(recoveryKey: RecoveryKey): Promise<void> {
    const [fingerprint] = new BigUint64Array(await crypto.subtle.digest('SHA-256', recoveryKey));
    await this.#vault.setSecret(this.#key, `${PREFIX}${fingerprint}`, recoveryKey);
  }

  async #findKeyOfBackup() {
    return this.#find((await this.#client.secretStorage.isStored(KEY_BACKUP)) ?? {});
  }

  async #find(descriptions: Descriptions) {
    for (const [name, bytes] of await this.#vault.secrets(this.#key)) {
      if (!name.startsWith(PREFIX)) continue;
      const recoveryKey = Uint8Array.from(bytes);
      for (const [id, description] of Object.entries(descriptions))
        if (await this.#fits(recoveryKey, description)) return { id, name, recoveryKey };
    }
    return undefined;
  }

  /** Without a `mac`, `checkKey` would accept every key. */
  async #fits(recoveryKey: RecoveryKey, description: SecretStorageKeyDescription): Promise<boolean> {
    return Boolean(description.mac) && this.#client.secretStorage.checkKey(recoveryKey, description);
  }
}
