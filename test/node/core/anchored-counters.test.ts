/** The limits of counters that are bound to a TPM. test/simulation/laws-appliances.test.ts has the attacks. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { TokenCounters } from '../../../src/hsm/pkcs11/token.ts';
import {
  Anchor,
  type AnchorState,
  MONTH_MS,
  NO_ANCHOR,
  STARTS_MAX,
} from '../../../src/node/appliance/anchor.ts';
import { anchorCounters } from '../../../src/node/core/anchored-counters.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import { type Counters, NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { refused } from '../../refusal.ts';

const MINUTE_MS = 60_000;
const [SLOT, OTHER] = ['a', 'b'].map((digit) => digit.repeat(64)) as [Id, Id];

/** A TPM and a token, which outlast each boot. */
function host() {
  const slots = new Map<Id, Counters>();
  const it = { sealed: NO_ANCHOR, writes: 0, uptimeMs: 0, wallMs: 0, sequence: 0n, readmitted: 0 };
  const seal = async (change: (state: AnchorState) => AnchorState) => {
    const next = change(it.sealed);
    if (next !== it.sealed) it.writes += 1;
    it.sealed = next;
  };
  const bootAgent = () => {
    it.uptimeMs = 0;
    return new Anchor(
      seal,
      () => it.uptimeMs,
      () => it.wallMs,
    );
  };
  async function boot() {
    const found = it.sequence;
    it.sequence = ((found >> 32n) + 1n) << 32n;
    const token = {
      ...{ foundSequence: found, vouchedSequence: found, quarantined: false },
      get sequence() {
        return it.sequence;
      },
      get readmitted() {
        return it.readmitted;
      },
      read: async (slot: Id) => slots.get(slot) ?? NEW_COUNTERS,
      commit: async (slot: Id, next: Counters) => {
        slots.set(slot, next);
        return ++it.sequence;
      },
      vouch: async () => undefined,
      readmit: async (entry: number) => {
        it.readmitted = entry;
      },
    } as unknown as TokenCounters;
    const counters = await anchorCounters(
      token,
      bootAgent(),
      () => undefined,
      () => it.uptimeMs,
    );
    const guess = async (slot: Id) => {
      const before = await counters.read(slot);
      await counters.commit(slot, { ...before, tried: before.tried + 1, guess: BigInt(before.tried + 2) });
    };
    return { counters, guess };
  }
  return { it, slots, boot, bootAgent };
}

test('no month of running time has more than two unverified starts, whatever the clock says', async () => {
  const boots = fc.array(fc.record({ runsMs: fc.nat(MONTH_MS / 2), wallMs: fc.nat(), asks: fc.boolean() }), {
    maxLength: 40,
    size: 'max',
  });
  await fc.assert(
    fc.asyncProperty(boots, async (all) => {
      const { it, bootAgent } = host();
      const allowed: number[] = [];
      let ranMs = 0;
      for (const { runsMs, wallMs, asks } of all) {
        const agent = bootAgent();
        await agent.start();
        [it.uptimeMs, it.wallMs, ranMs] = [runsMs, wallMs * 1000, ranMs + runsMs];
        await agent.raise('0');
        if (!asks) continue;
        if (allowed.filter((at) => ranMs - at < MONTH_MS).length < STARTS_MAX) {
          await agent.allowUnverified();
          allowed.push(ranMs);
        } else await expect(agent.allowUnverified()).rejects.toEqual(refused('rate-limited'));
      }
      expect(it.sealed.unverifiedStarts).toBe(allowed.length);
    }),
  );
});

test('guesses at different accounts write nothing to the TPM', async () => {
  const { it, boot } = host();
  const { counters, guess } = await boot();
  await counters.vouch();
  it.writes = 0;
  for (let i = 0; i < 3000; i += 1) await guess(`${i % 1000}`.padStart(64, '0') as Id);
  expect(it.writes).toBe(0);
});

test('one account cannot wear the TPM out, and a refused guess is not counted', async () => {
  const { it, slots, boot } = host();
  const { counters, guess } = await boot();
  await counters.vouch();
  it.writes = 0;
  for (let i = 0; i < 3 * 73; i += 1) await guess(SLOT);
  await expect(guess(SLOT)).rejects.toEqual(refused('rate-limited'));
  expect([it.writes, slots.get(SLOT)?.tried]).toEqual([72, 3 * 73]);
  await guess(OTHER);
  it.uptimeMs += 20 * MINUTE_MS;
  for (let i = 0; i < 3; i += 1) await guess(SLOT);
  await expect(guess(SLOT)).rejects.toEqual(refused('rate-limited'));
  expect(it.writes).toBe(73);
});

test('a readmission after a power cut counts as an unverified start', async () => {
  const { it, boot } = host();
  await (await boot()).counters.vouch();
  for (const entry of [1, 2]) {
    const { counters } = await boot();
    expect(counters.quarantined).toBe(true);
    await counters.readmit(entry, true);
    await counters.vouch();
    expect(it.sealed.unverifiedStarts).toBe(entry);
  }
  const { counters } = await boot();
  await expect(counters.readmit(3, true)).rejects.toEqual(refused('rate-limited'));
  expect([it.readmitted, counters.quarantined]).toEqual([2, true]);
});

test('a clean stop spares one start the quarantine, and nothing is counted after it', async () => {
  const { it, boot } = host();
  const first = await boot();
  await expect(first.guess(SLOT)).rejects.toEqual(refused('quarantined'));
  await first.counters.vouch();
  await first.counters.stop();
  await expect(first.guess(SLOT)).rejects.toEqual(refused('quarantined'));
  expect((await boot()).counters.quarantined).toBe(false);
  expect(it.sealed.stopped).toBeUndefined();
});
