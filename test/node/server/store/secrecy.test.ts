/**
 * Somebody who takes a node's disk without its token tries all telephone numbers. They find out neither who
 * is or was a customer, nor when anybody was active.
 */

import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openRecords } from '../../../../src/node/core/store/records.ts';
import type { Store } from '../../../../src/node/core/store/store.ts';
import { sqliteTables } from '../../../../src/node/server/store/sqlite.ts';
import { idToBytes } from '../../../../src/protocol/base/bytes.ts';
import type { SlotRecord } from '../../../../src/protocol/quorum/record.ts';
import {
  accountId,
  PASSCODE,
  RECOVERY_CODE,
  type SlotAddress,
  slotAddress,
  slotId,
} from '../../../../src/protocol/registration/slot.ts';
import { encodeMessage } from '../../../../src/protocol/statements/message.ts';
import { anyId, anyProof, tagOf } from './records.ts';

let directory: string;
let store: Store;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'holdfast-secrecy-'));
  store = await openRecords(await sqliteTables(directory), tagOf('token'), () => expect.fail('unreadable'));
});
afterEach(async () => {
  await store.close();
  await rm(directory, { recursive: true });
});

const SUBJECTS = Array.from({ length: 100 }, (_, i) => `+49 30 555${i.toString().padStart(2, '0')}`);
const CUSTOMERS = SUBJECTS.filter((_, i) => i % 9 === 0);
const TIME = 1_765_432_109_876;
const placesOf = (subject: string): readonly SlotAddress[] =>
  [PASSCODE, RECOVERY_CODE].map((method) => ({
    tenant: 'tenant',
    account: accountId('https://a.example', 'issuer', subject),
    method,
  }));

/** Bytes that would reveal a subject or the time, in every encoding that the store uses. */
function tracesOf(subject: string): readonly Buffer[] {
  const ids = placesOf(subject).flatMap((at) => [at.account, slotId(at)]);
  return ids.flatMap((id) => {
    const bytes = Buffer.from(idToBytes(id));
    return [
      bytes.subarray(0, 8),
      Buffer.from(id.slice(0, 16)),
      Buffer.from(bytes.toString('base64url').slice(0, 10)),
    ];
  });
}

/** The database and its log, which a thief of the disk has. */
async function disk(): Promise<Buffer> {
  const names = await readdir(directory);
  return Buffer.concat(await Promise.all(names.map((name) => readFile(join(directory, name)))));
}

const foundOn = (bytes: Buffer) =>
  SUBJECTS.filter((subject) => tracesOf(subject).some((trace) => bytes.includes(trace)));

function recordOf(at: SlotAddress): SlotRecord {
  const [slot, digest] = [slotId(at), anyId()];
  const cancel = encodeMessage('unlock/cancel', {
    fleet: anyId(),
    signer: anyId(),
    slot,
    bySlot: slot,
    generation: 2,
    digest,
  });
  const noted = { wallMs: TIME, run: 'run', steadyMs: TIME };
  return {
    place: at,
    ...anyProof(),
    cancels: [{ by: at, cancel: { bytes: cancel, signature: new Uint8Array(64) } }],
    announcements: [{ digest, generation: 2, waited: { passedMs: 0, noted } }],
    history: [{ kind: 'guess', generation: 1, digest, attempt: 1, count: 7, firstTime: TIME, time: TIME }],
  };
}

test("a node's disk reveals no subjects and no times, before or after a clean shutdown", async () => {
  for (const at of CUSTOMERS.flatMap(placesOf)) {
    const slot = slotId(at);
    await store.save(slot, recordOf(at), TIME, {
      tenant: 'tenant',
      text: JSON.stringify({ account: at.account, event: 'guess', time: TIME }),
    });
    const vote = slotAddress.write(at);
    await store.saw([
      {
        node: anyId(),
        sequence: 5n,
        by: { bytes: Buffer.concat([idToBytes(slot), vote]), signature: new Uint8Array(64) },
      },
    ]);
  }
  const running = await disk();
  await store.close();
  const ended = await disk();
  store = await openRecords(await sqliteTables(directory), tagOf('token'), () => expect.fail('unreadable'));
  const time = Buffer.alloc(8);
  time.writeBigInt64BE(BigInt(TIME));
  for (const bytes of [running, ended]) {
    expect(foundOn(bytes)).toEqual([]);
    // SQLite keeps an integer in as few bytes as it needs.
    for (const trace of [time.subarray(2), `${TIME}`, '"guess"', 'tenant'])
      expect(bytes.includes(trace)).toBe(false);
  }
  expect(await store.load(slotId(placesOf(CUSTOMERS[1]!)[0]!)), 'the token opens it').toBeDefined();
});

test("the secrecy test's search does find every user in an unencrypted store", () => {
  const bare = Buffer.concat(
    CUSTOMERS.flatMap(placesOf).map((at) => Buffer.from(JSON.stringify({ slot: slotId(at) }))),
  );
  expect(foundOn(bare)).toEqual(CUSTOMERS);
});
