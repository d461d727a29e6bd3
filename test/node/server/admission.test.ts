/** Admission control in front of a fleet in virtual time, which does its requests one after the other. */
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Admission, type Stage, type Work } from '../../../src/node/server/overload/admission.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';

beforeEach(() => void vi.useFakeTimers({ loopLimit: 1e6 }));
afterEach(() => void vi.useRealTimers());

const TARGET_MS = 1000;
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const newAdmission = () => new Admission(TARGET_MS, () => Date.now());
const stays = () => undefined;

/** The parts of a person's work in status, guess or vote, and confirmation or activation. */
const STEPS = [0.1, 0.6, 0.3];

interface Crowd {
  readonly tenant: string;
  readonly stage: Stage;
  readonly timesCapacity: number;
}

/** Lets crowds come to three nodes for `seconds`. @param networkMs what each request takes besides its work */
async function launch(capacity: number, networkMs: number, crowds: readonly Crowd[], seconds = 30) {
  const nodes = [0, 1, 2].map(newAdmission);
  const beganMs = Date.now();
  let [freeMs, people] = [beganMs, 0];
  const seen = { slowestMs: 0, slowestRefusalMs: 0, refusedAtLast: 0 };
  const person = async ({ tenant, stage }: Crowd) => {
    people += 1;
    const [node, account] = [nodes[people % 3]!, `${people}` as Id];
    for (const [i, step] of [stage, 'continuing', 'finishing'].entries()) {
      const askedMs = Date.now();
      const perform = () => {
        freeMs = Math.max(freeMs, Date.now()) + (1000 * STEPS[i]!) / capacity;
        return sleep(freeMs - Date.now() + networkMs);
      };
      try {
        await node.run({ tenant, account, stage: step as Stage }, stays, perform, () => false);
        seen.slowestMs = Math.max(seen.slowestMs, Date.now() - askedMs);
      } catch {
        seen.slowestRefusalMs = Math.max(seen.slowestRefusalMs, Date.now() - askedMs);
        if (step === 'finishing') seen.refusedAtLast += 1;
        return false;
      }
    }
    return true;
  };
  const come = async (crowd: Crowd) => {
    const count = Math.round(crowd.timesCapacity * capacity * seconds);
    const ends = Array.from({ length: count }, (_, i) =>
      sleep((i * 1000 * seconds) / count).then(() => person(crowd)),
    );
    return (await Promise.all(ends)).filter(Boolean).length / count;
  };
  const served = Promise.all(crowds.map(come));
  await vi.runAllTimersAsync();
  return { ...seen, served: await served, drainedMs: Date.now() - beganMs - 1000 * seconds };
}

const recovering = (timesCapacity: number, tenant = 'a'): Crowd => ({
  tenant,
  stage: 'recovering',
  timesCapacity,
});
const capacities = fc.integer({ min: 5, max: 20 });
const networks = fc.integer({ min: 0, max: 200 });
const FEW = { numRuns: 4 };

test('beyond its capacity a fleet stays busy, answers admitted requests in time, and refuses the others quickly', () =>
  fc.assert(
    fc.property(capacities, networks, fc.integer({ min: 2, max: 8 }), async (capacity, networkMs, times) => {
      const seen = await launch(capacity, networkMs, [recovering(times)]);
      expect(seen.served[0]! * times).toBeGreaterThan(0.9);
      expect(seen.slowestMs).toBeLessThan(4000);
      expect(seen.slowestRefusalMs).toBeLessThanOrEqual(TARGET_MS / 2);
      expect(seen.refusedAtLast).toBe(0);
      expect(seen.drainedMs).toBeLessThan(6000);
    }),
    FEW,
  ));

test('within its capacity a fleet refuses nobody, even if the sites are far apart', () =>
  fc.assert(
    fc.property(capacities, networks, async (capacity, networkMs) => {
      expect((await launch(capacity, networkMs, [recovering(0.8)])).served).toEqual([1]);
    }),
    FEW,
  ));

test('a flood of registrations blocks hardly any recoveries', async () => {
  const { served } = await launch(20, 50, [{ ...recovering(5), stage: 'registering' }, recovering(0.3)]);
  expect(served[1]).toBeGreaterThan(0.85);
});

