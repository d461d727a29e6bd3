/** Runs generated calls of two accounts on one device, whose database is outside the app's folder. */
import '../fast-crypto.ts';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished } from 'vitest';
import type { AppDatabase, Backups } from '../../../src/client/history.ts';
import type { ActionResult, ConfirmOptions } from '../../../src/client/index.ts';
import { openBackups } from '../../../src/client/platforms/node/history/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { runs } from '../../sweep.ts';
import { Dice } from '../history/network.ts';
import { newFolder } from '../history/samples.ts';
import { Bucket } from './bucket.ts';
import { agreeing } from './messenger.ts';

const NAMES = ['dana', 'erin'] as const;
const STEPS = 60;
const secretOf = (name: string): string => `the secret of ${name}`;

/** A database that is busy for one loan in three while `isFlaky`. */
class SharedDatabase {
  readonly path = join(newFolder(), 'chat.db');
  isFlaky = false;
  readonly app: AppDatabase;
  #connection: DatabaseSync | undefined;

  constructor(dice: Dice) {
    onTestFinished(() => this.#close());
    this.app = {
      path: this.path,
      withConnection: (use) => {
        if (this.isFlaky && dice.oneIn(3)) throw new Error('busy');
        return use((sql) => this.#open().prepare(sql).all());
      },
      whileClosed: (replace) => {
        this.#close();
        return replace();
      },
    };
  }

  #open(): DatabaseSync {
    if (this.#connection === undefined) {
      this.#connection = new DatabaseSync(this.path);
      this.#connection.exec('PRAGMA synchronous = OFF');
    }
    return this.#connection;
  }

  #close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  has(text: string): boolean {
    return existsSync(this.path) && readFileSync(this.path).includes(text);
  }

  add(text: string): void {
    this.#open().exec(`CREATE TABLE IF NOT EXISTS messages (body); INSERT INTO messages VALUES ('${text}')`);
  }

  delete(): void {
    this.#close();
    rmSync(this.path, { force: true });
  }
}

/** Accepts every loss, but never says that the data is the person's own. */
async function cautiously(action: (options: ConfirmOptions) => Promise<ActionResult>): Promise<void> {
  let result = await action({});
  while (result.kind === 'confirm' && !result.losses.includes('other-account-data'))
    result = await action({ accept: result.losses });
}

async function storedTextOf(backups: Backups): Promise<string> {
  let text = '';
  for (const { id } of await backups.list()) {
    const snapshot = await backups.open(id);
    for (const { name } of snapshot.items) text += Buffer.from(await snapshot.read(name)).toString('latin1');
  }
  return text;
}

it.for(Array.from({ length: runs(4, 40) }, (_, at) => at + 1))(
  'no account uploads the other’s database, and each can back up its own afterwards (seed %i)',
  async (seed) => {
    const dice = new Dice(seed);
    const database = new SharedDatabase(dice);
    const fleet = new MemoryFleet();
    const sharedFolder = seed % 2 === 0 ? newFolder() : undefined;
    const people: { name: string; folder: string; backups: Backups; otherSecret: string }[] = [];
    for (const name of NAMES) {
      const account = fleet.openBackupAccount(name, { verifyPerson: () => true });
      await account.turnOn({ passcode: '830947' });
      const folder = join(sharedFolder ?? newFolder(), 'files');
      const options = { account, folder, stateFolder: newFolder(), retryDelaysMs: [] };
      const backups = openBackups({ ...options, remote: new Bucket().storage(), database: database.app });
      people.push({ name, folder, backups, otherSecret: secretOf(name === 'dana' ? 'erin' : 'dana') });
    }

    for (let step = 0; step < STEPS; step += 1) {
      const { name, folder, backups, otherSecret } = people[dice.below(people.length)]!;
      const write = async () => {
        if (database.has(otherSecret)) return;
        database.isFlaky = false;
        // The person writes only once the app has shown that the data on the device is theirs.
        database.add('hello');
        if ((await backups.backUp()).kind === 'done') database.add(secretOf(name));
      };
      const answer = async () => {
        const alert = backups.state.alerts.find(({ answers }) => answers.length > 0);
        const { id } = alert?.answers[dice.below(alert.answers.length)] ?? {};
        if (alert && id) await cautiously((options) => backups.answer(alert.id, id, options));
      };
      const calls = [
        ...[write, write, answer],
        () => backups.backUp(),
        () => backups.status(),
        () => backups.cancelRestore(),
        () => cautiously((options) => backups.restore(options)),
        () => cautiously((options) => backups.erase(options)),
        () => database.delete(),
        () => rmSync(folder, { recursive: true, force: true }),
      ];
      database.isFlaky = dice.oneIn(2);
      await calls[dice.below(calls.length)]!();
    }

    database.isFlaky = false;
    for (const { backups, otherSecret } of people)
      expect((await storedTextOf(backups)).includes(otherSecret), otherSecret).toBe(false);
    for (const { name, backups } of people) {
      database.delete();
      database.add(secretOf(name));
      await backups.backUp();
      await agreeing((options) => backups.answer('other-account', 'adopt', options));
      expect((await backups.backUp()).kind).toMatch(/done|partial/);
      expect((await storedTextOf(backups)).includes(secretOf(name))).toBe(true);
    }
  },
);
