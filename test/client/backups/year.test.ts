/**
 * Simulates generated years of one person's three devices, with mishaps, kills at any step, and random or no answers.
 * The devices differ in their options and clocks, and some have a link in their path. With an even seed, the app has two
 * databases.
 */
import '../fast-crypto.ts';
import { expect, it } from 'vitest';
import type { AnswerId, BackupAlert } from '../../../src/client/history.ts';
import type { ActionResult, ConfirmOptions } from '../../../src/client/index.ts';
import { isLong, runs } from '../../sweep.ts';
import { Dice } from '../history/network.ts';
import { digestOf, noise } from '../history/site.ts';
import { dataOf, isPhoto, Ledger, messagesOf } from './ledger.ts';
import { RESTORED } from './messenger.ts';
import type { Phone } from './phone.ts';
import { DAY_MS, HOUR_MS, World } from './world.ts';

const FIRST_SEED = Number(process.env['HOLDFAST_YEAR_SEED'] ?? 1);
const SEEDS = Array.from({ length: isLong ? 6 : 2 }, (_, at) => FIRST_SEED + at);
const DAYS = runs(45, 365);
const PHOTO_BYTES = 3000;

const namesIn = (alert: BackupAlert): readonly string[] => ('names' in alert ? alert.names : []);

class Year {
  readonly log: string[] = [];
  readonly #world = new World();
  readonly #ledger = new Ledger(this.#world);
  readonly #dice: Dice;
  /** The person's phones, up to three. Mishaps strike the first. */
  #phones: Phone[] = [];
  /** How many messages each phone had at its last backup. */
  readonly #savedCounts = new Map<Phone, number>();
  /** The names of the devices that keep their days for longer than the simulation runs. */
  readonly #keepers: string[] = [];
  readonly #hasArchive: boolean;
  #serial = 0;

  constructor(seed: number) {
    this.#hasArchive = seed % 2 === 0;
    this.#dice = new Dice(seed);
  }