test("one tenant's flood does not starve another, whatever the flood is made of", async () => {
  for (const stage of ['recovering', 'continuing'] as const) {
    const small: Crowd = { tenant: 'b', stage: 'registering', timesCapacity: 0.1 };
    const { served } = await launch(20, 50, [{ ...recovering(5), stage }, small]);
    expect(served[1]).toBeGreaterThan(0.85);
  }
});

const work = (account: number): Work => ({ tenant: 'a', account: `${account}` as Id, stage: 'recovering' });

function filled(): Admission {
  const admission = newAdmission();
  for (let i = 0; i < admission.limit; i += 1)
    void admission.run(
      work(i),
      stays,
      () => sleep(100),
      () => false,
    );
  return admission;
}

test('a queued request whose caller has disconnected is never started', async () => {
  const [admission, perform] = [filled(), vi.fn()];
  const left = admission.run(
    work(-1),
    (giveUp) => void setTimeout(giveUp, 50),
    perform,
    () => false,
  );
  await Promise.all([expect(left).rejects.toMatchObject({ code: 'overloaded' }), vi.runAllTimersAsync()]);
  expect(perform).not.toHaveBeenCalled();
  expect(admission.refused.get('recovering')).toBe(1);
});

test('further requests of an account that is already admitted run even when the node is at capacity', async () => {
  expect(
    await filled().run(
      work(0),
      stays,
      async () => 'done',
      () => false,
    ),
  ).toBe('done');
});

test('a failed request releases its admission capacity', async () => {
  const admission = newAdmission();
  for (let i = 0; i < 20; i += 1)
    await expect(
      admission.run(
        work(i),
        stays,
        () => Promise.reject(new Error('failed')),
        () => false,
      ),
    ).rejects.toThrow('failed');
  expect(admission.isBusy).toBe(false);
});

test("in lasting overload a tenant's new users are refused sooner, but other tenants are not", async () => {
  const admission = newAdmission();
  const run = (one: Work) =>
    admission.run(
      one,
      stays,
      () => sleep(60_000),
      () => false,
    );
  for (let i = 0; i < 8; i += 1) void run({ ...work(i), tenant: 'ab'[i % 2]!, stage: 'continuing' });
  const waitOf = async (one: Work) => {
    const beganMs = Date.now();
    const waited = run(one).catch(() => Date.now() - beganMs);
    await vi.advanceTimersToNextTimerAsync();
    return waited;
  };
  expect([await waitOf(work(8)), await waitOf(work(9))]).toEqual([TARGET_MS / 2, TARGET_MS / 10]);
  expect(await waitOf({ ...work(10), tenant: 'b' })).toBe(TARGET_MS / 2);
  await vi.advanceTimersByTimeAsync(2 * TARGET_MS);
  expect(await waitOf(work(11))).toBe(TARGET_MS / 2);
});

test('a caller who disconnects does not count as a sign of overload', async () => {
  const admission = newAdmission();
  const leaves = (giveUp: () => void) => giveUp();
  const run = (i: number) =>
    admission.run(
      { ...work(i), tenant: 'a', stage: 'recovering' },
      leaves,
      () => sleep(60_000),
      () => false,
    );
  for (let i = 0; i < admission.limit; i += 1) void run(i);
  await expect(run(9)).rejects.toMatchObject({ code: 'overloaded' });
  expect(() => admission.requireRoom('a', 100)).not.toThrow();
});

test('time spent checking an access token counts towards a request’s queueing limit, but causes no refusal while there is free capacity', () =>
  fc.assert(
    fc.property(fc.nat(TARGET_MS), async (waitedMs) => {
      const [admission, beganMs, perform] = [newAdmission(), Date.now(), vi.fn(() => sleep(60_000))];
      const run = (i: number) => admission.run({ ...work(i), waitedMs }, stays, perform, () => false);
      for (let i = 0; i < admission.limit; i += 1) void run(i);
      expect(perform).toHaveBeenCalledTimes(admission.limit);
      const refusedMs = run(-1).catch(() => Date.now() - beganMs);
      await vi.runAllTimersAsync();
      expect(waitedMs + Number(await refusedMs)).toBe(Math.max(waitedMs, TARGET_MS / 2));
    }),
  ));
