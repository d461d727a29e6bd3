/**
 * Tests that a device tells a lost record from a healthy one, and re-uploads what it has seen, whichever
 * stores are rolled back.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { loadKept, saveKept } from '../../src/client/vault/device-state/kept-registration.ts';
import { memoryPendingStore, type PendingStore } from '../../src/client/vault/device-state/pending-store.ts';
import { loadReconciled } from '../../src/client/vault/fleet-restore/conflicts.ts';
import { keepRecord } from '../../src/client/vault/fleet-restore/records.ts';
import { statusWithRepair } from '../../src/client/vault/low-level/read-slot.ts';
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import type { Client, ClientEffect, ClientMachine } from '../../src/protocol/quorum/client/effects.ts';
import { fetchStatus } from '../../src/protocol/quorum/client/status.ts';
import { isRefusal } from '../../src/protocol/quorum/requests.ts';
import {
  ALL_METHODS,
  KEY_HISTORY,
  PASSCODE,
  type RecoveryMethodId,
  slotId,
} from '../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { accepted, Bench } from '../protocol/quorum/bench.ts';
import type { Deal } from '../simulation/cryptography.ts';

/** Reads the status as a device with this saved state does. Each node coordinates in turn. */
function statusAt(bench: Bench, { registration }: Deal, pendingStore: PendingStore) {
  const client = { fleet: bench.fleet, place: registration.core.place, verify: bench.keys.verify };
  const asked = bench.request('status', { ...registration, generation: 0, digest: NO_ID }, 0, NO_ID);
  let via = 0;
  const perform = (effect: ClientEffect): unknown => {
    if (effect.kind === 'turn') via = (via + 1) % bench.members.length;
    if (effect.kind === 'request')
      return { request: asked.request, nonce: decodeMessage('client/request', asked.request.bytes).nonce };
    if (effect.kind !== 'call') return undefined;
    const { call } = effect;
    const said = bench.members.flatMap((member) => {
      const reply = member.handle(call.op === 'activate' ? call : { op: 'status', ...asked });
      return isRefusal(reply) ? [] : { node: member.key.id, signed: reply };
    });
    return {
      said,
      refused: [],
      activeRegistration: bench.members[via]!.records.get(registration.slot)?.activeRegistration,
    };
  };
  return statusWithRepair(
    pendingStore,
    client,
    async <T>(_: RecoveryMethodId, start: (client: Client) => ClientMachine<T>) => {
      const machine = start(client);
      let step = machine.next();
      while (!step.done) step = machine.next(perform(step.value));
      return step.value;
    },
  );
}

test("status reports a key as lost if and only if neither a node's store nor this device has its latest registration", async () => {
  const upTo = fc.integer({ min: 0, max: 3 });
  await fc.assert(
    fc.property(fc.tuple(upTo, upTo, upTo), upTo, async (backTo, seenUpTo) => {
      const bench = new Bench();
      const pendingStore = memoryPendingStore();
      const copies = [bench.members.map(({ records }) => new Map(records))];
      const deals = [1, 2, 3].map((generation) => bench.deal(generation));
      for (const [i, deal] of deals.entries()) {
        bench.activateEverywhere(deal, deals[i - 1] && bench.replacing(deal, deals[i - 1]!));
        copies.push(bench.members.map(({ records }) => new Map(records)));
        if (i < seenUpTo) await statusAt(bench, deal, pendingStore);
      }
      const last = deals[2]!;
      bench.guess(last, 1, Uint8Array.of(1), bench.members);
      for (const [i, member] of bench.members.entries()) member.records = copies[backTo[i]!]![i]!;

      const { lost = false, registration, reports } = await statusAt(bench, last, pendingStore);
      expect(lost).toBe(![...backTo, seenUpTo].includes(3));
      if (!lost) expect(registration?.digest).toBe(last.registration.digest);
      expect(reports.map(({ tried }) => tried)).toEqual([1, 1, 1]);
      const shown = reports.map((one) => one.as);
      if (!lost && !backTo.includes(3))
        for (const member of bench.members)
          accepted(member.handle(bench.attempt('attempt-vote', last, 2, Uint8Array.of(2), shown)));
    }),
  );
});

test('a device re-uploads all its saved registrations, passcode first, only if a quorum of replaced HSM tokens lacks them', async () => {
  const bench = new Bench();
  const deal = bench.deal(1);
  bench.activateEverywhere(deal);
  const status = await statusAt(bench, deal, memoryPendingStore());
  const { place } = deal.registration.core;
  const others = fc.subarray([KEY_HISTORY, ...ALL_METHODS.filter((method) => method !== PASSCODE)]);
  await fc.assert(
    fc.property(others, fc.nat(3), fc.boolean(), async (methods, behind, isReplaced) => {
      const pendingStore = memoryPendingStore();
      for (const method of [PASSCODE, ...methods])
        await saveKept(pendingStore, slotId({ ...place, method }), status.proof);
      const reports = status.reports.map((one, i) => ({
        ...one,
        generation: i < behind ? 0 : 1,
        as: { ...one.as, ...(isReplaced && { chain: new Uint8Array(97) }) },
      }));
      const sent: RecoveryMethodId[] = [];
      await statusWithRepair(
        pendingStore,
        { fleet: bench.fleet, place, verify: bench.keys.verify },
        async (method, start: unknown) => {
          if (start !== fetchStatus) sent.push(method);
          return { reports, locked: false } as never;
        },
      );
      const isMissing = isReplaced && behind >= bench.fleet.quorum;
      expect(sent).toEqual(isMissing ? [PASSCODE, ...methods] : []);
      expect((await loadReconciled(pendingStore, slotId(place))).conflicts.length > 0).toBe(isMissing);
    }),
  );
});

test('a device keeps its recorded conflicts and its newer registration, whichever reads of its storage fail', async () => {
  const bench = new Bench();
  const [first, second] = [bench.deal(1), bench.deal(2)];
  bench.activateEverywhere(first);
  const older = await statusAt(bench, first, memoryPendingStore());
  bench.activateEverywhere(second, bench.replacing(second, first));
  const { place } = first.registration.core;
  const client = { fleet: bench.fleet, place, verify: bench.keys.verify };
  const reports = older.reports.map((one) => ({ ...one, as: { ...one.as, chain: new Uint8Array(97) } }));
  const run = async () => ({ reports, locked: false }) as never;
  await fc.assert(
    fc.property(fc.iterator(fc.boolean(), { minLength: Infinity }), async (fails) => {
      const store = memoryPendingStore();
      await statusAt(bench, second, store);
      await statusWithRepair(store, client, run);
      const saved = () => Promise.all([loadReconciled(store, slotId(place)), loadKept(store, slotId(place))]);
      const before = await saved();
      expect(before[0].conflicts).toHaveLength(1);
      const pendingStore: PendingStore = {
        ...store,
        load: (slot) => (fails.next().value ? Promise.reject(new Error('locked')) : store.load(slot)),
      };
      await statusWithRepair(pendingStore, client, run);
      await keepRecord({ pendingStore, client, run }, PASSCODE, older);
      expect(await saved()).toEqual(before);
    }),
  );
});
