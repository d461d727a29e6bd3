/**
 * Makes sure that one process at a time uses a store in a database. A standby host on another host, with the same
 * token and database, takes the store when its owner falls silent.
 *
 * - The owner writes at least four times in `silenceMs`, even if the batch is empty. Others watch the batch
 *   number and time it with their own clocks, so clocks need not agree.
 * - After `silenceMs` without an acknowledged batch, the owner answers nothing from memory: another may have
 *   the store. So no answer is stale.
 * - Every statement names its owner, so the database refuses one that was replaced, however late it wakes up.
 *
 * The token has an owner of its own (src/hsm/counters). A process takes the store first, and then the token.
 * So a standby host that must wait does not take the token from the owner.
 */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import type { QueryResultRow } from 'pg';
import { fail, HoldfastError } from '#protocol/base';
import type { Write } from '../../../core/store/tables.ts';
import { columnsOf } from './columns.ts';
import { type Database, describeOutage, isDiskFull, throwIfPermanent } from './database.ts';
import { inspect, NO_REPLICA } from './inspect.ts';
import { type OwnerRow, owner, RETIRED, reads, TABLES, WRITE } from './schema.ts';

const RETRY_MS = 250;
const DISK_FULL = 'the disk of the database is full';
/** Other processes wait this multiple of the owner's `silenceMs`, in case their clocks run faster. */
const DRIFT = 1.1;

export interface LeaseOptions {
  readonly silenceMs: number;
  /** Wait as long as another process uses the store. */
  readonly standby: boolean;
  readonly stop: AbortSignal;
  /** Called when the start or a write has to wait, with the reason in words. */
  readonly waits: (why: string) => void;
}

/**
 * Makes the tables if they are missing, and takes the store. It waits while the database does not answer.
 * @throws `store-unavailable` if another process uses it, and `standby` is not set
 */
export async function claim(database: Database, options: LeaseOptions): Promise<Owner> {
  const me = { id: randomUUID(), place: `process ${process.pid} on ${hostname()}` };
  const read = async (): Promise<OwnerRow> => (await database.run<OwnerRow>(owner.read))[0] as OwnerRow;
  await retry(options, () => prepare(database, options));
  let seen = await retry(options, read);
  let reported = false;
  for (;;) {
    const now = seen.owner === null ? undefined : await watch(seen, () => retry(options, read), options.stop);
    if (now !== undefined && now.owner !== null) {
      const inUse = `${now.place} uses the store of this node`;
      if (!options.standby)
        fail(
          'store-unavailable',
          `${inUse}: stop it first, or start this one with --standby, to take over when it dies`,
        );
      if (!reported) options.waits(`${inUse}: this one stands by`);
      reported = true;
    }
    if (now === undefined) {
      const taken = [me.id, me.place, options.silenceMs, seen.owner, seen.batch];
      const sentMs = performance.now();
      const [mine] = await retry(options, () => database.run<OwnerRow>(owner.take, taken));
      if (mine !== undefined) return new Owner(database, me.id, options, mine, sentMs);
    }
    seen = now ?? (await retry(options, read));
  }
}

/**
 * Polls the owner row for the owner's silence limit.
 * @returns the row as soon as it changes; undefined if the owner stays silent
 */
async function watch(
  seen: OwnerRow,
  read: () => Promise<OwnerRow>,
  stop: AbortSignal,
): Promise<OwnerRow | undefined> {
  const silenceMs = seen.silence_ms * DRIFT;
  let untilMs = performance.now() + silenceMs;
  while (performance.now() < untilMs) {
    await pause(Math.min(RETRY_MS, seen.silence_ms / 8), undefined, { signal: stop });
    const readStartMs = performance.now();
    const now = await read();
    if (now.batch !== seen.batch || now.owner !== seen.owner) return now;
    // Restart the wait after a slow read: the database was unavailable, so the owner could not write either.
    if (performance.now() - readStartMs > silenceMs / 4) untilMs = performance.now() + silenceMs;
  }
  return undefined;
}

async function prepare(database: Database, { waits }: LeaseOptions): Promise<void> {
  const { found, lacksReplica } = await inspect(database);
  if (lacksReplica) waits(NO_REPLICA);
  if (found === undefined) for (const table of TABLES) await database.run(table);
  if (found?.version === RETIRED) await database.run(owner.empty);
}

/** Tries again while the database fails, and reports each new cause. @throws as `throwIfPermanent` */
export async function retry<T>(
  { stop, waits }: Pick<LeaseOptions, 'stop' | 'waits'>,
  work: () => Promise<T>,
): Promise<T> {
  let reported: string | undefined;
  for (;;) {
    try {
      return await work();
    } catch (error) {
      throwIfPermanent(error);
      const cause = describeOutage(error);
      if (cause !== reported) waits(cause);
      reported = cause;
    }
    await pause(RETRY_MS, undefined, { signal: stop });
  }
}

export class Owner {
  readonly #database: Database;
  readonly #id: string;
  readonly #silenceMs: number;
  readonly #waits: LeaseOptions['waits'];
  readonly #closed = new AbortController();
  /** The number of batches that were acknowledged. */
  #batch: number;
  #slots: number;
  /** When the last acknowledged batch was sent. */
  #heldMs: number;
  #outage: string | undefined;

