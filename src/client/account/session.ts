/**
 * Provides `AccountSession`, which a `BackupAccount` keeps between calls: the device's records, the connection, and
 * the last failure.
 */
import { fail, type Id, systemClock, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import type { HistoryStorage } from '../history/storage/storage.ts';
import type { ConnectOptions } from '../vault/connect.ts';
import type { TextStorage } from '../vault/device-state/versioned-json.ts';
import { parseProfile } from '../vault/fleet-keys/profile.ts';
import type { Vault } from '../vault/vault.ts';
import { isCandidate } from './device/key-list.ts';
import { KeyMemory } from './device/key-memory.ts';
import { OtherUserIds } from './device/other-user-ids.ts';
import { type DeviceRecords, KeyRecord, type Notes, NotesRecord } from './device/records.ts';
import type { SharedStore, SharedStoreOptions } from './device/shared-store.ts';
import type { BackupAccountOptions } from './options.ts';
import type { AccountProblem } from './state/types.ts';

/** The defaults and functions that a platform adds to the app's options. */
export interface AccountPlatform {
  /** The profile, with the contents of any files that it names. Undefined in an app without a fleet. */
  readonly profile: string | object | undefined;
  readonly storage: TextStorage | undefined;
  readonly keyStore: TextStorage | undefined;
  /** Set on platforms where other apps use the same default stores. */
  readonly share?: (options: SharedStoreOptions) => SharedStore;
  connect(options: ConnectOptions): Promise<Vault>;
}

/** What the account knows of the app's open `Backups` objects. */
export interface AppBackups {
  /** The storage of the newest one. */
  readonly remote: HistoryStorage | undefined;
  /** Tells whether any of their folders has data. */
  hasData(): Promise<boolean>;
}

export const NO_FLEET = 'this call needs a fleet: pass "profile" and "login" to openBackupAccount';

const personOf = (tenant: string | null, userId: string): Id => hash(utf8(JSON.stringify([tenant, userId])));

/**
 * How long a connection is reused. It is limited, because a connection verifies the fleet's keys only when it
 * opens.
 */
const CONNECTION_LIFETIME_MS = 600_000;

export class AccountSession {
  readonly options: BackupAccountOptions;
  readonly backups: AppBackups;
  readonly hasFleet: boolean;
  /** The key record that this person has in an app without a profile. */
  readonly recordWithoutFleet: KeyRecord;
  /** A hash of the profile. It changes when the app ships other fleet keys. */
  readonly profile: Id;
  /** Set if other apps use the same key store. */
  readonly shared: SharedStore | undefined;
  readonly otherUserIds: OtherUserIds;
  /** Set if the device saves no backup keys. */
  readonly memory: KeyMemory | undefined;
  readonly clock: () => number;
  /** Why the last try to read the account failed. */
  problem: AccountProblem | undefined;
  /** The notes to work with while the storage cannot be read. They are never saved. */
  provisionalNotes: Notes = {};
  readonly #person: Id;
  readonly #platform: AccountPlatform;
  readonly #records: DeviceRecords;
  #connection: { readonly vault: Vault; readonly sinceMs: number; readonly hasKeptKeys: boolean } | undefined;
  #account: Id | undefined;

  /**
   * @param usesTenant whether the device's records are named after the fleet's tenant
   * @throws `configuration`
   */
  private constructor(
    options: BackupAccountOptions,
    platform: AccountPlatform,
    backups: AppBackups,
    usesTenant: boolean,
  ) {
    const profile = platform.profile === undefined ? undefined : parseProfile(platform.profile);
    const lacks = (name: string): never =>
      fail('configuration', `this platform has no "${name}" of its own: pass one to openBackupAccount`);
    this.options = options;
    this.backups = backups;
    this.hasFleet = profile !== undefined;
    const tenantProfile = usesTenant ? profile : undefined;
    const person = personOf(tenantProfile?.tenant ?? null, options.userId);
    this.profile = hash(utf8(JSON.stringify([profile?.entry, profile?.root])));
    const keyStore = options.keyStore ?? platform.keyStore ?? lacks('keyStore');
    const storage = options.storage ?? platform.storage ?? lacks('storage');
    this.shared =
      options.keyStore || tenantProfile === undefined
        ? undefined
        : platform.share?.({
            profile: tenantProfile,
            person,
            keyStore,
            storage,
            isStorageShared: !options.storage,
          });
    this.recordWithoutFleet = new KeyRecord(keyStore, personOf(null, options.userId));
    this.#records = this.shared ?? {
      keys: new KeyRecord(keyStore, person),
      notes: new NotesRecord(storage, person),
    };
    this.#person = person;
    this.otherUserIds = new OtherUserIds(keyStore, storage, person);
    const { keep = 'backup-key' } = options;
    this.memory = keep === 'backup-key' ? undefined : new KeyMemory(keep === 'cancel-key');
    this.clock = options.clock ?? systemClock;
    this.#platform = platform;
  }

  /** @throws `configuration`; `device-storage` if the device cannot tell which of its records has the key */
  static async open(
    options: BackupAccountOptions,
    platform: AccountPlatform,
    backups: AppBackups,
  ): Promise<AccountSession> {
    const session = new AccountSession(options, platform, backups, true);
    // Ignore a key store failure, which is reported when the keys are loaded. The next read of the account migrates
    // the keys of release 0.8.
    await session.shared?.open(session.profile).catch(() => undefined);
    if (!session.hasFleet || options.remote === undefined) return session;
    // A device keeps the records that it had before the app got its fleet.
    const keepsEarlierRecords =
      (await session.recordWithoutFleet.exists()) && !(await session.keys.load()).some(isCandidate);
    return keepsEarlierRecords ? new AccountSession(options, platform, backups, false) : session;
  }

  /** The storage of the backups: the account's own, or else that of an open `Backups` object. */
  get remote(): HistoryStorage | undefined {
    return this.options.remote ?? this.backups.remote;
  }

  get keys(): DeviceRecords['keys'] {
    return this.#records.keys;
  }

  get notes(): DeviceRecords['notes'] {
    return this.#records.notes;
  }

  /** Returns the id of the device's records for this person. @throws `device-storage` */
  async recordId(): Promise<Id> {
    return this.shared?.recordId() ?? this.#person;
  }

  /**
   * Returns the last connection if it is still usable, and otherwise connects.
   * @param mayKeepKeys lets a refresh use the saved fleet keys, which saves requests. A change must first
   *   compare the keys of several nodes.
   */
  async vault(signal: AbortSignal | undefined, mayKeepKeys = false): Promise<Vault> {
    const last = this.#connection;
    const ageMs = this.clock() - (last?.sinceMs ?? 0);
    const isRecent = ageMs >= 0 && ageMs < CONNECTION_LIFETIME_MS;
    if (last && isRecent && (mayKeepKeys || !last.hasKeptKeys)) return last.vault;
    const { userId, keyStore, keep, recipientOf, about, passkeys, verifyPerson, ...rest } = this.options;
    const { profile, login, remote, stateFolder, ...options } = rest;
    if (profile === undefined || login === undefined) fail('configuration', NO_FLEET);
    const vault = await this.#platform.connect({
      ...options,
      profile,
      login,
      keptKeys: mayKeepKeys,
      ...(signal && { signal }),
    });
    this.#account ??= vault.account.id;
    if (vault.account.id !== this.#account)
      fail(
        'configuration',
        '"login" gave the token of another person: open a new account object for each person',
      );
    this.#connection = {
      vault,
      sinceMs: this.clock(),
      hasKeptKeys: mayKeepKeys && vault.learned !== undefined,
    };
    return vault;
  }

  /** Makes the next call verify the fleet's keys again, and look for the account's fleet. */
  disconnect(): void {
    this.#connection = undefined;
  }
}
