/**
 * The tables, and all statements that write them. The writer's thread (writer.ts) and the reader
 * (sqlite.ts) use them.
 *
 * `slots.changed` is the cursor for catch-up. It increases over all slots, and the value of a slot changes
 * only with its proof, so that peers fetch each slot's latest state once. `slots.due` is set for the few
 * slots that wait for a lock or an erasure. Its index holds only these, so a start does not scan the others.
 */
import type { DatabaseSync } from 'node:sqlite';
import { NEW_FLEET_NEEDED } from '#hsm/config';
import { fail } from '#protocol/base';

/** The store's file in its folder. */
export const FILE = 'holdfast.db';

/** Increase it when the format of a row changes. Stores of another version are refused. */
export const VERSION = 8;
/** The store version of release 0.1. Records of that release cannot be read from other nodes either. */
const FIRST_RELEASE = 4;

/**
 * `name`, `proof`, `own`, `guesses`, `due` and `signed` are sealed (sealer.ts). Node ids, sequences and the order of the
 * latest changes are in clear, because they identify no account. `sealed` holds a known text that was sealed
 * with this token.
 */
const TABLES = `
  CREATE TABLE slots (name BLOB NOT NULL PRIMARY KEY, proof BLOB NOT NULL, own BLOB NOT NULL, changed INTEGER NOT NULL, due BLOB) STRICT;
  CREATE UNIQUE INDEX slots_changed ON slots (changed);
  CREATE INDEX slots_due ON slots (due) WHERE due IS NOT NULL;
  CREATE TABLE members (
    node BLOB NOT NULL PRIMARY KEY, seen BLOB NOT NULL DEFAULT x'0000000000000000', cursor INTEGER NOT NULL DEFAULT 0, signed BLOB
  ) STRICT;
  CREATE TABLE sealed (one INTEGER PRIMARY KEY CHECK (one = 1), mark BLOB NOT NULL) STRICT;
`;

/**
 * Notices that the tenants' services have not accepted yet (outbox.ts). It came after the other tables, so a
 * store may lack it.
 */
const OUTBOX = `
  CREATE TABLE IF NOT EXISTS notices (
    queue BLOB NOT NULL, place INTEGER NOT NULL, number INTEGER NOT NULL, notice BLOB, PRIMARY KEY (queue, place)
  ) STRICT;
  CREATE INDEX IF NOT EXISTS notices_waiting ON notices (queue, number) WHERE notice IS NOT NULL;
`;

/** Stores of earlier releases lack this column. Adding it rewrites no row. */
const GUESSES = 'ALTER TABLE slots ADD COLUMN guesses BLOB;';

/** The bundle that this node serves. There is one row, which is replaced. */
const BUNDLE = 'CREATE TABLE served (one INTEGER PRIMARY KEY CHECK (one = 1), bundle TEXT NOT NULL) STRICT;';

/** Sets up or checks the store. @throws `configuration` if the file has another version */
export function prepare(database: DatabaseSync): void {
  // FULL: a commit returns after fsync of the log, because a vote must survive a power cut (invariant 7).
  // secure_delete: an erased share is overwritten in the file, and not only unlinked.
  database.exec(
    'PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA secure_delete = ON; PRAGMA trusted_schema = OFF;',
  );
  const found = Number(database.prepare('PRAGMA user_version').get()?.['user_version']);
  if (found !== 0 && found !== VERSION) {
    const heal =
      ': start that release again, or have this node heal from the others over an empty dataDir, as docs/troubleshooting.md says';
    fail(
      'configuration',
      `the store was made by another release${found <= FIRST_RELEASE ? `. ${NEW_FLEET_NEEDED}` : heal}`,
      {
        found,
        expected: VERSION,
      },
    );
  }
  // Use one transaction. Otherwise each statement that changes something would wait for the disk.
  const tables = found === 0 ? `${TABLES} ${BUNDLE} PRAGMA user_version = ${VERSION};` : '';
  const hasGuesses = database
    .prepare("SELECT 1 FROM pragma_table_info('slots') WHERE name = 'guesses'")
    .get();
  database.exec(`BEGIN IMMEDIATE; ${tables} ${OUTBOX} ${hasGuesses ? '' : GUESSES} COMMIT`);
}

/** The statements that write. The comment on each lists its parameters in order. */
export const writes = {
  /** name, proof, own, changed, due, guesses */
  slot: `
    INSERT INTO slots (name, proof, own, changed, due, guesses) VALUES (?, ?, ?, ?, ?, ?)
    ON CONFLICT (name) DO UPDATE SET proof = excluded.proof, own = excluded.own, due = excluded.due, guesses = excluded.guesses,
      changed = CASE WHEN proof = excluded.proof THEN changed ELSE excluded.changed END`,
  /** guesses, due, changed, name */
  guesses: 'UPDATE slots SET guesses = ?, due = ?, changed = coalesce(nullif(?, 0), changed) WHERE name = ?',
  /** node, sequence, the statement that proves it */
  saw: `
    INSERT INTO members (node, seen, signed) VALUES (?, ?, ?)
    ON CONFLICT (node) DO UPDATE SET seen = excluded.seen, signed = excluded.signed WHERE excluded.seen > seen`,
  /** node, cursor */
  cursor:
    'INSERT INTO members (node, cursor) VALUES (?, ?) ON CONFLICT (node) DO UPDATE SET cursor = excluded.cursor',
  /** bundle */
  bundle:
    'INSERT INTO served (one, bundle) VALUES (1, ?) ON CONFLICT (one) DO UPDATE SET bundle = excluded.bundle',
  /** mark */
  mark: 'INSERT INTO sealed (one, mark) VALUES (1, ?) ON CONFLICT (one) DO UPDATE SET mark = excluded.mark',
  /** queue, place, number, notice */
  notice: `
    INSERT INTO notices (queue, place, number, notice) VALUES (?, ?, ?, ?)
    ON CONFLICT (queue, place) DO UPDATE SET number = excluded.number, notice = excluded.notice WHERE excluded.number >= number`,
} as const;
