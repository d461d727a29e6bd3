/**
 * The tables of a store in a database, and the statements on them. They are those of schema.ts, and `store`,
 * whose only row says who owns the store.
 *
 * Each batch is one statement. It begins with a change of that row, which only the owner can make, and only
 * once for each number. So a batch is written once, however often it is sent, and never by a process that
 * lost the store.
 *
 * The statements keep to what CockroachDB and YugabyteDB also document: no advisory locks, no sequences, no
 * two changes of one table in a statement.
 */

/** Increase it when the format of a row changes. Stores of another version are refused. */
export const VERSION = 1;
/** Version of a store that was moved away. Its rows are no longer valid. */
export const RETIRED = 0;

export const TABLES: readonly string[] = [
  `CREATE TABLE IF NOT EXISTS slots (
    name bytea PRIMARY KEY, proof bytea NOT NULL, own bytea NOT NULL, changed bigint NOT NULL, due bytea)`,
  'CREATE INDEX IF NOT EXISTS slots_changed ON slots (changed)',
  'CREATE INDEX IF NOT EXISTS slots_due ON slots (name) WHERE due IS NOT NULL',
  'CREATE TABLE IF NOT EXISTS seen (node bytea PRIMARY KEY, sequence bytea NOT NULL, signed bytea NOT NULL)',
  'CREATE TABLE IF NOT EXISTS cursors (node bytea PRIMARY KEY, cursor bigint NOT NULL)',
  'CREATE TABLE IF NOT EXISTS served (one smallint PRIMARY KEY CHECK (one = 1), bundle text NOT NULL)',
  'CREATE TABLE IF NOT EXISTS sealed (one smallint PRIMARY KEY CHECK (one = 1), mark bytea NOT NULL)',
  // `owner` is a random id of the process that uses the store, and `place` describes that process for people.
  // `batch` counts the written batches. `slots` caches the row count of the table `slots`, because scanning a
  // million rows takes too long.
  `CREATE TABLE IF NOT EXISTS store (
    one smallint PRIMARY KEY CHECK (one = 1), version integer NOT NULL, owner text, place text, silence_ms integer NOT NULL DEFAULT 0,
    batch bigint NOT NULL DEFAULT 0, slots bigint NOT NULL DEFAULT 0, healing boolean NOT NULL DEFAULT false)`,
  `INSERT INTO store (one, version) VALUES (1, ${VERSION}) ON CONFLICT (one) DO NOTHING`,
  `CREATE TABLE IF NOT EXISTS notices (
    queue bytea NOT NULL, place integer NOT NULL, number bigint NOT NULL, notice bytea, PRIMARY KEY (queue, place))`,
  'ALTER TABLE slots ADD COLUMN IF NOT EXISTS guesses bytea',
];

/**
 * Checks whether all tables exist, by looking for the column that is created last. Stores of earlier releases
 * lack it.
 */
export const TABLES_EXIST =
  "SELECT 1 AS made FROM information_schema.columns WHERE table_schema = current_schema() AND table_name = 'slots' AND column_name = 'guesses'";

export interface OwnerRow {
  readonly version: number;
  readonly owner: string | null;
  readonly place: string | null;
  readonly silence_ms: number;
  readonly batch: number;
  readonly slots: number;
}

const ROWS = ['slots', 'seen', 'cursors', 'served', 'sealed', 'notices'];

/**
 * Makes the commit of a statement wait for the disk and the synchronous replicas, whatever
 * `synchronous_commit` is set to for the server, the database or the user. It is part of the statement,
 * because a pooler may run that in any session.
 */
const DURABLE = `set_config('synchronous_commit',
  CASE current_setting('synchronous_commit') WHEN 'remote_apply' THEN 'remote_apply' ELSE 'on' END, true)`;

export const owner = {
  read: 'SELECT version, owner, place, silence_ms, batch, slots FROM store',
  /**
   * Parameters: the new owner, its `place` and its `silence_ms`; then the owner and the batch that were last
   * read.
   */
  take: `UPDATE store SET owner = $1, place = $2, silence_ms = $3
    WHERE owner IS NOT DISTINCT FROM $4 AND batch = $5 RETURNING version, owner, place, silence_ms, batch, slots, ${DURABLE}`,
  /** Parameters: owner, whether it must heal. */
  heal: `UPDATE store SET healing = $2 WHERE owner IS NOT DISTINCT FROM $1 RETURNING ${DURABLE}`,
  /** Parameters: owner, batch. */
  retire: `UPDATE store SET version = ${RETIRED} WHERE owner = $1 AND batch = $2 RETURNING version, ${DURABLE}`,
  /**
   * Removes the rows of a retired store, so that another one can begin. If it runs late, it does nothing.
   * Unlike TRUNCATE, it does not wait for a backup that reads the tables.
   */
  empty: `
    WITH held AS (UPDATE store SET version = ${VERSION}, slots = 0 WHERE version = ${RETIRED} RETURNING one),
    ${ROWS.map((table) => `no_${table} AS (DELETE FROM ${table} WHERE EXISTS (SELECT 1 FROM held))`).join(', ')}
    SELECT one FROM held`,
  /** Parameter: owner. */
  release: 'UPDATE store SET owner = NULL WHERE owner = $1',
} as const;

