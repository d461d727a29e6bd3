/** Tests that a pending change shows its kind and earliest date, whatever a minority of the nodes says. */

import './fast-crypto.ts';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CONTACTS, RECOVERY_CODE } from '#protocol/registration';
import { generateKey, groupChanges, type PendingChange } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import {
  describeAnnouncement,
  pendingAnnouncements,
} from '../../src/client/vault/low-level/pending-changes.ts';
import { type Id, NO_ID } from '../../src/protocol/base/bytes.ts';
import type { Fleet } from '../../src/protocol/fleet/fleet.ts';
import * as calls from '../../src/protocol/quorum/client/calls.ts';
import { mergeFeeds } from '../../src/protocol/quorum/client/events.ts';
import type { AccountEvent } from '../../src/protocol/quorum/record.ts';
import { ALL_METHODS } from '../../src/protocol/registration/slot.ts';
import { runs } from '../sweep.ts';
import { DAY_MS, NEW_PIN, PIN } from './device.ts';
import { replaceKey } from './replace-key.ts';

const WEEK_MS = 7 * DAY_MS;

/**
 * Announces a reset, and on the following days a replacement and a recovery by contacts, which waits for two
 * days.
 */
async function threeRequests() {
  const [fleet, key, codes] = [new MemoryFleet(), generateKey(), [] as string[]];
  const [owner, startMs] = [await fleet.connect('dana'), fleet.nowMs];
  await owner.store(PIN, key);
  await owner.addRecoveryCode(key);
  await owner.addContact(key, 'Bob', { show: (code) => codes.push(code), waitSeconds: 2 * 86_400 });
  await (await fleet.connect('dana')).startOver();
  fleet.advance(DAY_MS);
  const replaced = replaceKey(await fleet.connect('dana'), NEW_PIN, generateKey());
  await expect(replaced).rejects.toMatchObject({ code: 'cooling-off' });
  fleet.advance(DAY_MS);
  await (await fleet.connect('dana')).recoverWithContacts(codes);
  const day = (ms: number): number => (ms - startMs) / DAY_MS;
  const summary = async () =>
    groupChanges(await owner.announced()).map(({ kind, announcedMs, earliestMs, changes }) => [
      kind,
      day(announcedMs),
      day(earliestMs),
      changes.length,
    ]);
  return { owner, key, summary };
}

test('a reset, a replacement and a recovery are listed as three requests, each with its earliest date', async () => {
  const { owner, key, summary } = await threeRequests();
  expect(await summary()).toEqual([
    ['deletion', 0, 2, 3],
    ['recovery', 2, 4, 1],
    ['replacement', 1, 8, 1],
  ]);
  expect((await owner.account.overview()).waiting).toEqual(await owner.announced());
  expect(await owner.cancel(key)).toBe(5);
});

test("with nodes of an earlier release, a request's kind is unknown and its date follows from the policy", async () => {
  const { summary } = await threeRequests();
  const { signQuery } = calls;
  const ignored = vi.spyOn(calls, 'signQuery').mockImplementation((client, op) => signQuery(client, op));
  onTestFinished(() => ignored.mockRestore());
  expect(await summary()).toEqual([
    ['unknown', 0, 2, 1],
    ['unknown', 2, 4, 1],
    ['unknown', 0, 7, 1],
    ['unknown', 0, 7, 1],
    ['unknown', 1, 8, 1],
  ]);
});

const KINDS = ['deletion', 'replacement', 'recovery'] as const;
const LINE = { slot: NO_ID, kind: 'announced', generation: 2, digest: NO_ID, attempt: 0, count: 1 } as const;
const idOf = (number: number): Id => number.toString(16).padStart(64, '0') as Id;
const anyTime = fc.integer({ min: 0, max: 8_640_000_000_000_000 });

/** Generates an honest node. `earlier` means that its release reports no details, and lets nothing expire. */
const honestNode = fc.record({
  state: fc.constantFrom('waiting', 'expired', 'expired', 'earlier', 'missed'),
  time: fc.integer({ min: 1, max: 100 * DAY_MS }),
});
const lie = fc.option(
  fc.record(
    {
      time: anyTime,
      change: fc.constantFrom(...KINDS),
      readyTime: anyTime,
      expired: fc.constant(true as const),
    },
    { requiredKeys: ['time'] },
  ),
);

