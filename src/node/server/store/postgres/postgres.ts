/**
 * A store in a database that speaks PostgreSQL's protocol. One owner at a time uses it (owner.ts), so nodes
 * may have standbys. Each batch is one transaction, which returns when it is durable.
 */

import type { MemberRow, NoticeRow, SealedRecord, SlotRow, Tables } from '../../../core/store/tables.ts';
import { GroupCommit } from '../group-commit.ts';
import { Database, type DatabaseAddress } from './database.ts';
import { inspect, NO_REPLICA } from './inspect.ts';
import { claim, type LeaseOptions, retry } from './owner.ts';

/** Number of heartbeats that the owner sends within `silenceMs`. */
const HEARTBEATS = 4;
/** How long the last batch may take when the store closes. Nobody has been promised that it is durable. */
const CLOSING_MS = 3_000;

export interface DatabaseHealth {
  /** When the certificate of the latest connection expires; undefined without TLS. */
  readonly certificateEndsMs?: number | undefined;
  /** Why writes wait; undefined while they succeed. */
  readonly outage?: string | undefined;
}

/** Waits until the database can keep a store, without taking it. @throws `configuration` */
export async function waitForDatabase(
  address: DatabaseAddress,
  options: Pick<LeaseOptions, 'stop' | 'waits'>,
): Promise<void> {
  const database = new Database(address);
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => database.close());
  if ((await retry(options, () => inspect(database))).lacksReplica) options.waits(NO_REPLICA);
}

/** @throws `configuration` if the database is unfit; `store-unavailable` if another process uses the store */
export async function postgresTables(
  address: DatabaseAddress,
  options: Omit<LeaseOptions, 'silenceMs'>,
): Promise<Tables & DatabaseHealth> {
  const database = new Database(address);
  const { silenceMs } = address;
  const owner = await claim(database, { ...options, silenceMs }).catch(async (error) => {
    await database.close();
    throw error;
  });
  const batches = new GroupCommit((writes) => owner.commit(writes));
  let beating = false;
  const heartbeat = setInterval(async () => {
    if (beating || owner.silentMs < silenceMs / HEARTBEATS) return;
    beating = true;
    // Ignore a failure here, because `ended` reports it.
    await batches.write([]).catch(() => undefined);
    beating = false;
  }, silenceMs / HEARTBEATS);
  let closed: Promise<void> | undefined;
  const close = async () => {
    clearInterval(heartbeat);
    const deadline = setTimeout(() => owner.giveUp(), CLOSING_MS);
    await batches.close();
    clearTimeout(deadline);
    await owner.release();
    await database.close();
  };
  const end = () => {
    closed ??= close();
    return closed;
  };
  return {
    ended: batches.ended,
    get certificateEndsMs() {
      return database.certificateEndsMs;
    },
    get outage() {
      return owner.outage;
    },
    get isCurrent() {
      return owner.isHeld;
    },
    // Always false: the database's operator monitors its disk.
    isFull: false,
    slots: async (names) => {
      const rows = await owner.read<Pick<SlotRow, 'name'> & SealedRecord>('slots', names);
      const byName = new Map(rows.map((row) => [nameOf(row.name), row]));
      return names.map((name) => byName.get(nameOf(name)));
    },
    latest: async () => (await owner.read<{ latest: number }>('latest'))[0]?.latest ?? 0,
    changes: async (after, limit) => {
      const rows = await owner.read<SlotRow>('changes', after, limit);
      return rows.toSorted((a, b) => a.changed - b.changed);
    },
    names: async (after, limit) =>
      (await owner.read<SlotRow>('names', after, limit)).map(({ name }) => name).toSorted(Buffer.compare),
    due: () => owner.read<Pick<SlotRow, 'name' | 'due'>>('due'),
    members: async () => {
      const seen = await owner.read<MemberRow>('seen');
      const cursors = await owner.read<MemberRow>('cursors');
      const stored = new Map(cursors.map(({ node, cursor }) => [nameOf(node), { node, cursor }]));
      const rows = seen.map(({ node, sequence, signed }) => ({
        node,
        sequence,
        signed,
        cursor: stored.get(nameOf(node))?.cursor ?? 0,
      }));
      const others = [...stored.values()].filter(
        ({ node }) => !seen.some((row) => nameOf(row.node) === nameOf(node)),
      );
      return [...rows, ...others.map((row) => ({ ...row, sequence: new Uint8Array(8), signed: null }))];
    },
    rings: async () => {
      const rows = await owner.read<{ queue: Uint8Array; latest: number; waiting: number | null }>('rings');
      return rows.map(({ queue, latest, waiting }) => ({
        queue,
        latest,
        waiting,
      }));
    },
    notices: async (queue, after, limit) => {
      const rows = await owner.read<NoticeRow>('notices', queue, after, limit);
      return rows.toSorted((a, b) => a.number - b.number);
    },
    bundle: async () => (await owner.read<{ bundle: string }>('bundle'))[0]?.bundle,
    mark: async () => (await owner.read<{ mark: Uint8Array }>('mark'))[0]?.mark,
    count: async () => owner.slots,
    isHealing: async () => (await owner.read<{ healing: boolean }>('healing'))[0]?.healing === true,
    keepHealing: (isHealing) => owner.keepHealing(isHealing),
    write: (writes) => batches.write(writes),
    retire: async () => {
      await owner.retire();
      await end();
    },
    close: end,
  };
}

const nameOf = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
