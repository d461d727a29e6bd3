/** A generated year of one person's phones, whose app is the sample of docs/integrate/history.md. */
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import type { BackedUp, History, HistoryStorage } from '../../../src/client/history/index.ts';
import { fail } from '../../../src/protocol/base/errors.ts';
import { Dice } from './network.ts';
import { importPage, newFolder } from './samples.ts';
import { digestOf, noise, restored, Site } from './site.ts';

const SEEDS = process.env['HOLDFAST_LONG'] === '1' ? [1, 2, 3, 4, 5, 6, 7, 8] : [1];
/** The person cleans up before the manual's bound of ten is reached. */
const RIVALS_MAX = 7;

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
  restoreStage: 'put off' | 'cut' | 'done' = 'put off';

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
  readonly #app: Awaited<ReturnType<typeof importPage>>;
  /** What the person has backed up, and not deleted. */
  readonly #owed = new Map<string, string>();
  #phone = new Phone(false);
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
    if (day > 20 && dice.oneIn(30)) await this.#replacePhone();
    else if (this.#phone.restoreStage !== 'done' && dice.oneIn(9)) await this.#restore();
    this.#use(day);
    if (day % 90 === 45) await this.#fillQuota(day);
    if (dice.oneIn(8)) this.#leftOn = undefined;
    if (this.#leftOn !== undefined) {
      if (dice.oneIn(3)) this.#leftOn.add('message', `late ${day}`);
      if ((await this.#backUp(this.#leftOn)).isDefault) this.#isOrdinary = false;
    }
    if (dice.oneIn(12)) await this.#unlessCut('backup cut', this.#backUp(this.#phone, dice.below(70)));
    else await this.#night();
    if (day % 28 === 0) await this.#expectNothingLost(day);
  }

  async #night(): Promise<void> {
    const { isDefault, rivals } = await this.#backUp(this.#phone);
    expect(isDefault || !this.#isOrdinary, 'an ordinary backup is the default').toBe(true);
    if (!isDefault) this.events.add('rival');
    for (const { id } of rivals.slice(RIVALS_MAX)) {
      for (const [name] of await this.#contentOf(id)) this.#owed.delete(name);
      await this.#historyOf(this.#phone).delete({ id });
    }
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
      this.events.add('file changed');
      return;
    }
    const deletes = dice.oneIn(10);
    if (deletes) this.#delete(photo);
    else if (dice.oneIn(10) && !phone.listsFolder) {
      rmSync(phone.pathOf(photo));
      phone.unsaved.delete(`media/${photo}`);
      this.events.add('file vanished');
    }
  }

  #delete(photo: string): void {
    query(this.#phone.database, `DELETE FROM rows WHERE name = '${photo}'`);
    rmSync(this.#phone.pathOf(photo));
    for (const names of [this.#owed, this.#phone.unsaved]) names.delete(`media/${photo}`);
  }

  async #replacePhone(): Promise<void> {
    const isLost = this.#dice.oneIn(2);
    this.events.add(isLost ? 'lost' : 'left on');
    this.#leftOn = isLost ? undefined : this.#phone;
    if (isLost) this.#site.keys.unshift(digestOf(this.#site.keys[0]!));
    this.#phone = new Phone(this.#dice.oneIn(2));
    this.#isOrdinary = false;
    if (this.#dice.oneIn(2)) await this.#restore();
    else this.events.add('restore put off');
  }

  async #restore(): Promise<void> {
    const phone = this.#phone;
    const isFirst = phone.restoreStage === 'put off';
    const isCut = this.#dice.oneIn(2);
    if (isFirst) phone.wipe();
    phone.restoreStage = 'cut';
    const history = this.#historyOf(phone, isCut ? 15 + this.#dice.below(30) : undefined);
    const finish = ({ failed }: { failed: unknown[] }): void => {
      phone.restoreStage = 'done';
      if (isFirst) expect(failed).toEqual([]);
      this.#isOrdinary = isFirst;
    };
    await this.#unlessCut('restore cut', this.#app.restore(history, phone.home).then(finish));
  }

  async #fillQuota(day: number): Promise<void> {
    await this.#historyOf(this.#phone).prune({ keep: 1 });
    this.#quotaBytes = this.#site.bytes() + 2_400_000;
    this.#phone.add('photo', 'video');
    this.#phone.write('video', noise(day, 4_500_000));
    await expect(this.#backUp(this.#phone)).rejects.toMatchObject({ code: 'disk-full' });
    this.#quotaBytes = this.#site.bytes();
    this.#delete('video');
    await this.#backUp(this.#phone);
    this.#quotaBytes = Number.POSITIVE_INFINITY;
  }

  async #backUp(phone: Phone, requestsMax?: number): Promise<BackedUp> {
    using database = new DatabaseSync(phone.database);
    await this.#app.copySqlite(database, join(phone.home, 'copy.db'));
    const result = await this.#app.backUp(this.#historyOf(phone, requestsMax), phone.home, phone.photos());
    expect(result.missing).toEqual([]);
    for (const [name, digest] of phone.unsaved) this.#owed.set(name, digest);
    phone.unsaved.clear();
    return result;
  }

  /** The app starts anew. @param requestsMax after so many, the system ends it */
  #historyOf({ home }: Phone, requestsMax = Number.POSITIVE_INFINITY): History {
    const site = this.#site;
    const inner = site.withQuota(this.#quotaBytes);
    let requests = 0;
    const cut =
      <A extends unknown[], R>(call: (...given: A) => Promise<R>) =>
      async (...given: A) => {
        const result = requests++ <= requestsMax ? await call(...given) : undefined;
        return requests > requestsMax ? fail('aborted', 'cut') : (result as R);
      };
    const storage: HistoryStorage = {
      put: cut(inner.put),
      get: cut(inner.get),
      list: cut(inner.list),
      delete: cut(inner.delete),
    };
    return this.#app.historyOf(site.vault, site.keys[0], storage, home);
  }

  async #unlessCut(event: string, call: Promise<unknown>): Promise<void> {
    await call.catch((error) => (error.code === 'aborted' ? this.events.add(event) : Promise.reject(error)));
  }

  async #contentOf(id: string): Promise<[string, string][]> {
    const snapshot = await this.#site.device().open({ id });
    const copy = join(newFolder(), 'messages.db');
    writeFileSync(copy, await snapshot.read('messages.db'));
    const messages = query(copy, 'SELECT name FROM rows').map((name): [string, string] => [name, '']);
    return [...messages, ...Object.entries(await restored(snapshot))];
  }

  /** Looks only where a restore leads the person: in the default, and in the rivals that it names. */
  async #expectNothingLost(day: number): Promise<void> {
    const { info, rivals } = await this.#site.device().open();
    const contents = await Promise.all([info, ...rivals].map(({ id }) => this.#contentOf(id)));
    const found = new Set(contents.flat().map(String));
    expect(
      [...this.#owed].filter((owed) => !found.has(String(owed))),
      `lost by day ${day}`,
    ).toEqual([]);
  }
}

it.each(SEEDS)(
  'nothing that was backed up and not deleted is ever lost: seed %i',
  { timeout: 900_000 },
  async (seed) => {
    const year = new Year(seed, {
      ...(await importPage('history')),
      ...(await importPage('history-databases')),
    });
    for (let day = 1; day <= 364; day += 1) await year.live(day);
    if (seed === 1)
      expect([...year.events].sort()).toEqual([
        'backup cut',
        'file changed',
        'file vanished',
        'left on',
        'lost',
        'restore cut',
        'restore put off',
        'rival',
      ]);
  },
);