  constructor(
    database: Database,
    id: string,
    { silenceMs, waits }: LeaseOptions,
    { batch, slots }: OwnerRow,
    heldMs: number,
  ) {
    this.#database = database;
    this.#id = id;
    this.#silenceMs = silenceMs;
    this.#waits = waits;
    this.#batch = batch;
    this.#slots = slots;
    this.#heldMs = heldMs;
  }

  get slots(): number {
    return this.#slots;
  }

  /** Why the latest batch is not written yet. */
  get outage(): string | undefined {
    return this.#outage;
  }

  /** How long ago the last acknowledged batch was sent. */
  get silentMs(): number {
    return performance.now() - this.#heldMs;
  }

  /** Whether this process is sure that no other can have taken over the store. */
  get isHeld(): boolean {
    return this.silentMs < this.#silenceMs;
  }

  /**
   * Implements `Commit` (store/group-commit.ts). It keeps retrying during an outage, because the database may
   * have written the batch.
   * @param isForWritten true if this batch confirms an earlier batch, so a full disk must not be reported as
   * "nothing was written"
   */
  async commit(writes: readonly Write[], isForWritten = false): Promise<void> {
    const values = [this.#id, this.#batch, ...columnsOf(writes)];
    let mayBeWritten = isForWritten;
    const waits = (cause: string): void => {
      mayBeWritten = true;
      this.#outage = cause;
      this.#waits(cause);
    };
    await retry({ stop: this.#closed.signal, waits }, async () => {
      try {
        await this.#send(values);
      } catch (error) {
        // Report a full disk only if no earlier try may have written this batch. Otherwise the next batch
        // would mistake that write for its own success.
        if (!isDiskFull(error) || mayBeWritten) throw error;
        this.#outage = DISK_FULL;
        fail('overloaded', DISK_FULL);
      }
    });
    this.#outage = undefined;
  }

  async #send(values: readonly unknown[]): Promise<void> {
    const sentMs = performance.now();
    const [held] = await this.#database.run<Pick<OwnerRow, 'slots'>>(WRITE, values);
    if (held === undefined) return this.#explainRejection();
    this.#batch += 1;
    this.#slots = held.slots;
    this.#heldMs = sentMs;
  }

  /** Finds out why the database rejected a batch. An earlier try may have written it and lost the reply. */
  async #explainRejection(): Promise<void> {
    const [now] = await this.#database.run<OwnerRow>(owner.read);
    if (now?.owner === this.#id && now.batch === this.#batch + 1) {
      this.#batch += 1;
      // The server may have lost its connection before its replicas had the batch. An empty batch after it
      // makes sure that they do.
      return this.commit([], true);
    }
    // A database that was rolled back may also name an owner from before this process started.
    if (now === undefined || now.owner === this.#id || now.batch < this.#batch) {
      await this.#database.run(owner.heal, [now?.owner, true]);
      const evidence = { found: now?.batch ?? 0, expected: this.#batch };
      return fail(
        'store-damaged',
        'the database was put back to an earlier state. This node heals from the others at its next start',
        evidence,
      );
    }
    return fail(
      'store-unavailable',
      `${now.place ?? 'another process'} took over the store of this node, because this one was silent`,
    );
  }

  /** @throws `store-unavailable` if the database does not answer, or lacks this owner's last batch */
  async read<Row extends QueryResultRow>(
    name: keyof typeof reads,
    ...values: readonly unknown[]
  ): Promise<readonly Row[]> {
    const batch = this.#batch;
    const rows = await this.#tryTwice(() =>
      this.#database.run<Row & { batch: number; here: boolean | null }>(reads[name], [this.#id, ...values]),
    );
    const [first] = rows;
    if (first === undefined || first.batch < batch) {
      return fail(
        'store-unavailable',
        'the database of the store answers from an older state, or another process took the store',
      );
    }
    return rows.filter(({ here }) => here !== null);
  }

  /** Pooled connections may have ended since their last use. */
  async #tryTwice<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work().catch((error) => {
        throwIfPermanent(error);
        return work();
      });
    } catch (error) {
      throwIfPermanent(error);
      throw new HoldfastError('store-unavailable', 'the database of the store does not answer', {}, error);
    }
  }

  async keepHealing(isHealing: boolean): Promise<void> {
    await this.#tryTwice(() => this.#database.run(owner.heal, [this.#id, isHealing]));
  }

  /** From now on the store counts as empty. Whoever uses it next removes what is left of its rows. */
  async retire(): Promise<void> {
    const [retired] = await this.#tryTwice(() => this.#database.run(owner.retire, [this.#id, this.#batch]));
    if (retired === undefined) fail('store-unavailable', 'another process took the store');
    await this.#database.run(owner.empty).catch(() => undefined);
  }

  /** Stops waiting for the database. */
  giveUp(): void {
    this.#closed.abort();
  }

  /** Lets another process take the store at once. */
  async release(): Promise<void> {
    // Ignore a failure. Other processes then wait until this owner has been silent long enough.
    await this.#database.run(owner.release, [this.#id]).catch(() => undefined);
  }
}
