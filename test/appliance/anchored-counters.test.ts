/**
 * Tests the limits of guess counters that are anchored in a TPM. test/simulation/invariants-appliances.test.ts has the
 * attacks.
 */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Anchor, type AnchorState, NO_ANCHOR } from '../../src/appliance/agent/anchor.ts';
import { anchorCounters } from '../../src/appliance/counters/anchored-counters.ts';
import { limitDevice } from '../../src/appliance/counters/device-counters.ts';
import type { TokenCounters } from '../../src/hsm/pkcs11/token.ts';
import { recordReadmission } from '../../src/node/core/counters/readmission.ts';
import { RESTORE_SLOTS } from '../../src/node/core/counters/token-limits.ts';
import { RestoreState } from '../../src/node/core/fleet-snapshots/restore-state.ts';
import type { MemberDependencies } from '../../src/node/core/member/dependencies.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import { type Counters, NEW_COUNTERS } from '../../src/protocol/quorum/counters.ts';
import { refused } from '../refusal.ts';

const MINUTE_MS = 60_000;
const [STARTS_MAX, MONTH_MS] = [2, 30 * 24 * 60 * MINUTE_MS];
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
  async function boot(vouchedSequence = it.sequence, { quarantined = false, syncToken = () => {} } = {}) {
    const found = it.sequence;
    it.sequence = ((found >> 32n) + 1n) << 32n;
    const token = {
      ...{ foundSequence: found, vouchedSequence, quarantined },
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
      restart: async (above: bigint) => {
        it.sequence = ((above >> 32n) + 1n) << 32n;
        return it.sequence;
      },
      readmit: async (entry: number) => {
        it.readmitted = entry;
      },
    } as unknown as TokenCounters;
    const counters = await anchorCounters(token, bootAgent(), syncToken, () => it.uptimeMs);
    const guess = async (slot: Id) => {
      const before = await counters.read(slot);
      await counters.commit(slot, { ...before, tried: before.tried + 1, guess: BigInt(before.tried + 3) });
    };
    return { counters, guess };
  }
  return { it, slots, boot, bootAgent };
}

