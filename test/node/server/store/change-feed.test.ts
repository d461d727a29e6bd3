/** What a store remembers of its changes never differs from what its rows say (src/node/core/store/change-feed.ts). */
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { openRecords } from '../../../../src/node/core/store/records.ts';
import { proofOf } from '../../../../src/node/core/store/row.ts';
import type { Store } from '../../../../src/node/core/store/store.ts';
import { summaryOf } from '../../../../src/node/core/store/summary.ts';
import type { Rows } from '../../../../src/node/core/store/tables.ts';
import { type Id, NO_ID } from '../../../../src/protocol/base/bytes.ts';
import type { SlotRecord } from '../../../../src/protocol/quorum/record.ts';
import { slotId } from '../../../../src/protocol/registration/slot.ts';
import { encodeMessage } from '../../../../src/protocol/statements/message.ts';
import { openSite, sqliteKind } from './kinds.ts';
import { anyId, anyPlace, anySigned, tagOf } from './records.ts';

const kind = sqliteKind();
afterAll(() => kind.end());

const open = (rows: Rows) => openRecords(rows, tagOf('token'), () => expect.fail('a row is unreadable'));
const head = { fleet: NO_ID, signer: NO_ID, slot: NO_ID, generation: 1, digest: NO_ID };
const signed = (bytes: Uint8Array) => ({ ...anySigned(), bytes });
const activation = signed(encodeMessage('unlock/activate', head));
const voteFor = (attempt: number) =>
  signed(encodeMessage('node/attempt-vote', { ...head, attempt, element: anyId(), sequence: 1n }));

const CHANGES = {
  register: ({ place }) => ({
    place,
    activeRegistration: { registration: anySigned().bytes, votes: [], activation },
  }),
  acknowledge: (record) => ({ ...record, activationAck: anySigned() }),
  vote: (record) => ({ ...record, attemptVote: anySigned() }),
  guess: (record, step) => ({ ...record, attempt: { votes: [voteFor(step + 1)] } }),
  copy: (record) => ({ ...record, copies: [anySigned()] }),
  forget: ({ place }) => ({ place }),
} satisfies Record<string, (record: SlotRecord, step: number) => SlotRecord>;

/** `lost` fails before the rows change, and `unanswered` after that. */
type Outcome = 'written' | 'lost' | 'unanswered';

async function briefPage(store: Store) {
  const { changes, ...rest } = await store.changesAfter(0, 10, true);
  const summaries = changes.map(({ proof, ...one }) => ({
    ...one,
    summary: one.summary ?? summaryOf(proof),
  }));
  return { ...rest, summaries };
}

async function expectSameAsRows(store: Store, rows: Rows, slots: readonly Id[]): Promise<void> {
  const restarted = await open({ ...rows, close: async () => undefined });
  expect(await briefPage(store)).toEqual(await briefPage(restarted));
  expect(await store.changesAfter(0, 10)).toEqual(await restarted.changesAfter(0, 10));
  for (const slot of slots) {
    const [saved, record] = [store.savedSummary?.(slot), await restarted.load(slot)];
    if (saved === undefined) continue;
    expect(record).toHaveProperty('activationAck');
    expect(saved).toEqual(summaryOf(proofOf(record ?? {})));
  }
  await restarted.close();
}

test('after any saves, including failed ones, the feed and its summaries equal those of a restarted store', async () => {
  const rows = await openSite(await kind.site());
  const places = [anyPlace(), anyPlace()];
  let outcome: Outcome = 'written';
  const store = await open({
    ...rows,
    write: async (writes) => {
      if (outcome !== 'lost') await rows.write(writes);
      if (outcome !== 'written') throw new Error(outcome);
    },
  });
  const steps = fc.tuple(
    fc.constantFrom(...places),
    fc.constantFrom(...Object.values(CHANGES), CHANGES.register, CHANGES.acknowledge),
    fc.constantFrom<Outcome>('written', 'written', 'written', 'lost', 'unanswered'),
  );
  let remembered = 0;
  const drawn = await fc.sample(steps, { seed: 1, numRuns: 300 });
  for (const [step, [place, change, next]] of drawn.entries()) {
    const slot = slotId(place);
    outcome = next;
    const saving = store.save(slot, change((await store.load(slot)) ?? { place }, step));
    await (outcome === 'written' ? saving : expect(saving).rejects.toThrow(outcome));
    await expectSameAsRows(store, rows, places.map(slotId));
    if (store.savedSummary?.(slot)) remembered += 1;
  }
  expect(remembered).toBeGreaterThan(20);
  await store.close();
});

test('summaries of new changes are served from memory, until the store rereads its database', async () => {
  const rows = await openSite(await kind.site());
  let read = 0;
  const store = await open({
    ...rows,
    slots: (names) => {
      read += names.length;
      return rows.slots(names);
    },
  });
  const place = anyPlace();
  await store.save(slotId(place), CHANGES.acknowledge(CHANGES.register({ place })));
  const page = await briefPage(store);
  expect([page.summaries.length, read]).toEqual([1, 0]);
  await store.read();
  expect(store.savedSummary?.(slotId(place))).toBeUndefined();
  expect([await briefPage(store), read]).toEqual([page, 1]);
  await store.close();
});

test('a confirmed correct guess is a separate change in the feed, even if the guess was saved before', async () => {
  const store = await open(await openSite(await kind.site()));
  const place = anyPlace();
  const guessed = CHANGES.guess(CHANGES.acknowledge(CHANGES.register({ place })), 0);
  await store.save(slotId(place), guessed);
  const { head: before } = await store.changesAfter(0, 10);
  const confirmation = { confirm: anySigned(), votes: [voteFor(1)] };
  await store.save(slotId(place), { ...guessed, confirmation });
  expect((await store.changesAfter(before, 10)).changes).toMatchObject([{ proof: { confirmation } }]);
  await store.close();
});
