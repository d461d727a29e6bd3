/**
 * Fills one node's token and store through the node's own functions, then makes the calls that votes and
 * answers cause.
 */

import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from 'pg';
import { PASSCODE } from '#protocol/registration';
import { openToken, type Token } from '../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../src/hsm/provisioning/creation.ts';
import { SOFTHSM_MODULE } from '../../src/hsm/provisioning/locations.ts';
import { openRecords } from '../../src/node/core/store/records.ts';
import type { Store } from '../../src/node/core/store/store.ts';
import type { DatabaseAddress } from '../../src/node/server/store/postgres/database.ts';
import { postgresTables } from '../../src/node/server/store/postgres/postgres.ts';
import { sqliteTables } from '../../src/node/server/store/sqlite.ts';
import { concatBytes, utf8 } from '../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { encodePoint, GENERATOR } from '../../src/protocol/oprf/point.ts';
import { NEW_COUNTERS } from '../../src/protocol/quorum/counters.ts';
import { appendEvent, guessEvent } from '../../src/protocol/quorum/member/slot-events.ts';
import type { SlotRecord } from '../../src/protocol/quorum/record.ts';
import { slotId } from '../../src/protocol/registration/slot.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { serve } from './child.ts';
import { type LoadResult, load } from './load.ts';
import { residentMiB } from './proc.ts';
import { type DealtShare, dealShare } from './recovery-work.ts';
import { initToken, PIN } from './softhsm.ts';

export interface Filling {
  readonly folder: string;
  readonly slots: number;
  readonly pages: number;
  /** By default the store is SQLite. */
  readonly database: DatabaseAddress | undefined;
}

export interface Filled {
  readonly fillSeconds: number;
  readonly databaseMiB: number;
}

const BATCH = 1024;
/** Random bytes, as long as the real ones in a fleet of five. Nothing here reads them. */
const [REGISTRATION, STATEMENT, SIGNATURE] = [systemRandom(1400), systemRandom(250), systemRandom(64)];
const signed = { bytes: STATEMENT, signature: SIGNATURE };
const votes = [signed, signed, signed];

let slots = 0;
let token: Token;
let store: Store;
let share: DealtShare;

/** Returns the place of the `i`th account, the same in every process. */
const placeOf = (i: number) => ({ tenant: 'bench', account: hash(utf8(`person ${i}`)), method: PASSCODE });
const recordOf = (i: number): SlotRecord => ({
  place: placeOf(i),
  activeRegistration: { registration: REGISTRATION, votes, activation: signed },
});

async function fill(): Promise<void> {
  const counters = { ...NEW_COUNTERS, voted: 1, active: 1 };
  for (let from = 0; from < slots; from += BATCH) {
    const batch = Array.from({ length: Math.min(BATCH, slots - from) }, (_, i) => placeOf(from + i));
    await Promise.all([
      // The token's queue accepts this many at once.
      ...batch.map((place) => token.counters.commit(slotId(place), counters)),
      ...batch.map((place, i) => store.save(slotId(place), recordOf(from + i))),
    ]);
  }
}

async function open({ folder, database }: Filling): Promise<void> {
  token = await openToken({ module: SOFTHSM_MODULE, label: 'bench', pin: new Secret(PIN) });
  const lease = { standby: false, stop: new AbortController().signal, waits: () => undefined };
  const tables = await (database ? postgresTables(database, lease) : sqliteTables(join(folder, 'data')));
  store = await openRecords(tables, token.tag, () => undefined);
}

async function databaseBytes({ folder, database }: Filling): Promise<number> {
  const data = join(folder, 'data');
  if (database === undefined)
    return readdirSync(data).reduce((sum, name) => sum + statSync(join(data, name)).size, 0);
  const client = new Client({ ...database, database: database.name });
  await client.connect();
  const { rows } = await client.query('SELECT pg_database_size(current_database()) AS bytes');
  await client.end();
  return Number(rows[0].bytes);
}

function makeToken(folder: string, pages: number): void {
  initToken(folder);
  createNodeKeys({ module: SOFTHSM_MODULE, label: 'bench', pin: new Secret(PIN), pages });
}

async function view(i: number) {
  const slot = slotId(placeOf(i));
  const [counters, record = recordOf(i)] = await Promise.all([token.counters.read(slot), store.load(slot)]);
  return { slot, counters, record };
}

async function vote(i: number): Promise<void> {
  const { slot, counters, record } = await view(i);
  const attempt = counters.tried + 1;
  await token.counters.commit(slot, { ...counters, tried: attempt });
  const signature = await token.sign(STATEMENT);
  const history = appendEvent(
    record.history ?? [],
    guessEvent(1, slot, counters, attempt),
    Date.now(),
    record,
  );
  await store.save(slot, { ...record, history, attemptVote: { bytes: STATEMENT, signature } });
}

async function answer(i: number): Promise<void> {
  const { slot, record } = await view(i);
  await store.save(slot, { ...record, attempt: { votes } });
  await token.evaluate(
    share.sealed,
    share.context,
    concatBytes(encodePoint(GENERATOR), encodePoint(GENERATOR)),
  );
  await token.sign(STATEMENT);
}

async function close(): Promise<void> {
  await store.close();
  await token.close();
}

serve({
  fill: async (filling: Filling): Promise<Filled> => {
    slots = filling.slots;
    makeToken(filling.folder, filling.pages);
    await open(filling);
    const beganMs = performance.now();
    await fill();
    const fillSeconds = (performance.now() - beganMs) / 1000;
    await close();
    return { fillSeconds, databaseMiB: (await databaseBytes(filling)) / 2 ** 20 };
  },
  /** @returns the seconds to prove the counters and to open the store, as when a node starts */
  open: async (filling: Filling): Promise<number> => {
    slots = filling.slots;
    const beganMs = performance.now();
    await open(filling);
    const seconds = (performance.now() - beganMs) / 1000;
    share = dealShare(token);
    return seconds;
  },
  run: ({ inFlight, durationMs }: { inFlight: number; durationMs: number }): Promise<LoadResult> => {
    const next = () => async () => {
      const i = Math.floor(Math.random() * slots);
      await vote(i);
      await answer(i);
    };
    return load(inFlight, next, durationMs);
  },
  /** @returns the resident memory in MiB */
  close: async (): Promise<number> => {
    const resident = residentMiB(process.pid);
    await close();
    return resident;
  },
});
