/** One person's fleet, storage and phones. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, vi } from 'vitest';
import { isVanishedItem } from '../../../src/client/history/lineage/vanished.ts';
import { HoldfastError } from '../../../src/client/index.ts';
import {
  type BackupsOptions,
  type History,
  openHistory,
  type Snapshot,
  type SnapshotInfo,
} from '../../../src/client/platforms/node/history/main.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { newFolder } from '../history/samples.ts';
import { Bucket } from './bucket.ts';
import { countIn } from './messenger.ts';
import { Phone } from './phone.ts';

export const DAY_MS = 86_400_000;
export const HOUR_MS = DAY_MS / 24;
export const PASSCODE = '830947';

export class World {
  readonly fleet = new MemoryFleet();
  readonly bucket = new Bucket();
  key = '';
  readonly #earlierKeys: string[] = [];
  readonly #scratch = join(newFolder(), 'look.db');

  constructor() {
    // Hourly backups then stay within one day.
    this.fleet.advance(DAY_MS + HOUR_MS - (this.fleet.nowMs % DAY_MS));
  }

  /** Makes a phone that has the key, and no data. */
  async phone(options: Partial<BackupsOptions> = {}): Promise<Phone> {
    const phone = new Phone(this, options);
    const result = await (this.key
      ? phone.account.unlock({ key: this.key })
      : phone.account.turnOn({ passcode: PASSCODE }));
    expect(result).toMatchObject({ kind: 'done' });
    this.key = (await phone.account.exportKey())!;
    return phone;
  }

  /** Makes a phone with 3,000 messages and 50 photos, all backed up. */
  async usedPhone(photoBytes?: number): Promise<Phone> {
    const phone = await this.phone();
    phone.say('old', 3000);
    phone.shoot('old', 50, photoBytes);
    expect(await phone.live(2, 'early')).toMatchObject({ kind: 'done', urgentAlerts: [] });
    return phone;
  }

  rotateTo(key: string): void {
    this.#earlierKeys.unshift(this.key);
    this.key = key;
  }

  /** Reads the storage with the low-level calls, bypassing the bucket's counters and hooks. */
  history(): History {
    const copy = new Bucket();
    for (const [name, bytes] of this.bucket.objects) copy.objects.set(name, bytes);
    const vault = { checkKey: async () => 'current' as const, earlierKeys: async () => [] };
    return openHistory({ key: this.key, earlierKeys: this.#earlierKeys, vault, storage: copy.storage() });
  }

  async withDatabaseOf<T>(
    snapshot: Snapshot,
    look: (database: DatabaseSync) => T,
    file = 'messages.db',
  ): Promise<T> {
    for (const suffix of ['-wal', '-shm']) rmSync(this.#scratch + suffix, { force: true });
    writeFileSync(this.#scratch, await snapshot.read(file));
    if (snapshot.items.some(({ name }) => name === `${file}-wal`))
      writeFileSync(`${this.#scratch}-wal`, await snapshot.read(`${file}-wal`));
    using database = new DatabaseSync(this.#scratch);
    return look(database);
  }

  /** Lists the devices' backups, the newest data first. */
  async devices(): Promise<SnapshotInfo[]> {
    const backups = (await this.history().list()).filter(({ isDefault, isRival }) => isDefault || isRival);
    return backups.sort(
      (a, b) => Number(a.earlierKey) - Number(b.earlierKey) || b.changedAtMs! - a.changedAtMs!,
    );
  }

  /** Counts the messages and photos with this tag: the most in any snapshot, and those in the backup with the newest data. */
  async find(tag: string) {
    const history = this.history();
    const found = { messages: 0, photos: 0, snapshots: 0, inNewest: { messages: 0, photos: 0 } };
    const newest = (await this.devices())[0]?.id;
    for (const { id } of await history.list()) {
      const snapshot = await history.open({ id });
      const hasDatabase = snapshot.items.some(({ name }) => name === 'messages.db');
      const messages = hasDatabase
        ? await this.withDatabaseOf(snapshot, (database) => countIn(database, tag))
        : 0;
      const stored = snapshot.items.filter(({ name, bytes }) => bytes > 0 && name.includes(`/${tag}-`));
      const photos = stored.filter(({ name }) => !isVanishedItem(name)).length;
      found.snapshots += 1;
      found.messages = Math.max(found.messages, messages);
      found.photos = Math.max(found.photos, stored.length);
      if (id === newest) found.inNewest = { messages, photos };
    }
    return found;
  }

  /** Returns the contents that a text file has in the snapshots. */
  async versionsOf(name: string): Promise<string[]> {
    const history = this.history();
    const versions: string[] = [];
    for (const { id } of await history.list()) {
      const snapshot = await history.open({ id });
      if (snapshot.items.some((item) => item.name === name))
        versions.push(String(Buffer.from(await snapshot.read(name))));
    }
    return versions;
  }

  /** Makes a phone with this name, whose 100 messages and two photos have the name as their tag, and are backed up. */
  async device(name: string, options: Partial<BackupsOptions> = {}): Promise<Phone> {
    const phone = await this.phone({ device: name, ...options });
    phone.say(name, 80);
    phone.shoot(name, 2);
    expect(await phone.live(1, name, HOUR_MS)).toMatchObject({ kind: 'done' });
    return phone;
  }

  /** Makes a phone whose restore has brought the database and some of the photos, and then lost the network. */
  async halfRestored(): Promise<Phone> {
    const phone = await this.phone();
    const last = this.bucket
      .namesIn('packs')
      .findLast((name) => this.bucket.objects.get(name)!.length > 500e3);
    this.bucket.hook = async (_, name) => {
      if (name !== last) return;
      await vi.waitUntil(() => phone.photos.length > 3, { timeout: 60_000, interval: 5 });
      throw new HoldfastError('unreachable', 'no network');
    };
    expect(await phone.restore()).toMatchObject({ kind: 'unavailable', code: 'unreachable' });
    this.bucket.hook = undefined;
    expect(phone.photos.length).toBeLessThan(50);
    return phone;
  }
}
