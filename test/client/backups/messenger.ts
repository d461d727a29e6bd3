/** What a messenger does on any platform. `Phone` runs it in Node, and `BrowserPhone` in Chromium. */
import type { DatabaseSync } from 'node:sqlite';
import { expect } from 'vitest';
import type { AnswerId, BackupAlert, Backups, BackupsOptions } from '../../../src/client/history.ts';
import type { ActionResult, BackupAccount, ConfirmOptions } from '../../../src/client/index.ts';
import { digestOf, noise } from '../history/site.ts';
import type { World } from './world.ts';

export const SCHEMA = 'CREATE TABLE IF NOT EXISTS messages (tag, body)';

/** The result of a restore that has brought everything. */
export const RESTORED = {
  kind: 'done',
  message: expect.stringMatching(/^Restored the backup of .* at [\d:]+( \(.*\))?\.$/),
};

/** Accepts whatever the action asks to confirm. */
export async function agreeing(action: (options: ConfirmOptions) => Promise<ActionResult>) {
  let result = await action({});
  while (result.kind === 'confirm') result = await action({ accept: result.losses });
  return result;
}

export abstract class Messenger {
  account!: BackupAccount;
  backups!: Backups;
  options: Partial<BackupsOptions>;
  userId = 'dana';
  /** How far this device's clock is ahead of the fleet's. */
  clockOffsetMs = 0;
  /** Whether the app refuses the next database that a restore gives it, after it has written to it. */
  refusesRestored = false;
  fleetRequests = 0;
  /** Whether the person passes the screen lock. */
  isWithOwner = true;
  /** Whether the app passes `verifyPerson`. It takes effect at the next start. */
  hasScreenLock = true;
  /** The actions for which the screen lock was shown. */
  readonly verified: string[] = [];
  login: (() => Promise<string>) | undefined;
  protected readonly world: World;
  protected readonly verifyPerson = ({ action }: { action: string }): boolean =>
    this.verified.push(action) > 0 && this.isWithOwner;

  constructor(world: World, options: Partial<BackupsOptions>) {
    this.world = world;
    this.options = options;
  }

  abstract get database(): DatabaseSync;
  abstract namesIn(folder: string): string[];
  abstract write(name: string, content: Uint8Array | string): void;
  abstract read(name: string): Buffer;

  say(tag: string, count: number): void {
    this.database.exec(`${SCHEMA}; WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
      INSERT INTO messages SELECT '${tag}', hex(randomblob(80)) FROM n`);
  }

  count(tag: string): number {
    return countIn(this.database, tag);
  }

  /** Adds photos whose content follows from their name. @returns their names */
  shoot(tag: string, count: number, bytes = 5000): string[] {
    const names = Array.from({ length: count }, (_, at) => `media/${tag}-${1000 + at}.jpg`);
    for (const name of names) this.write(name, noise(name, bytes));
    return names;
  }

  get photos(): string[] {
    return this.namesIn('media').map((name) => `media/${name}`);
  }

  get digests(): Record<string, string> {
    return Object.fromEntries(this.photos.map((name) => [name, digestOf(this.read(name))]));
  }

  /**
   * Receives 20 messages and backs up, this many times.
   * @returns the last result
   */
  async live(times: number, tag = 'new', stepMs = 86_400_000) {
    for (let left = times; ; left -= 1) {
      this.world.fleet.advance(stepMs);
      this.say(tag, 20);
      const result = await this.backups.backUp();
      if (left === 1) return result;
    }
  }

  /** The alerts about the data, without those about the key. */
  get alerts(): BackupAlert[] {
    return this.backups.state.alerts.filter(({ answers }) => answers.length > 0);
  }

  get kinds(): string[] {
    return this.alerts.map(({ kind }) => kind);
  }

  alert(kind: BackupAlert['kind']): BackupAlert {
    const found = this.alerts.find((alert) => alert.kind === kind);
    if (found === undefined) throw new Error(`no alert ${kind} among: ${this.kinds}`);
    return found;
  }

  answersTo(kind: BackupAlert['kind']): AnswerId[] {
    return this.alert(kind).answers.map(({ id }) => id);
  }

  answer(kind: BackupAlert['kind'], answer: AnswerId): Promise<ActionResult> {
    const { id } = this.alert(kind);
    return agreeing((options) => this.backups.answer(id, answer, options));
  }

  async newestId(): Promise<string> {
    return (await this.backups.list()).find(({ isReplaced }) => !isReplaced)!.id;
  }

  restore(id?: string): Promise<ActionResult> {
    return agreeing((options) => this.backups.restore({ ...options, id }));
  }
}

export function countIn(database: DatabaseSync, tag: string): number {
  if (!database.prepare("SELECT 1 FROM sqlite_master WHERE name = 'messages'").get()) return 0;
  return Number(database.prepare('SELECT count(*) AS n FROM messages WHERE tag = ?').get(tag)?.['n']);
}