test('a host may start without its peers’ rollback check at most twice in a month of running time, whatever its clock says', async () => {
  const boots = fc.array(fc.record({ runsMs: fc.nat(MONTH_MS / 2), wallMs: fc.nat(), asks: fc.boolean() }), {
    maxLength: 40,
    size: 'max',
  });
  await fc.assert(
    fc.property(boots, async (all) => {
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

test('saving the time elapsed since a restore writes nothing to the TPM', async () => {
  const { it, boot } = host();
  const { counters } = await boot();
  await counters.vouch();
  it.writes = 0;
  for (let tried = 900; tried <= 86_400; tried += 900)
    await counters.commit(RESTORE_SLOTS.clock, { ...NEW_COUNTERS, voted: 2, active: 2, tried });
  expect(it.writes).toBe(0);
});

test('guesses at one account are rate-limited before they wear out the TPM, and a refused one is not counted', async () => {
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

test('a readmission after a power cut uses up one of the two allowed starts without a rollback check', async () => {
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

test.for(['readmit', 'endQuarantine'] as const)(
  'a hardware HSM token (class `device`) that has voted may leave a quarantine by %s only once in half a year',
  async (how) => {
    const { it, bootAgent } = host();
    const lift = async () => void Object.assign(token, { quarantined: false });
    const token = {
      quarantined: true,
      readmitted: 0,
      sequence: 1n,
      readmit: lift,
      endQuarantine: lift,
      read: async () => NEW_COUNTERS,
      commit: async () => 1n,
    };
    const boot = () => limitDevice(token as unknown as TokenCounters, bootAgent());
    const forgetAndVote = async (counters: TokenCounters) => {
      token.quarantined = true;
      const vote = () => counters.commit(SLOT, { ...NEW_COUNTERS, tried: 1, guess: 3n });
      await expect(vote()).rejects.toEqual(refused('quarantined'));
      await counters[how](1, true);
      await vote();
    };
    const running = await boot();
    for (const resets of [0, 1]) {
      await forgetAndVote(running);
      expect(it.sealed.resets?.length ?? 0).toBe(resets);
    }
    const restarted = await boot();
    it.uptimeMs += 6 * MONTH_MS - 1;
    await expect(forgetAndVote(restarted)).rejects.toEqual(refused('rate-limited', 'counter resets'));
    it.uptimeMs += 1;
    await forgetAndVote(restarted);
  },
);

test('a host votes again after six power cuts in 30 days, and not after a seventh', async () => {
  const { it, boot } = host();
  for (let cuts = 0; cuts <= 6; cuts += 1) await (await boot()).counters.vouch();
  const [{ counters }, { writes }] = [await boot(), it];
  await expect(counters.vouch()).rejects.toEqual(refused('rate-limited', 'unclean starts'));
  expect([counters.quarantined, it.writes]).toEqual([true, writes]);
  it.uptimeMs += MONTH_MS;
  await counters.vouch();
});

test('booting a token copy that is older than the TPM’s record counts as a counter reset, even after a clean stop', async () => {
  const { it, boot } = host();
  const { counters } = await boot();
  await counters.vouch();
  await counters.stop();
  await (await boot(0n)).counters.vouch();
  expect(it.sealed.resets).toHaveLength(1);
});

test('a clean stop ends all counting of guesses, and lets the next start skip the quarantine', async () => {
  const { it, boot } = host();
  const first = await boot();
  await expect(first.guess(SLOT)).rejects.toEqual(refused('quarantined'));
  await first.counters.vouch();
  await first.counters.stop();
  await expect(first.guess(SLOT)).rejects.toEqual(refused('quarantined'));
  expect((await boot()).counters.quarantined).toBe(false);
  expect(it.sealed.stopped).toBeUndefined();
});

test('a clean stop still avoids the quarantine if the next start fails before it reads the TPM’s record', async () => {
  const { it, boot } = host();
  const { counters } = await boot();
  await counters.vouch();
  await counters.stop();
  const stopped = it.sequence;
  it.sequence += 1n << 32n;
  expect((await boot(stopped)).counters.quarantined).toBe(false);
});

test('an old copy of the token starts with a sequence number above the one saved in the TPM (the anchor)', async () => {
  const { it, boot } = host();
  await boot();
  await (await boot()).counters.vouch();
  const anchor = BigInt(it.sealed.anchor);
  it.sequence = 0n;
  expect((await boot()).counters.sequence >> 32n).toBeGreaterThan(anchor >> 32n);
});

test("the token's files are synced to disk before its sequence number is saved in the TPM", async () => {
  const { it, boot } = host();
  const anchorsAtSync: string[] = [];
  const { counters } = await boot(0n, { syncToken: () => void anchorsAtSync.push(it.sealed.anchor) });
  await counters.vouch();
  expect(anchorsAtSync).toEqual([NO_ANCHOR.anchor]);
  expect(it.sealed.anchor).toBe(`${it.sequence}`);
});

test('a stop during quarantine does not count as a clean stop', async () => {
  const { boot } = host();
  await (await boot()).counters.vouch();
  await (await boot()).counters.stop();
  expect((await boot()).counters.quarantined).toBe(true);
});

test('a token that is itself marked as quarantined may not start without its peers’ rollback check', async () => {
  const { it, boot } = host();
  await (await boot()).counters.vouch();
  expect(await (await boot(it.sequence, { quarantined: true })).counters.allowUnverified()).toBe(false);
  expect(await (await boot()).counters.allowUnverified()).toBe(true);
});

test('counters that have passed the rollback check refuse `restart` until the node itself restarts', async () => {
  const { counters } = await host().boot();
  await counters.vouch();
  await expect(counters.restart(9n << 32n)).rejects.toEqual(refused('not-allowed', 'restart the node'));
});

test("a voting node records another node's readmission in its token", async () => {
  const { it, boot } = host();
  const { counters } = await boot();
  await counters.vouch();
  await recordReadmission({ entry: 3, self: false, othersAbsent: 0 }, counters, true, () => undefined);
  expect(it.readmitted).toBe(3);
});

test('a spare in quarantine records that it imported a snapshot, and still counts no guess', async () => {
  const { counters, guess } = await host().boot(0n, { quarantined: true });
  const restored = { entry: 2, snapshot: OTHER, tokens: [{ node: SLOT, incarnation: 1 }] };
  const dependencies = { fleet: { nodes: [{ id: SLOT }] }, token: { counters }, restored: () => restored };
  const state = new RestoreState(dependencies as unknown as MemberDependencies, () => expect.unreachable());
  await state.markImported(restored, 1000, [77n]);
  expect((await counters.read(RESTORE_SLOTS.imported)).active).toBe(2);
  await expect(guess(OTHER)).rejects.toMatchObject({ code: 'quarantined' });
});
