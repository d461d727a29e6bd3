/**
 * Invariant 9 of docs/spec/restore.md. All stores go back to an older copy, so the accounts that changed since are lost.
 * Then a spare takes over, and two others restore a snapshot. The tests build on each other.
 */
import '../../client/fast-signatures.ts';
import { appendFileSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { SlotIndex } from '../../../src/node/core/counters/slot-index.ts';
import { endRestore } from '../../../src/operator/cli/operator/snapshot.ts';
import { restoreSnapshot } from '../../../src/operator/fleet-snapshots/restore.ts';
import type { Proof } from '../../../src/protocol/quorum/record.ts';
import { Person } from '../person.ts';
import { Disaster } from './disaster.ts';
import { SITES, untilVoting } from './spared-fleet.ts';

const KEY = new Uint8Array(32).fill(7);
const POLL = { timeout: 60_000, interval: 200 };
const fate = fc.record({
  isInCopy: fc.boolean(),
  deposits: fc.integer({ min: 1, max: 2 }),
  wrong: fc.nat(4),
});
const fates = [
  { isInCopy: false, deposits: 1, wrong: 8 },
  { isInCopy: true, deposits: 1, wrong: 1 },
  ...(await fc.sample(fate, { numRuns: process.env['HOLDFAST_LONG'] === '1' ? 40 : 2 })),
];

let disaster: Disaster;
let intact: Person;
const lost: { name: string; slot: Person['slot']; active: number; tried: number; proof: Proof }[] = [];

const nodes = () => disaster.fleet.first;
const indexOf = (site: number): string => join(nodes().state.folder, `slots-node-${site}`);

async function whileStopped<T>(work: (site: number) => T): Promise<T[]> {
  for (const site of SITES) await nodes().stop(site);
  const results = SITES.map(work);
  for (const site of SITES) await nodes().start(site);
  await untilVoting(nodes(), SITES);
  return results;
}

async function expectCounters(sites: readonly number[]): Promise<void> {
  for (const { slot, active, tried } of lost)
    for (const site of sites)
      await vi.waitFor(
        async () => expect(await nodes().token(site).counters.read(slot)).toMatchObject({ active, tried }),
        POLL,
      );
}

async function expectLossesReported(): Promise<void> {
  for (const site of disaster.running) {
    const health = async () => {
      const { lostRecords, recordsToFetch } = await nodes().service(site).health();
      return { lostRecords, recordsToFetch };
    };
    await expect.poll(health, POLL).toEqual({ lostRecords: lost.length });
  }
}

beforeAll(async () => {
  disaster = await Disaster.prepare(['absent', 'spare', 'spare']);
  intact = await Person.of(nodes(), 'intact');
  await intact.deposit('right', KEY);
  const people = await Promise.all(fates.map((_, i) => Person.of(nodes(), `user ${i}`)));
  for (const [i, { isInCopy }] of fates.entries()) if (isInCopy) await people[i]!.deposit('earlier', KEY);
  const copies = await whileStopped((site) => {
    // As after an upgrade, and after a power cut in the middle of a write.
    if (site === 1) rmSync(indexOf(site));
    else appendFileSync(indexOf(site), 'torn');
    return nodes().snapshot(site);
  });
  for (const [i, { isInCopy, deposits, wrong }] of fates.entries()) {
    const person = people[i]!;
    for (let n = 0; n < deposits; n += 1) await person.deposit('right', KEY);
    for (let n = 0; n < wrong; n += 1) await person.recover(`wrong ${n}`);
    const { proof: activeRegistration, copies } = await person.status();
    const active = deposits + Number(isInCopy);
    lost.push({
      name: `user ${i}`,
      slot: person.slot,
      active,
      tried: wrong,
      proof: { activeRegistration: activeRegistration!, copies: copies! },
    });
  }
  await expectCounters(SITES);
  await whileStopped((site) => copies[site]!.restoreStore());
}, 300_000);
afterAll(() => disaster?.fleet.first.close());

test('the slot index is filled from the store, and its file contains no slot id in plaintext', async () => {
  const index = await SlotIndex.open(indexOf(1), nodes().token(1).tag, () => undefined);
  expect([...index.newestFirst()]).toContain(intact.slot);
  expect(readFileSync(indexOf(1)).toString('hex')).not.toContain(intact.slot);
});

test('each node counts its lost records, and a snapshot is still taken and states what it lacks', async () => {
  await expectLossesReported();
  const { parts, ...taken } = await disaster.fleet.take();
  expect(taken).toMatchObject({ sparesAreCurrent: true, isRestorable: false, lostRecords: lost.length });
  expect(parts.map(({ unnamed }) => unnamed)).toEqual([0, 0, 0]);
});

test('a spare that takes over gets all counters, even those of a record that the other nodes’ databases hide', async () => {
  await intact.recover('wrong');
  onTestFinished(() => void vi.restoreAllMocks());
  for (const site of [1, 2]) {
    await expect.poll(() => nodes().token(site).counters.read(intact.slot), POLL).toMatchObject({ tried: 1 });
    const store = nodes().store(site);
    vi.spyOn(store, 'load').mockResolvedValue(undefined);
    vi.spyOn(store, 'recordsAfter').mockResolvedValue({ records: [] });
    vi.spyOn(store, 'changesAfter').mockResolvedValue({ changes: [], next: 0, head: 0 });
  }
  await disaster.startSpare(0);
  await untilVoting(nodes(), [0]);
  await expectCounters([0]);
  expect(await nodes().token(0).counters.read(intact.slot)).toMatchObject({ active: 1, tried: 1 });
});

test('a replacement HSM token still knows which records are lost after a restart, and gets the other records', async () => {
  await whileStopped(() => undefined);
  await expectLossesReported();
  const { parts } = await disaster.fleet.take();
  expect(parts).toMatchObject(SITES.map(() => ({ lost: lost.length, unnamed: 0 })));
});

test("after a restore, accounts with a lost record report record-lost, and an intact account's key is recovered", async () => {
  await disaster.restoreAtOnce();
  await expectCounters([1, 2]);
  await expectLossesReported();
  for (const { name } of lost)
    await expect((await Person.of(nodes(), name)).recover('right')).rejects.toMatchObject({
      code: 'record-lost',
    });
  expect(await intact.recover('right')).toMatchObject({ kind: 'opened' });
});

test('a restore with lost records ends with exit code 9, even when it is repeated', async () => {
  onTestFinished(() => {
    process.exitCode = undefined;
  });
  const running = disaster.running.map((site) => disaster.fleet.node(site));
  const restored = await restoreSnapshot(disaster.fleet.file, running, () => undefined);
  await endRestore({ ...restored, lostRecords: 0 }, []);
  expect(process.exitCode).toBeUndefined();
  await endRestore(restored, []);
  expect(process.exitCode).toBe(9);
});

test('a lost record that a device re-uploads recovers the key, with no more guesses than it had', async () => {
  for (const { name, tried, proof } of lost) {
    const person = await Person.of(nodes(), name);
    await nodes().service(1).clients.activate(proof.activeRegistration!, person.place, proof.copies);
    expect((await person.status()).reports).toMatchObject([1, 2].map(() => ({ tried: Math.max(tried, 7) })));
    expect(await person.recover('right')).toMatchObject({ kind: 'opened' });
  }
});
