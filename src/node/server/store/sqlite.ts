/**
 * A store in a folder, on embedded SQLite (node:sqlite). A separate thread writes (thread.ts), and this file
 * reads. A reader sees what was durable when it began.
 *
 * The folder holds `holdfast.db` and its log. Only one process may use a folder. The owner object in the
 * token keeps a second node away.
 */

import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync, type SQLInputValue } from 'node:sqlite';
import { fail, HoldfastError } from '#protocol/base';
import type {
  MemberRow,
  NoticeRow,
  RingRow,
  SealedRecord,
  SlotRow,
  Tables,
} from '../../core/store/tables.ts';
import { isDamage, markDamaged, requireUndamaged, setAside } from './damage.ts';
import { type Commit, GroupCommit } from './group-commit.ts';
import { FILE } from './schema.ts';
import { startWriter, type WriterThread } from './thread.ts';

const reads = {
  slot: 'SELECT proof, own, guesses FROM slots WHERE name = ?',
  latest: 'SELECT coalesce(max(changed), 0) AS latest FROM slots',
  changes:
    'SELECT name, proof, own, guesses, changed, due FROM slots WHERE changed > ? ORDER BY changed LIMIT ?',
  names: 'SELECT name FROM slots WHERE name > ? ORDER BY name LIMIT ?',
  members: 'SELECT node, seen AS sequence, signed, cursor FROM members ORDER BY node',
  bundle: 'SELECT bundle FROM served',
  mark: 'SELECT mark FROM sealed',
  due: 'SELECT name, due FROM slots WHERE due IS NOT NULL',
  rings: `SELECT queue, max(number) AS latest, min(CASE WHEN notice IS NOT NULL THEN number END) AS waiting
    FROM notices GROUP BY queue`,
  notices: `SELECT place, number, notice FROM notices WHERE queue = ? AND number > ? AND notice IS NOT NULL ORDER BY number LIMIT ?`,
  // Rows are never deleted, so the last rowid is their count. This avoids a scan of a million rows.
  count: 'SELECT coalesce(max(rowid), 0) AS slots FROM slots',
} as const;

const MARK =
  'This node reads the records of the others before it votes. It removes this file when it has them.\n';

/**
 * Checks that no node uses the folder: SQLite leaves WAL mode only when nobody else has the file open.
 * @throws `store-unavailable`
 */
export function requireUnused(folder: string): void {
  if (!existsSync(join(folder, FILE))) return;
  using database = new DatabaseSync(join(folder, FILE));
  try {
    database.exec('PRAGMA journal_mode = DELETE');
  } catch (error) {
    if (isDamage(error)) throw error;
    fail('store-unavailable', `a node uses the store in ${folder}: stop it first`);
  }
}

/**
 * The oldest safe version of SQLite. In earlier ones, a writer and a checkpoint at the same moment could
 * damage a database with a write-ahead log (sqlite.org/wal.html, "The WAL-Reset Bug").
 */
const SAFE_SQLITE = [3, 51, 3] as const;

/** @throws `configuration` if this Node.js has an SQLite that can damage the store */
export function requireSafeSqlite(version = process.versions.sqlite ?? '0'): void {
  const parts = version.split('.').map(Number);
  const at = SAFE_SQLITE.findIndex((part, i) => part !== (parts[i] ?? 0));
  if (at >= 0 && (parts[at] ?? 0) < (SAFE_SQLITE[at] ?? 0))
    fail(
      'configuration',
      `SQLite ${version} can damage the store: use a newer Node.js, with SQLite ${SAFE_SQLITE.join('.')} or later`,
    );
}

async function openWriter(folder: string, heal: boolean): Promise<WriterThread> {
  try {
    requireUndamaged(folder);
    return await startWriter(folder);
  } catch (error) {
    if (!(heal && error instanceof HoldfastError && error.code === 'store-damaged')) throw error;
    setAside(folder);
    return startWriter(folder);
  }
}

/**
 * @param heal sets a damaged store aside, and begins an empty one
 * @throws `configuration` if the folder cannot be used, or holds a store of another version; `store-damaged`
 */
