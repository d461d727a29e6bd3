/** Keeps notices until their messages are sent. */
import type { Notice } from './verify.ts';

/** The database of a `noticeService`. Each function may return a promise, and what it writes must be durable. */
export interface NoticeStore {
  /** Stores a notice, as open. */
  readonly add: (notice: Notice) => unknown;
  /** Returns all notices of each account that has an open one, in the order in which they were added. */
  readonly open: () => readonly Notice[] | Promise<readonly Notice[]>;
  /** Tells whether `markSent` was called for this message. */
  readonly wasSent: (id: string) => boolean | Promise<boolean>;
  /** Records that a message was sent. */
  readonly markSent: (id: string) => unknown;
  /** Closes the notices that were received at or before this time. It keeps them, because later ones count them. */
  readonly close: (beforeMs: number) => unknown;
}

/** A SQLite connection, such as `DatabaseSync` of `node:sqlite`. */
export interface NoticeDatabase {
  /** Runs statements that have no result. */
  readonly exec: (sql: string) => unknown;
  /** Prepares one statement. */
  readonly prepare: (sql: string) => {
    /** Runs a statement that has no rows. */
    readonly run: (...values: (string | number)[]) => unknown;
    /** Runs the statement, and returns its rows. */
    readonly all: (...values: (string | number)[]) => readonly unknown[];
  };
}

/**
 * Keeps notices in SQLite, in the tables `notices` and `sent`. It creates them if they are missing.
 * @param db your connection
 * @returns a store for `noticeService`
 * @throws what the connection throws
 * @example
 * const storeIn = (db: Parameters<typeof sqliteNoticeStore>[0]) => sqliteNoticeStore(db);
 */
export function sqliteNoticeStore(db: NoticeDatabase): NoticeStore {
  db.exec(`CREATE TABLE IF NOT EXISTS notices (account TEXT, received INTEGER, json TEXT, open INTEGER DEFAULT 1);
           CREATE TABLE IF NOT EXISTS sent (id TEXT PRIMARY KEY)`);
  return {
    add: (notice) =>
      db
        .prepare('INSERT INTO notices VALUES (?, ?, ?, 1)')
        .run(notice.account, notice.receivedMs, JSON.stringify(notice)),
    open: () =>
      db
        .prepare(
          'SELECT json FROM notices WHERE account IN (SELECT account FROM notices WHERE open) ORDER BY rowid',
        )
        .all()
        .map((row) => JSON.parse((row as { json: string }).json)),
    wasSent: (id) => db.prepare('SELECT 1 FROM sent WHERE id = ?').all(id).length > 0,
    markSent: (id) => db.prepare('INSERT OR IGNORE INTO sent VALUES (?)').run(id),
    close: (beforeMs) => db.prepare('UPDATE notices SET open = 0 WHERE open AND received <= ?').run(beforeMs),
  };
}
