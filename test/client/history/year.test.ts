/** Simulates a generated year of one person's phones, whose app is the sample of release 0.7. */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, expect, it, vi } from 'vitest';
import type { BackedUp, History } from '../../../src/client/history/index.ts';
import { runs } from '../../sweep.ts';
import { DAY_MS, idsOf } from './marked.ts';
import { Dice } from './network.ts';
import { importOldPage, newFolder } from './samples.ts';
import { interruptAfter } from './scenarios.ts';
import { digestOf, noise, restored, Site } from './site.ts';

const SEEDS = process.env['HOLDFAST_LONG'] === '1' ? [1, 2, 3, 4, 5, 6, 7, 8] : [1];
/** The short run has each mishap once, and lasts longer than the retention. */
const DAYS = runs(48, 364);
const DAYS_BETWEEN_MISHAPS = runs(4, 9);
const KEPT_DAYS = 30;
const HOUR_MS = DAY_MS / 24;

function query(path: string, sql: string): string[] {
  using database = new DatabaseSync(path);
  database.exec('PRAGMA synchronous=OFF; CREATE TABLE IF NOT EXISTS rows (kind, name, body)');
  return database
    .prepare(sql)
    .all()
    .map(({ name }) => String(name));
}

class Phone {
  readonly home = newFolder();
  readonly database = join(this.home, 'data/messages.db');
  /** Some apps take the list of photos from the folder, and others from the database. */
  readonly listsFolder: boolean;
  /** Messages and photos that no backup has yet, with their digests. */
  readonly unsaved = new Map<string, string>();
  restoreStage: 'put off' | 'interrupted' | 'done' = 'put off';

  constructor(listsFolder: boolean) {
    this.listsFolder = listsFolder;
    this.wipe();
  }

  wipe(): void {
    rmSync(join(this.home, 'data'), { recursive: true, force: true });
    mkdirSync(this.pathOf(''), { recursive: true });
    this.unsaved.clear();
  }

  pathOf(photo: string): string {
    return join(this.home, 'data/media', photo);
  }

  photos(): string[] {
    return this.listsFolder
      ? readdirSync(this.pathOf(''))
      : query(this.database, "SELECT name FROM rows WHERE kind = 'photo'");
  }

  add(kind: 'message' | 'photo', name: string): void {
    query(
      this.database,
      `INSERT INTO rows VALUES ('${kind}', '${name}', '${noise(name, 150).toString('hex')}')`,
    );
    if (kind === 'message') this.unsaved.set(name, '');
  }

  write(photo: string, content: Uint8Array): void {
    writeFileSync(this.pathOf(photo), content);
    this.unsaved.set(`media/${photo}`, digestOf(content));
  }
}

class Year {
  readonly events = new Set<string>();
  readonly #site = new Site();
  readonly #dice: Dice;
  readonly #app: Awaited<ReturnType<typeof importOldPage>>;
  /** The data that the person has backed up and not deleted, which must therefore be restorable. */
  readonly #owed = new Map<string, string>();
  /** The id of each day's last snapshot. */
  readonly #lastOfDays = new Map<number, string>();
  readonly #mishaps: (() => Promise<void>)[] = [];
  #day = 0;
  #phone = new Phone(true);
  #leftOn: Phone | undefined;
  #quotaBytes = Number.POSITIVE_INFINITY;
  /** Nothing has happened that could excuse a backup that is not the default. */
  #isOrdinary = true;

  constructor(seed: number, app: unknown) {
    this.#dice = new Dice(seed);
    this.#app = app;
    this.#phone.restoreStage = 'done';
  }