/**
 * Writes one batch. The parameters, in order:
 * - owner, batch
 * - for slots, arrays of: name, proof, own, changed, due
 * - for seen statements, arrays of: node, sequence, signed
 * - for cursors, arrays of: node, cursor
 * - bundle, mark
 * - for notices, arrays of: queue, place, number, notice
 * - for slots again, an array of: guesses
 *
 * @returns the number of slots, or nothing if the owner or the batch does not match
 */
export const WRITE = `
  WITH held AS (
    UPDATE store SET batch = batch + 1, slots = slots + (
      SELECT count(*) FROM unnest($3::bytea[]) AS fresh (name) WHERE NOT EXISTS (SELECT 1 FROM slots WHERE slots.name = fresh.name))
    WHERE owner = $1 AND batch = $2 RETURNING slots
  ), saved AS (
    INSERT INTO slots (name, proof, own, changed, due, guesses)
    SELECT * FROM unnest($3::bytea[], $4::bytea[], $5::bytea[], $6::bigint[], $7::bytea[], $19::bytea[]) AS fresh WHERE EXISTS (SELECT 1 FROM held)
    ON CONFLICT (name) DO UPDATE SET due = excluded.due, guesses = excluded.guesses,
      proof = CASE WHEN length(excluded.proof) = 0 THEN slots.proof ELSE excluded.proof END,
      own = CASE WHEN length(excluded.proof) = 0 THEN slots.own ELSE excluded.own END,
      changed = CASE WHEN excluded.changed = 0 OR slots.proof = excluded.proof THEN slots.changed ELSE excluded.changed END
  ), saw AS (
    INSERT INTO seen (node, sequence, signed)
    SELECT * FROM unnest($8::bytea[], $9::bytea[], $10::bytea[]) AS fresh WHERE EXISTS (SELECT 1 FROM held)
    ON CONFLICT (node) DO UPDATE SET sequence = excluded.sequence, signed = excluded.signed WHERE excluded.sequence > seen.sequence
  ), kept AS (
    INSERT INTO cursors (node, cursor) SELECT * FROM unnest($11::bytea[], $12::bigint[]) AS fresh WHERE EXISTS (SELECT 1 FROM held)
    ON CONFLICT (node) DO UPDATE SET cursor = excluded.cursor
  ), publishes AS (
    INSERT INTO served (one, bundle) SELECT 1, $13::text WHERE $13::text IS NOT NULL AND EXISTS (SELECT 1 FROM held)
    ON CONFLICT (one) DO UPDATE SET bundle = excluded.bundle
  ), marks AS (
    INSERT INTO sealed (one, mark) SELECT 1, $14::bytea WHERE $14::bytea IS NOT NULL AND EXISTS (SELECT 1 FROM held)
  ), notes AS (
    INSERT INTO notices (queue, place, number, notice)
    SELECT * FROM unnest($15::bytea[], $16::integer[], $17::bigint[], $18::bytea[]) AS fresh WHERE EXISTS (SELECT 1 FROM held)
    ON CONFLICT (queue, place) DO UPDATE SET number = excluded.number, notice = excluded.notice WHERE excluded.number >= notices.number
  )
  SELECT slots, ${DURABLE} FROM held`;

/**
 * Wraps a query, so that it succeeds only for the owner, and also returns the batch number that the answering
 * server knows. A replica may be behind, and would return old rows.
 * @returns at least one row; `here` is null if the query found nothing
 */
const asOwner = (query: string): string => `
  SELECT held.batch, found.* FROM (SELECT batch FROM store WHERE owner = $1) AS held
  LEFT JOIN (SELECT true AS here, rows.* FROM (${query}) AS rows) AS found ON true`;

export const reads = {
  /** Parameter: names. */
  slots: asOwner('SELECT name, proof, own, guesses FROM slots WHERE name = ANY($2::bytea[])'),
  latest: asOwner('SELECT coalesce(max(changed), 0) AS latest FROM slots'),
  /** Parameters: cursor, limit. */
  changes: asOwner(
    'SELECT name, proof, own, guesses, changed, due FROM slots WHERE changed > $2 ORDER BY changed LIMIT $3',
  ),
  /** Parameters: name, limit. */
  names: asOwner('SELECT name FROM slots WHERE name > $2 ORDER BY name LIMIT $3'),
  due: asOwner('SELECT name, due FROM slots WHERE due IS NOT NULL'),
  seen: asOwner('SELECT node, sequence, signed FROM seen'),
  cursors: asOwner('SELECT node, cursor FROM cursors'),
  rings:
    asOwner(`SELECT queue, max(number) AS latest, min(CASE WHEN notice IS NOT NULL THEN number END) AS waiting
    FROM notices GROUP BY queue`),
  /** Parameters: queue, number, limit. */
  notices:
    asOwner(`SELECT place, number, notice FROM notices WHERE queue = $2 AND number > $3 AND notice IS NOT NULL
    ORDER BY number LIMIT $4`),
  bundle: asOwner('SELECT bundle FROM served'),
  mark: asOwner('SELECT mark FROM sealed'),
  healing: asOwner('SELECT healing FROM store'),
} as const;