/**
 * Generates a fleet with the most lying nodes that it tolerates, and up to as many honest ones that do not
 * answer.
 */
const world = fc.constantFrom(1, 2, 3).chain((faulty) =>
  fc.record({
    change: fc.constantFrom(...KINDS),
    honest: fc.array(honestNode, { minLength: faulty + 1, maxLength: faulty + 1 }),
    lies: fc.array(lie, { minLength: faulty, maxLength: faulty }),
    silent: fc.oneof(fc.constant(0), fc.integer({ min: 0, max: faulty })),
  }),
);

test('lying nodes cannot hide an announced change, delay its date or alter its kind', async () => {
  await fc.assert(
    fc.property(world, ({ change, honest, lies, silent }) => {
      const answering = honest.slice(silent);
      const truths = answering.map(({ state, time }) => {
        if (state === 'missed') return null;
        const details = {
          change,
          readyTime: time + WEEK_MS,
          ...(state === 'expired' && { expired: true as const }),
        };
        return { time, ...(state !== 'earlier' && details) };
      });
      const feeds = [...lies, ...truths].map((told, i) => {
        const events: AccountEvent[] = told ? [{ ...LINE, firstTime: told.time, ...told }] : [];
        return { node: idOf(i), text: '', events };
      });
      const fleet = { nodes: [...lies, ...honest], quorum: honest.length } as unknown as Fleet;
      const [event] = mergeFeeds(fleet, feeds);
      if (event === undefined) return;
      const holding = answering.filter(({ state }) => state === 'waiting' || state === 'earlier');
      const isListed = pendingAnnouncements([event], 1).length === 1;
      // One honest node and the liars are a quorum, and a silent node may hold the announcement.
      if (holding.length > 0 || silent > 0) expect(isListed).toBe(true);
      if (feeds.every(({ events }) => events[0]?.expired) && silent === 0) expect(isListed).toBe(false);
      const { kind, earliestMs } = describeAnnouncement(event, WEEK_MS);
      expect([change, 'unknown']).toContain(kind);
      if (truths.filter((told) => told && 'change' in told).length === honest.length)
        expect(kind).toBe(change);
      for (const { time } of holding) expect(earliestMs).toBeLessThanOrEqual(time + WEEK_MS);
      expect(new Date(earliestMs).getTime()).not.toBeNaN();
    }),
    { numRuns: runs(2000, 50_000) },
  );
});

const pendingChange: fc.Arbitrary<PendingChange> = fc
  .record({
    method: fc.constantFrom(...ALL_METHODS.slice(0, 4), CONTACTS),
    kind: fc.constantFrom(...KINDS, 'deletion', 'deletion', 'unknown'),
    fleet: fc.constantFrom(idOf(1), idOf(2)),
    announcedMs: fc.integer({ min: 0, max: 1_800_000 }),
    earliestMs: fc.integer({ min: 0, max: WEEK_MS }),
  })
  .map((change) => ({ ...change, generation: 2, digest: NO_ID }));

test('groupChanges lists each announcement once, under its own kind and with no later date', async () => {
  await fc.assert(
    fc.property(fc.array(pendingChange, { maxLength: 12 }), (all) => {
      const requests = groupChanges(all);
      const grouped = requests.flatMap(({ changes }) => changes);
      expect([grouped.length, all.every((change) => grouped.includes(change))]).toEqual([all.length, true]);
      for (const { kind, earliestMs, changes } of requests) {
        expect(changes.every((change) => change.kind === kind && change.earliestMs! >= earliestMs)).toBe(
          true,
        );
        const slots = new Set(changes.map(({ fleet, method }) => `${fleet} ${ALL_METHODS.indexOf(method)}`));
        expect(changes).toHaveLength(kind === 'deletion' ? slots.size : 1);
      }
    }),
  );
});

test('groupChanges merges a reset in two fleets, and treats a change without details as unknown and urgent', () => {
  const plain = { method: RECOVERY_CODE, generation: 2, digest: NO_ID };
  const deletion = { ...plain, kind: 'deletion', announcedMs: 1, earliestMs: WEEK_MS } as const;
  const reset = [1, 2].map((fleet) => ({ ...deletion, fleet: idOf(fleet) }));
  expect(groupChanges([...reset, plain])).toMatchObject([
    { kind: 'unknown', earliestMs: 0 },
    { changes: reset },
  ]);
});
