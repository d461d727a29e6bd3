/**
 * What the CLI stores on a person's device. It stores the backup key only if the person asks for it (account/key.ts),
 * and never a passcode.
 *
 *   HOME/device.json   0600: the user and the trusted fleet (state.ts has the formats)
 *   HOME/account/      the keys and notes of `BackupAccount`: an owner key or a cancel key, recipients, record keys, and the
 *                      last reading
 *   HOME/kept.json     0600: whether this device keeps backup keys, and the keys for other backup programs
 *   HOME/login.json    0600: the login at an OpenID provider (login/login.ts)
 *   HOME/key64.json    0600: the recipient of a 64-digit key, for backups without a fleet
 *   HOME/backups.json  0600: when this device last backed up which folder (backups/backup-log.ts)
 *   HOME/fleets/       the fleet keys seen under each root, with the last bundle that verified
 *   HOME/memos/FLEET/  unfinished operations (client/vault/device-state/pending-store.ts); by fleet, because slots share their ids
 */

import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { fileStorage, stateFolder } from '#client/node';
import { type PublishedProfile, parseAs, publishedSchema } from '#platform/deployment';
import { fail, jsonText } from '#protocol/base';
import * as v from '#protocol/schema';
import { withLock } from './lock.ts';
import { loginJson } from './login/login-json.ts';
import type { PendingKey } from './rotation/pending-keys.ts';
import {
  type BackupIndex,
  backupIndexSchema,
  type Kept,
  type Key64State,
  keptSchema,
  key64Schema,
  loginSchema,
  oldKeyCheckSchema,
  type Profile,
  pendingKeysSchema,
  personalFields,
  profileSchema,
  type StoredLogin,
  userFields,
  type v1FleetFields,
} from './state.ts';
import { isInV1Fleet } from './v1/profile.ts';

export class DeviceHome {
  readonly path: string;
  /** The profile as this command last read or saved it. */
  #lastRead: Profile | undefined;

  /** @param path by default the platform's folder for the state of applications */
  constructor(path?: string) {
    this.path = path ?? join(stateFolder(), 'holdfast');
  }

  /** @throws `configuration` */
  async load(): Promise<Profile> {
    this.#lastRead = await this.#read('device.json', profileSchema);
    return (
      this.#lastRead ??
      fail(
        'configuration',
        'this device is not set up. Run: holdfast setup --profile FILE --user NAME. Whoever runs your vault gives you the file',
      )
    );
  }

  /**
   * Sets up this device. It keeps its data if the person and the organisation are the same.
   * @throws `not-allowed` if it keeps a key of somebody else, because that may be the last copy
   */
  async setUp(from: PublishedProfile, user: string): Promise<void> {
    const before = await this.#read('device.json', profileSchema);
    this.#lastRead = before;
    if (before === undefined) return this.save({ ...from, user });
    const had = v.parse(v.object(personalFields), before);
    const isSameAccount = before.user === user && before.tenant === from.tenant;
    const isLeavingV1 = before.user === user && isInV1Fleet(before);
    // The folder `account` has its keys by tenant and user. Those that are still in the profile move with it.
    const keepsInProfile = !isLeavingV1 && (had.key ?? had.earlierKeys ?? had.tools ?? had.earlierTools);
    if (!isSameAccount && (keepsInProfile || (await this.kept())))
      fail(
        'not-allowed',
        `this device keeps a key of ${before.user}: remove it (holdfast key --forget), or pass another --home`,
      );
    if (isLeavingV1) return this.save({ ...from, user, ...had, ...(await v1FleetToLeave(before, from)) });
    if (isSameAccount) return this.save({ ...from, user, ...had });
    return this.save({ ...from, user });
  }

  /** Saves the fields that this command changed, so that what another one saved meanwhile stays. */
  async save(value: Profile): Promise<void> {
    const lastRead = this.#lastRead;
    const wanted = v.parse(profileSchema, value);
    await this.withLock(async () => {
      const stored = lastRead && (await this.#read('device.json', profileSchema));
      await this.#write(
        'device.json',
        stored ? v.parse(profileSchema, merge(lastRead, wanted, stored)) : wanted,
      );
      this.#lastRead = wanted;
    });
  }

  /** Returns what this device keeps besides owner keys, if it keeps anything. */
  kept(): Promise<Kept | undefined> {
    return this.#read('kept.json', keptSchema);
  }

  updateKept(change: (kept: Kept) => Kept): Promise<void> {
    return this.withLock(async () =>
      this.#write('kept.json', change((await this.kept()) ?? { keepsKey: false })),
    );
  }