export async function sqliteTables(folder: string, heal = false): Promise<Tables> {
  requireSafeSqlite();
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const file = join(folder, FILE);
  // An operator may also create this file, if they cannot pass an option (docs/operate/storage.md, "Heal a store").
  const mark = join(folder, 'healing');
  const writer = await openWriter(folder, heal || existsSync(mark));
  const room = watchDiskSpace(writer.commit, async () => {
    const stored = first<{ mark: Uint8Array }>('mark');
    if (stored !== undefined) await batches.write([{ kind: 'mark', ...stored }]);
  });
  const batches: GroupCommit = new GroupCommit(room.commit);
  const database = new DatabaseSync(file, { readOnly: true });
  const statements = Object.fromEntries(
    Object.entries(reads).map(([name, sql]) => [name, database.prepare(sql)]),
  );
  const statement = (name: keyof typeof reads) => statements[name] as ReturnType<DatabaseSync['prepare']>;
  // The tables are STRICT, so columns have the types that schema.ts names.
  const all = <T>(name: keyof typeof reads, ...values: SQLInputValue[]): readonly T[] => {
    try {
      return statement(name).all(...values) as unknown as readonly T[];
    } catch (error) {
      const reason = error instanceof Error ? error.message : 'unknown';
      const why = isDamage(error)
        ? markDamaged(folder, reason)
        : new HoldfastError('alarm', 'the store cannot be read', { reason });
      batches.end(why);
      throw why;
    }
  };
  const first = <T>(name: keyof typeof reads, ...values: SQLInputValue[]) => all<T>(name, ...values)[0];
  let closed: Promise<void> | undefined;
  const close = async () => {
    await batches.close();
    room.stop();
    // Close the writer last. The last connection to close checkpoints the log into the file, and a reader
    // cannot.
    database.close();
    await writer.close();
  };
  const end = () => {
    closed ??= close();
    return closed;
  };
  return {
    ended: batches.ended,
    // Always true: the owner object in the token keeps other processes out.
    isCurrent: true,
    get isFull() {
      return room.isFull;
    },
    slots: async (names) => names.map((name) => first<SealedRecord>('slot', name)),
    latest: async () => first<{ latest: number }>('latest')?.latest ?? 0,
    changes: async (after, limit) => all<SlotRow>('changes', after, limit),
    names: async (after, limit) => all<SlotRow>('names', after, limit).map(({ name }) => name),
    due: async () => all<SlotRow>('due'),
    members: async () => all<MemberRow>('members'),
    rings: async () => all<RingRow>('rings'),
    notices: async (queue, after, limit) => all<NoticeRow>('notices', queue, after, limit),
    bundle: async () => first<{ bundle: string }>('bundle')?.bundle,
    mark: async () => first<{ mark: Uint8Array }>('mark')?.mark,
    count: async () => first<{ slots: number }>('count')?.slots ?? 0,
    isHealing: async () => existsSync(mark),
    keepHealing: async (isHealing) => {
      if (isHealing) writeFileSync(mark, MARK, { flush: true });
      else rmSync(mark, { force: true });
    },
    write: (writes) => batches.write(writes),
    retire: async () => {
      await end();
      renameSync(file, `${file}.moved`);
    },
    close: end,
  };
}

// Tracks whether a store's disk accepts writes. A full disk is not fatal: transactions fail until there is
// space again. Meanwhile this file retries a write, because an idle node would not notice the free space
// otherwise.

const RETRY_MS = 1_000;

interface DiskSpace {
  readonly commit: Commit;
  readonly isFull: boolean;
  stop(): void;
}

/** @param probe writes something that changes nothing */
export function watchDiskSpace(commit: Commit, probe: () => Promise<void>): DiskSpace {
  /** Runs only while the disk is full. */
  let retryTimer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    clearInterval(retryTimer);
    retryTimer = undefined;
  };
  return {
    commit: async (batch) => {
      try {
        await commit(batch);
        stop();
      } catch (error) {
        if (error instanceof HoldfastError && error.code === 'overloaded')
          retryTimer ??= setInterval(() => void probe().catch(() => undefined), RETRY_MS).unref();
        else stop();
        throw error;
      }
    },
    get isFull() {
      return retryTimer !== undefined;
    },
    stop,
  };
}