  get #phone(): Phone {
    return this.#phones[0]!;
  }

  #pick<T>(values: readonly T[]): T | undefined {
    return values[this.#dice.below(values.length || 1)];
  }

  /** Runs a call, and kills one in three at a random step. */
  async #perhapsKilled<T>(phone: Phone, call: () => Promise<T>): Promise<T | undefined> {
    if (!this.#dice.oneIn(3)) return call();
    const steps = this.#dice.below(this.#dice.oneIn(2) ? 50 : 200);
    let result: T | undefined;
    const isKilled = await phone.killedAfter(steps, async () => {
      result = await call();
    });
    await phone.backups.start();
    if (isKilled) this.log.push(`  killed after ${steps} steps`);
    return isKilled ? undefined : result;
  }

  #use(phone: Phone): void {
    if (phone.backups.state.restoring === 'database' && !phone.has('messages.db')) return;
    this.#serial += 1;
    phone.say(`batch ${this.#serial}`, messagesOf(phone).length === 0 ? 1500 : 10);
    if (phone.hasArchive) phone.database.exec(`INSERT INTO kept VALUES ('archived ${this.#serial}')`);
    phone.shoot(`photo${this.#serial}`, this.#dice.below(3), PHOTO_BYTES);
  }

  async #backUp(phone: Phone): Promise<void> {
    const [messages, photos] = [messagesOf(phone), phone.photos];
    const result = await this.#perhapsKilled(phone, () => phone.backups.backUp());
    this.log.push(
      `backup of phone ${this.#phones.indexOf(phone)}: ${result?.kind} ${result?.problem?.detail ?? ''} [${phone.kinds}]`,
    );
    expect(messagesOf(phone), 'messages after a backup').toEqual(messages);
    if (result?.kind !== 'done' && result?.kind !== 'partial') return;
    const leftOut = phone.alerts.flatMap((alert) => (alert.kind === 'storage-full' ? alert.names : []));
    await this.#ledger.expectSaved([...messages, ...photos.filter((name) => !leftOut.includes(name))]);
    this.#noteCount(phone);
  }

  #noteCount(phone: Phone): void {
    this.#savedCounts.set(
      phone,
      Number(phone.database.prepare('SELECT count(*) AS n FROM messages').get()?.['n']),
    );
  }

  /**
   * Runs an action, and accepts most of its questions.
   * @param named releases what a question about data in the backups names
   */
  async #act(
    phone: Phone,
    action: (options: ConfirmOptions) => Promise<ActionResult>,
    named = async (_: string) => {},
  ) {
    const before = messagesOf(phone);
    const accepted: string[] = [];
    let result = await this.#perhapsKilled(phone, () => action({}));
    while (result?.kind === 'confirm' && !this.#dice.oneIn(8)) {
      const { losses, message } = result;
      accepted.push(losses.at(-1)!);
      if (losses.at(-1) === 'backed-up-data') await named(message);
      if (losses.includes('backed-up-data')) this.#ledger.releaseDays();
      result = await this.#perhapsKilled(phone, () => action({ accept: losses }));
    }
    this.log.push(`  ${accepted} ${result?.kind} ${result?.message.split('\n')[0]} [${phone.kinds}]`);
    const after = messagesOf(phone);
    if (String(before) === String(after)) return accepted;
    if (before.length > 0)
      expect(accepted, 'the questions before messages were replaced').toContain('device-data');
    // The photos stay on the device, unless it is lost before its next backup.
    const replaced = before.filter((tag) => !after.includes(tag));
    this.#ledger.release([...replaced, ...(before.length > 0 ? phone.photos : [])]);
    if (!phone.kinds.includes('replaced-data')) await this.#ledger.expectKept(replaced);
    this.#savedCounts.delete(phone);
    if (result?.kind === 'done') this.#noteCount(phone);
    return accepted;
  }

  async #answer(phone: Phone, alert: BackupAlert, answer: AnswerId): Promise<void> {
    this.log.push(`answer ${answer} to ${alert.kind} on phone ${this.#phones.indexOf(phone)}`);
    const named = async (message: string): Promise<void> => {
      if (answer === 'delete-device-backup') return this.#releaseNamedIn(message, phone);
      if (alert.kind === 'storage-full')
        return void (message.includes('last 30 days') && this.#ledger.releaseReplaced());
      if (!('snapshotId' in alert)) return this.#ledger.release(namesIn(alert));
      const inSnapshot = (await this.#ledger.snapshots()).get(alert.snapshotId) ?? [];
      this.#ledger.release(inSnapshot.filter((name) => !isPhoto(name) && !dataOf(phone).includes(name)));
    };
    await this.#act(phone, (options) => phone.backups.answer(alert.id, answer, options), named);
  }

  /** Releases what the devices that a question names have backed up, apart from what this phone's backup has. */
  async #releaseNamedIn(message: string, phone: Phone): Promise<void> {
    const snapshots = await this.#ledger.snapshots();
    const listed = await this.#world.history().list();
    const isAll = message.includes('vanished');
    const named = listed.filter(({ device }) => isAll || message.includes(`- ${device},`));
    const own =
      phone.backups.state.lastBackupAtMs && !phone.kinds.includes('storage-full') ? dataOf(phone) : [];
    this.#ledger.release(named.flatMap(({ id }) => snapshots.get(id)!).filter((name) => !own.includes(name)));
    this.#ledger.releaseReplaced();
  }

  /** Puts a phone first. The third one before it is lost. */
  #add(phone: Phone): void {
    this.#phones = [phone, ...this.#phones.slice(0, 2)];
  }

  async #newPhone(): Promise<void> {
    const device = `phone ${++this.#serial}`;
    const keepDays = this.#pick([undefined, 3, 1000]);
    if (keepDays === 1000) this.#keepers.push(device);
    const phone = await this.#world.phone({ device, keepDays });
    phone.hasArchive = this.#hasArchive;
    phone.isLinked = this.#dice.oneIn(2);
    phone.clockOffsetMs = (this.#dice.below(21) - 10) * HOUR_MS;
    phone.restart();
    this.#add(phone);
    if (this.#dice.oneIn(4)) return;
    const offers = await this.#ledger.offers();
    const accepted = await this.#act(phone, (options) => phone.backups.restore(options));
    if (messagesOf(phone).length === 0) return;
    expect(accepted.includes('several-backups') || offers.length === 1, 'asked among several').toBe(true);
    expect(messagesOf(phone), 'the restored messages').toEqual(offers[0]!.filter((name) => !isPhoto(name)));
  }

  /** Signs out and deletes the data, unless the person is asked and declines. */
  async #logOut(): Promise<void> {
    const phone = this.#phone;
    const data = dataOf(phone);
    const { kind } = await phone.account.signOut({ accept: ['keys-on-device'] });
    this.log.push(`  ${kind}`);
    if (kind !== 'done') return;
    if (data.length > 0) await this.#ledger.expectSaved(data);
    this.#phones.shift();
    await this.#newPhone();
  }

  async #deleteOnPurpose(): Promise<void> {
    const names = this.#phone.photos.filter(() => this.#dice.oneIn(2));
    await this.#phone.backups.noteDeleted(names);
    this.#phone.remove(...names);
    this.#ledger.release(names);
  }

  async #goBack(): Promise<void> {
    const id = this.#pick([...(await this.#ledger.snapshots()).keys()]);
    await this.#act(this.#phone, (options) => this.#phone.backups.restore({ ...options, id }));
    if (this.#dice.oneIn(2)) await this.#mishaps['a migration empties the database']?.();
  }

  async #refusedRestore(): Promise<void> {
    const phone = this.#phone;
    const id = this.#pick([...(await this.#ledger.snapshots()).keys()]);
    const before = dataOf(phone);
    phone.refusesRestored = true;
    const result = await phone.restore(id);
    phone.refusesRestored = false;
    expect(result.kind).not.toBe('done');
    expect(dataOf(phone), 'the data after a refused restore').toEqual(before);
  }

  async #rotate(): Promise<void> {
    this.#serial += 1;
    expect(
      await this.#phone.account.reportLostDevice(`lost phone ${digestOf(`${this.#serial}`).slice(0, 9)}`),
    ).toMatchObject({ kind: 'done' });
    this.#world.rotateTo((await this.#phone.account.exportKey())!);
    // The person unlocks one of the other phones again, and has lost the rest.
    this.#phones = this.#phones.slice(0, 2);
    await this.#phones[1]?.account.unlock({ key: this.#world.key });
  }

  readonly #mishaps: Record<string, () => unknown> = {
    'a new phone': () => this.#newPhone(),
    'a clone': async () => this.#add(await this.#phone.clone()),
    'a logout': () => this.#logOut(),
    'another phone is picked up': () => this.#phones.reverse(),
    'a deletion': () => this.#deleteOnPurpose(),
    'a restore of some day': () => this.#goBack(),
    'a restore that the app refuses': () => this.#refusedRestore(),
    'a rotation': () => this.#rotate(),
    'a few photos vanish': () => this.#phone.remove(...this.#phone.photos.filter(() => this.#dice.oneIn(6))),
    'all photos vanish': () => this.#phone.remove('media'),
    'a migration empties the database': () =>
      (this.#savedCounts.get(this.#phone) ?? 0) > 1000 &&
      this.#phone.database.exec("DELETE FROM messages; INSERT INTO messages VALUES ('migrated', 1)"),
    'the database is made anew': () => {
      this.#phone.close();
      this.#phone.remove('messages.db', 'archive.db');
      this.#savedCounts.delete(this.#phone);
    },
    'a video': () => this.#phone.shoot(`video${++this.#serial}`, 1, 900e3),
    'a tight quota': () => {
      this.#world.bucket.quotaBytes = this.#world.bucket.usedBytes + this.#dice.below(800) * 1000;
    },
    'a larger quota': () => {
      this.#world.bucket.quotaBytes = Number.POSITIVE_INFINITY;
    },
    'an outage': () => this.#world.bucket.failAfter(this.#dice.below(80)),
    'hourly backups': async () => {
      for (let hour = 0; hour < 8; hour += 1) {
        this.#world.fleet.advance(HOUR_MS);
        await this.#backUp(this.#phone);
      }
    },
    'an erasure': () =>
      this.#act(
        this.#phone,
        (options) => this.#phone.backups.erase(options),
        async () => this.#ledger.releaseReplaced(),
      ),
  };

  async #day(day: number): Promise<void> {
    const { fleet, bucket } = this.#world;
    fleet.advance(DAY_MS + HOUR_MS - (fleet.nowMs % DAY_MS));
    bucket.hook = undefined;
    if (this.#dice.oneIn(2)) {
      const [name, mishap] = this.#pick(Object.entries(this.#mishaps))!;
      this.log.push(`day ${day}: ${name}`);
      await mishap();
    }
    for (const phone of this.#phones.filter((_, at) => at === 0 || this.#dice.oneIn(2))) {
      if (phone.backups.state.restoring && this.#dice.oneIn(2))
        await this.#act(phone, (options) => phone.backups.restore(options));
      if (phone === this.#phone || this.#dice.oneIn(2)) this.#use(phone);
      await this.#backUp(phone);
      const alert = this.#dice.oneIn(3) ? this.#pick(phone.alerts) : undefined;
      if (alert) await this.#answer(phone, alert, this.#pick(alert.answers)!.id);
    }
    await this.#ledger.expectNothingLost();
    await this.#ledger.expectDaysKept(this.#keepers);
  }

  /**
   * Checks that, without further mishaps, answers resolve every alert, and a new phone then gets exactly the
   * data of the one in use.
   */
  async #expectRecovery(): Promise<void> {
    const { bucket } = this.#world;
    const phone = this.#phone;
    Object.assign(bucket, { hook: undefined, quotaBytes: Number.POSITIVE_INFINITY });
    if (!phone.has('messages.db')) await phone.restore();
    for (let answers = 0; answers === 0 || phone.kinds.length > 0; answers += 1) {
      expect(answers, `alerts that no answer ends: ${phone.kinds}`).toBeLessThan(40);
      await phone.backups.backUp();
      const [alert] = phone.alerts.filter(({ answers }) => answers.some(({ id }) => id !== 'restore'));
      if (alert) await phone.answer(alert.kind, alert.answers.at(-1)!.id);
    }
    expect(await phone.live(1, 'last')).toMatchObject({ kind: 'done' });
    expect((await this.#world.history().check()).damage).toEqual([]);
    const next = await this.#world.phone();
    next.hasArchive = this.#hasArchive;
    next.restart();
    expect(await next.restore()).toEqual(RESTORED);
    expect([messagesOf(next), next.digests]).toEqual([messagesOf(phone), phone.digests]);
    for (const [name, digest] of Object.entries(next.digests))
      if (name.includes('photo')) expect(digest).toBe(digestOf(noise(name, PHOTO_BYTES)));
  }

  async run(): Promise<void> {
    for (const _ of [1, 2, 3]) {
      await this.#newPhone();
      this.#use(this.#phone);
      await this.#backUp(this.#phone);
    }
    for (let day = 0; day < DAYS; day += 1) await this.#day(day);
    await this.#expectRecovery();
  }
}

it.each(SEEDS)(
  'in a simulated year, no message is lost, or missing after a restore, unless a question named it (seed %d)',
  async (seed) => {
    const year = new Year(seed);
    await year.run().catch((error: Error) => {
      error.message += `\n${year.log.join('\n')}`;
      throw error;
    });
  },
);