  /** Returns the encrypted new keys that unfinished rotations of releases up to 0.8 have left. */
  async oldRotation(): Promise<readonly PendingKey[]> {
    return (await this.#read('rotation.json', pendingKeysSchema)) ?? [];
  }

  async removeFromOldRotation(isRemoved: (saved: PendingKey) => boolean): Promise<void> {
    const saved = await this.oldRotation();
    const left = saved.filter((key) => !isRemoved(key));
    if (left.length === saved.length) return;
    await (left.length === 0 ? this.remove('rotation.json') : this.#write('rotation.json', left));
  }

  /** Returns what the fleet last told such a release. It counts until this release has read the account. */
  oldKeyCheck(): Promise<v.Output<typeof oldKeyCheckSchema> | undefined> {
    return this.#read('key-check.json', oldKeyCheckSchema).catch(() => undefined);
  }

  remove(name: string): Promise<void> {
    return rm(join(this.path, name), { force: true });
  }

  /** Whether this device was set up for a fleet. */
  async isSetUp(): Promise<boolean> {
    return (await this.#text('device.json')) !== undefined;
  }

  login(): Promise<StoredLogin | undefined> {
    return this.#read('login.json', loginSchema);
  }

  saveLogin(value: StoredLogin): Promise<void> {
    return this.#write('login.json', { ...value, login: v.encode(loginJson, value.login) });
  }

  /** Runs `run` under a lock that all commands share. It must not take the lock again. */
  withLock<T>(run: () => Promise<T>): Promise<T> {
    return withLock(this.path, run);
  }

  /** Returns what this device stores for a 64-digit key, if there is one. @throws `configuration` */
  key64(): Promise<Key64State | undefined> {
    return this.#read('key64.json', key64Schema);
  }

  /** Whether this device has a 64-digit key, and was never set up for a fleet. */
  async hasOnlyKey64(): Promise<boolean> {
    return !(await this.isSetUp()) && (await this.key64()) !== undefined;
  }

  saveKey64(value: Key64State): Promise<void> {
    return this.withLock(() => this.#write('key64.json', value));
  }

  /** @throws `configuration` */
  backupIndex(): Promise<BackupIndex | undefined> {
    return this.#read('backups.json', backupIndexSchema);
  }

  /**
   * Updates the index of this device's last backups.
   * @param first the index to change if there is none yet; without it, none is made
   */
  async updateBackupIndex(
    change: (last: BackupIndex['last']) => BackupIndex['last'],
    first?: BackupIndex,
  ): Promise<void> {
    if (first === undefined && (await this.backupIndex()) === undefined) return;
    await this.withLock(async () => {
      const index = (await this.backupIndex()) ?? first;
      if (index !== undefined) await this.#write('backups.json', { ...index, last: change(index.last) });
    });
  }

  async #read<T>(name: string, schema: v.Schema<T>): Promise<T | undefined> {
    const text = await this.#text(name);
    return text === undefined ? undefined : parseAs(schema, text, join(this.path, name));
  }

  async #text(name: string): Promise<string | undefined> {
    return (await fileStorage(this.path).getItem(name)) ?? undefined;
  }

  async #write(name: string, value: object): Promise<void> {
    await fileStorage(this.path).setItem(name, jsonText(value));
  }
}

/** Keeps the profile of the older fleet, unless the new one pins the same keys. */
async function v1FleetToLeave(
  before: Profile,
  from: PublishedProfile,
): Promise<Pick<Profile, keyof typeof v1FleetFields>> {
  const { backup, confirmed, previous } = before;
  const own = v.parse(
    publishedSchema,
    Object.fromEntries(Object.entries(before).filter(([name]) => !Object.hasOwn(userFields, name))),
  );
  const old = previous?.profile ?? own;
  const pinnedBy = (published: PublishedProfile) =>
    readFile('entryFile' in published ? published.entryFile : published.rootFile, 'utf8').catch(
      () => undefined,
    );
  const keys = await pinnedBy(old);
  const isLeaving = backup !== undefined && keys !== undefined && keys !== (await pinnedBy(from));
  return {
    ...(confirmed && { confirmed }),
    ...(isLeaving && { previous: { fleet: backup.fleet, profile: old } }),
  };
}

export type Fields = Readonly<Record<string, unknown>>;

/** A three-way merge by field. If both changed a field, `ours` wins. */
export function merge(base: Fields, ours: Fields, theirs: Fields): Fields {
  const fields = Object.keys({ ...ours, ...theirs }).map((name) => [
    name,
    (isDeepStrictEqual(ours[name], base[name]) ? theirs : ours)[name],
  ]);
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}