  async live(day: number): Promise<void> {
    const dice = this.#dice;
    this.#day = day;
    vi.setSystemTime(day * DAY_MS);
    if (day % DAYS_BETWEEN_MISHAPS === 0) await this.#mishap();
    else if (this.#phone.restoreStage !== 'done' && dice.oneIn(2)) await this.#restore(true);
    this.#use(day);
    if (dice.oneIn(5)) this.#leftOn = undefined;
    if (this.#leftOn !== undefined) {
      if (dice.oneIn(3)) this.#leftOn.add('message', `late ${day}`);
      await this.#backUp(this.#leftOn);
    }
    if (dice.oneIn(8))
      await this.#unlessInterrupted('backup interrupted', this.#backUp(this.#phone, dice.below(70)));
    else await this.#scheduledBackup();
    if (day % 12 === 0 || day === DAYS) await this.#expectNothingLost(day);
  }

  async #mishap(): Promise<void> {
    if (this.#phone.restoreStage !== 'done') await this.#restore(false);
    if (this.#mishaps.length === 0)
      this.#mishaps.push(
        () => this.#replacePhone('lost'),
        () => this.#replacePhone('left on'),
        () => this.#transfer('without state'),
        () => this.#transfer('with state'),
        () => this.#transferDuringRestore(),
        () => this.#emptyDatabase(),
        () => this.#corruptDatabase(),
        () => this.#rollBack(),
        () => this.#losePhotos(),
        () => this.#fillQuota(this.#day),
      );
    await this.#mishaps.splice(this.#dice.below(this.#mishaps.length), 1)[0]!();
  }

  async #scheduledBackup(): Promise<BackedUp> {
    const result = await this.#backUp(this.#phone);
    expect(result.isDefault || !this.#isOrdinary, `the default of day ${this.#day}`).toBe(true);
    if (result.rivals.length > 0) this.events.add('rival');
    this.#lastOfDays.set(this.#day, result.id);
    return result;
  }

  async #transfer(how: 'with state' | 'without state'): Promise<void> {
    const former = this.#phone;
    this.#phone = Object.assign(new Phone(former.listsFolder), { restoreStage: 'done' as const });
    for (const part of how === 'with state' ? ['data', 'state'] : ['data'])
      cpSync(join(former.home, part), join(this.#phone.home, part), { recursive: true });
    this.#leftOn = how === 'with state' ? undefined : former;
    await this.#scheduledBackup();
  }

  /**
   * Moves the data to another phone when a restore has brought only the database. That phone gets none of the
   * SDK's state.
   */
  async #transferDuringRestore(): Promise<void> {
    this.#phone.add('photo', `${this.#day}c.jpg`);
    this.#phone.write(`${this.#day}c.jpg`, noise(this.#day, 3000));
    await this.#scheduledBackup();
    const phone = new Phone(true);
    const { storage, vault, keys } = this.#site;
    const get: typeof storage.get = (...given) =>
      existsSync(phone.database) ? interruptAfter(storage, -1).get(...given) : storage.get(...given);
    const history = this.#app.historyOf(vault, keys[0], { ...storage, get }, phone.home);
    await expect(this.#app.restore(history, phone.home)).rejects.toMatchObject({ code: 'aborted' });
    this.#phone = phone;
    await this.#transfer('without state');
    this.#leftOn = undefined;
    this.#phone.restoreStage = 'interrupted';
    expect(await this.#scheduledBackup()).toMatchObject({ gone: [] });
    expect(await this.#site.restored()).toHaveProperty([`media/${this.#day}c.jpg`]);
  }

  /**
   * Empties the database as a faulty migration would, and then backs up hourly. Only earlier days still have
   * the messages.
   */
  async #emptyDatabase(): Promise<void> {
    const lost = query(this.#phone.database, "DELETE FROM rows WHERE kind = 'message' RETURNING name");
    const owed = lost.filter((name) => this.#owed.has(name));
    for (const name of lost) this.#forget(name);
    for (let hour = 1; hour <= 8; hour += 1) {
      vi.setSystemTime(this.#day * DAY_MS + hour * HOUR_MS);
      await this.#scheduledBackup();
    }
    const found = await this.#contentsOf(await this.#site.device().list());
    expect(owed.filter((name) => !found.has(`${name},`))).toEqual([]);
  }

  async #corruptDatabase(): Promise<void> {
    const { database } = this.#phone;
    const whole = readFileSync(database);
    const [root] = query(database, "SELECT rootpage AS name FROM sqlite_schema WHERE name = 'rows'");
    writeFileSync(database, Buffer.from(whole).fill(0, (Number(root) - 1) * 4096, Number(root) * 4096));
    await expect(this.#backUp(this.#phone)).rejects.toThrow(/corrupt|malformed/);
    writeFileSync(database, whole);
  }

  async #rollBack(): Promise<void> {
    await this.#scheduledBackup();
    const earlier = readFileSync(this.#phone.database);
    this.#phone.add('message', `rolled back ${this.#day}`);
    const { id } = await this.#scheduledBackup();
    writeFileSync(this.#phone.database, earlier);
    expect(await this.#scheduledBackup()).toMatchObject({
      isDefault: true,
      rivals: expect.arrayContaining([expect.objectContaining({ id })]),
    });
  }

  async #losePhotos(): Promise<void> {
    const phone = this.#phone;
    for (const name of [`${this.#day}a.jpg`, `${this.#day}b.jpg`]) {
      phone.add('photo', name);
      phone.write(name, noise(name, 3000));
    }
    await this.#scheduledBackup();
    const names = phone.photos();
    for (const name of names) rmSync(phone.pathOf(name), { force: true });
    const { gone = [], skipped } = await this.#scheduledBackup();
    expect((phone.listsFolder ? gone : skipped).map(({ name }) => name).sort()).toEqual(
      names.map((name) => `media/${name}`).sort(),
    );
  }

  #forget(name: string): void {
    for (const names of [this.#owed, this.#phone.unsaved, this.#leftOn?.unsaved]) names?.delete(name);
  }

  #use(day: number): void {
    const phone = this.#phone;
    const dice = this.#dice;
    phone.add('message', `message ${day}`);
    if (dice.oneIn(3)) {
      phone.add('photo', `${day}.jpg`);
      phone.write(`${day}.jpg`, noise(day, 3000));
    }
    const photos = phone.photos().filter((name) => existsSync(phone.pathOf(name)));
    const photo = photos[dice.below(photos.length || 1)];
    if (photo === undefined || photos.length < 5) return;
    if (dice.oneIn(10)) {
      phone.write(photo, noise(`edit ${day}`, 3000));
      this.#owed.delete(`media/${photo}`);
      return;
    }
    const deletes = dice.oneIn(10);
    if (deletes) this.#delete(photo);
    else if (dice.oneIn(10) && !phone.listsFolder) {
      rmSync(phone.pathOf(photo));
      phone.unsaved.delete(`media/${photo}`);
    }
  }

  #delete(photo: string): void {
    query(this.#phone.database, `DELETE FROM rows WHERE name = '${photo}'`);
    rmSync(this.#phone.pathOf(photo));
    this.#forget(`media/${photo}`);
  }

  async #replacePhone(former: 'lost' | 'left on'): Promise<void> {
    this.#leftOn = former === 'lost' ? undefined : this.#phone;
    if (former === 'lost') this.#site.keys.unshift(digestOf(this.#site.keys[0]!));
    this.#phone = new Phone(this.#dice.oneIn(2));
    this.#isOrdinary = false;
    if (this.#dice.oneIn(2)) await this.#scheduledBackup();
    await this.#restore(true);
  }

  async #restore(isInterrupted: boolean): Promise<void> {
    const phone = this.#phone;
    const isFirst = phone.restoreStage === 'put off';
    const snapshots = this.#site.names('snapshots/').length;
    if (isFirst) phone.wipe();
    const history = this.#historyOf(phone, isInterrupted ? snapshots + 8 + this.#dice.below(12) : undefined);
    const finish = ({ failed }: { failed: unknown[] }): void => {
      phone.restoreStage = 'done';
      if (isFirst) expect(failed).toEqual([]);
    };
    await this.#unlessInterrupted('restore interrupted', this.#app.restore(history, phone.home).then(finish));
    if (!existsSync(phone.database)) return;
    this.#isOrdinary = true;
    if (phone.restoreStage === 'put off') phone.restoreStage = 'interrupted';
    await this.#scheduledBackup();
  }

  async #fillQuota(day: number): Promise<void> {
    await this.#scheduledBackup();
    this.#quotaBytes = this.#site.bytes() + 2_400_000;
    this.#phone.add('photo', 'video');
    this.#phone.write('video', noise(day, 4_500_000));
    await expect(this.#backUp(this.#phone)).rejects.toMatchObject({ code: 'disk-full' });
    this.#quotaBytes = this.#site.bytes();
    this.#delete('video');
    await this.#scheduledBackup();
    this.#quotaBytes = Number.POSITIVE_INFINITY;
  }

  async #backUp(phone: Phone, requestsMax?: number): Promise<BackedUp> {
    // Even an interrupted backup may become the day's last.
    if (phone === this.#phone) this.#lastOfDays.delete(this.#day);
    using database = new DatabaseSync(phone.database);
    await this.#app.copySqlite(database, join(phone.home, 'copy.db'));
    const result = await this.#app.backUp(this.#historyOf(phone, requestsMax), phone.home, phone.photos());
    expect(result.missing).toEqual([]);
    for (const [name, digest] of phone.unsaved) this.#owed.set(name, digest);
    phone.unsaved.clear();
    return result;
  }

  /**
   * Opens the history as a restarted app does.
   * @param requestsMax the number of requests after which the app is killed
   */
  #historyOf({ home }: Phone, requestsMax = Number.POSITIVE_INFINITY): History {
    const site = this.#site;
    const storage = interruptAfter(site.withQuota(this.#quotaBytes), requestsMax);
    return this.#app.historyOf(site.vault, site.keys[0], storage, home);
  }

  async #unlessInterrupted(event: string, call: Promise<unknown>): Promise<void> {
    await call.catch((error) => (error.code === 'aborted' ? this.events.add(event) : Promise.reject(error)));
  }

  async #contentOf(id: string): Promise<[string, string][]> {
    const snapshot = await this.#site.device().open({ id });
    const copy = join(newFolder(), 'messages.db');
    writeFileSync(copy, await snapshot.read('messages.db'));
    const messages = query(copy, 'SELECT name FROM rows').map((name): [string, string] => [name, '']);
    return [...messages, ...Object.entries(await restored(snapshot))];
  }

  async #contentsOf(snapshots: readonly { id: string }[]): Promise<Set<string>> {
    return new Set((await Promise.all(snapshots.map(({ id }) => this.#contentOf(id)))).flat().map(String));
  }

  /**
   * Checks that nothing is lost. It looks only where a restore leads the person: in the default snapshot, and
   * the conflicting ones that it names.
   */
  async #expectNothingLost(day: number): Promise<void> {
    const { info, rivals } = await this.#site.device().open();
    const found = await this.#contentsOf([info, ...rivals]);
    const listed = idsOf(await this.#site.device().list());
    expect(
      [...this.#lastOfDays].filter(([made, id]) => made > day - KEPT_DAYS && !listed.includes(id)),
    ).toEqual([]);
    expect(
      [...this.#owed].filter((owed) => !found.has(String(owed))),
      `lost by day ${day}`,
    ).toEqual([]);
  }
}

afterEach(() => void vi.useRealTimers());

it.each(SEEDS)(
  'in a simulated year of faults, no data is lost that was backed up and not deleted: seed %i',
  { timeout: 900_000 },
  async (seed) => {
    const year = new Year(seed, {
      ...(await importOldPage('history')),
      ...(await importOldPage('history-databases')),
    });
    for (let day = 1; day <= DAYS; day += 1) await year.live(day);
    expect([...year.events]).toEqual(
      expect.arrayContaining(['backup interrupted', 'restore interrupted', 'rival']),
    );
  },
);
