/** A phone whose app passes marks. */
import { randomUUID } from 'node:crypto';
import type { BackedUp, BackupOptions, HistoryOptions, Item } from '../../../src/client/history.ts';
import { memoryTexts } from '../../../src/client/vault/device-state/versioned-json.ts';
import { database, type MarkingHistory, photos, Site } from './site.ts';

const DAY_MS = 86_400_000;
export const PHOTOS = photos(6, 100);
export const ALL = [database(1), ...PHOTOS];

export const idsOf = (snapshots: readonly { id: string }[]): string[] => snapshots.map(({ id }) => id);

export class Phone {
  readonly site: Site;
  readonly options: Partial<HistoryOptions>;
  marks: string[] = [];
  day = 0;

  constructor(site = new Site(), options: Partial<HistoryOptions> = {}) {
    this.site = site;
    this.options = { state: memoryTexts(), clock: () => this.day * DAY_MS, ...options };
  }

  /** Opens the history anew for each call, as an app may do. */
  get history(): MarkingHistory {
    return this.site.device(this.options);
  }

  backUp(items: Iterable<Item> = ALL, options: Partial<BackupOptions> = {}): Promise<BackedUp> {
    this.marks.push(randomUUID());
    return this.history.backup(items, { marks: this.marks, ...options });
  }

  /** Returns another phone that has this one's database. */
  successor(): Phone {
    return Object.assign(new Phone(this.site), { marks: [...this.marks], day: this.day });
  }

  /**
   * Prunes the history.
   * @returns the ids that stay, the newest first
   */
  async prune(keepDays = 0, keep = 1): Promise<string[]> {
    await this.history.prune({ keep, keepDays });
    return idsOf(await this.history.list());
  }
}

export const ALONE = { isDefault: true, rivals: [] };
export const FEWER = ALL.slice(0, -1);

export async function usedPhone() {
  const phone = new Phone();
  return { phone, site: phone.site, id: (await phone.backUp()).id };
}

/** Returns a database item that runs `event` while a backup reads it. */
export const databaseAfter = (event: () => Promise<unknown>): Item => ({
  ...database(1),
  data: () => event().then(() => database(1).data),
});
