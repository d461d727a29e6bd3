/**
 * Tests that a device's saved state reads back intact, and that shares are not kept longer than their
 * registration.
 */
import { expect, test } from 'vitest';
import {
  forgetUnacknowledged,
  keepDeposited,
  keepSeen,
  loadKept,
  saveKept,
} from '../../src/client/vault/device-state/kept-registration.ts';
import {
  memoryPendingStore,
  type PendingStore,
  parsePending,
  pendingStoreIn,
  serialisePending,
} from '../../src/client/vault/device-state/pending-store.ts';
import { memoryTexts } from '../../src/client/vault/device-state/versioned-json.ts';
import { utf8 } from '../../src/protocol/base/bytes.ts';
import type { Fleet } from '../../src/protocol/fleet/fleet.ts';
import { encodeMessage } from '../../src/protocol/statements/message.ts';
import { hash } from '../../src/protocol/statements/signed.ts';

const [slot, other] = [hash(utf8('a slot')), hash(utf8('another'))];
const signature = new Uint8Array(64).fill(1);
const votes = [{ bytes: utf8('a vote'), signature }];

function depositOf(generation: number) {
  const bytes = encodeMessage('unlock/activate', {
    fleet: other,
    signer: other,
    slot,
    generation,
    digest: other,
  });
  return { registration: utf8(`registration ${generation}`), activation: { bytes, signature }, votes };
}

interface Seen {
  readonly generation: number;
  readonly shares?: number;
  readonly locked?: boolean;
  readonly lost?: boolean;
  readonly tombstone?: boolean;
}

function see(pendingStore: PendingStore, { generation, shares = 2, locked, lost, tombstone }: Seen) {
  const all = [0, 1, 2].map((i) => (i < shares ? {} : { hash: other }));
  const registration = { slot, generation, shares: all, core: { tombstone } };
  const status = { registration, proof: depositOf(generation), locked, lost };
  return keepSeen(
    pendingStore,
    { threshold: 2 } as Fleet,
    status as unknown as Parameters<typeof keepSeen>[2],
  );
}

test.each<[string, Seen, number | undefined]>([
  ['a newer one takes its place', { generation: 3 }, 3],
  ['a newer deletion takes its place', { generation: 3, shares: 0, tombstone: true }, 3],
  ['an older one leaves it', { generation: 1 }, 2],
  ['an older lock leaves it', { generation: 1, locked: true }, 2],
  ['a lost record leaves it', { generation: 3, lost: true }, 2],
  ['the same one with too few shares leaves it', { generation: 2, shares: 1 }, 2],
  ['its lock removes it', { generation: 2, locked: true }, undefined],
  ['a newer one with too few shares removes it', { generation: 3, shares: 1 }, undefined],
  ['a newer one that is locked removes it', { generation: 3, locked: true }, undefined],
])('when a device that has saved registration 2 sees a status, %s', async (_, seen, expected) => {
  const pendingStore = memoryPendingStore();
  await see(pendingStore, { generation: 2 });
  await see(pendingStore, seen);
  expect(await loadKept(pendingStore, slot)).toEqual(expected && depositOf(expected));
});

test('keepDeposited saves a deposit without its "note" field, separately from the slot\'s pending operations', async () => {
  const pendingStore = memoryPendingStore();
  await keepDeposited(pendingStore, slot, { ...depositOf(1), note: 'private' });
  expect(await loadKept(pendingStore, slot)).toEqual(depositOf(1));
  expect([await pendingStore.load(slot), await loadKept(pendingStore, other)]).toEqual([{}, undefined]);
});

test.each([
  ['none', undefined, true],
  ['the same one', depositOf(2), false],
  ['the same one, for a node that was down', { ...depositOf(2), told: true as const }, true],
  ['a later one', depositOf(3), true],
])(
  'loadKept uses the pending operations to decide whether a deposit saved by release 0.6 counts: %s',
  async (_, deposit, counts) => {
    const pendingStore = memoryPendingStore();
    await pendingStore.save(hash(utf8(`registration ${slot}`)), { deposit: depositOf(2) });
    await pendingStore.save(slot, deposit ? { deposit } : {});
    const expected = counts ? depositOf(2) : undefined;
    expect(await loadKept(pendingStore, slot)).toEqual(expected);
    await forgetUnacknowledged(pendingStore, slot);
    await pendingStore.save(slot, {});
    expect(await loadKept(pendingStore, slot)).toEqual(expected);
  },
);

test('an unfinished deposit is saved once a status shows it as active', async () => {
  const pendingStore = memoryPendingStore();
  await pendingStore.save(slot, { deposit: depositOf(2) });
  await see(pendingStore, { generation: 2 });
  expect(await loadKept(pendingStore, slot)).toEqual(depositOf(2));
});

test("saveKept does not throw if the device's store fails", async () => {
  const refuse = () => Promise.reject(new Error('the disk is full'));
  const pendingStore = { load: refuse, save: refuse };
  await saveKept(pendingStore, slot, depositOf(1));
  expect(await loadKept(pendingStore, slot)).toBeUndefined();
});

test('pendingStoreIn keeps a separate record for each slot and each prefix', async () => {
  const texts = memoryTexts();
  const memo = { deposit: depositOf(1) };
  await pendingStoreIn(texts, 'a.').save(slot, memo);
  expect(await pendingStoreIn(texts, 'a.').load(slot)).toEqual(memo);
  expect([
    await pendingStoreIn(texts, 'a.').load(other),
    await pendingStoreIn(texts, 'b.').load(slot),
  ]).toEqual([{}, {}]);
});

test('parsePending keeps a deposit of release 0.1 only if it has votes', () => {
  const read = (deposit: object) => {
    const { version: _, ...record } = JSON.parse(
      serialisePending({ deposit } as Parameters<typeof serialisePending>[0]),
    );
    return parsePending(JSON.stringify(record));
  };
  const { votes: _, ...unvoted } = depositOf(1);
  expect(read(unvoted)).toEqual({});
  expect(read(depositOf(1))).toEqual({ deposit: { ...depositOf(1), told: true } });
});
