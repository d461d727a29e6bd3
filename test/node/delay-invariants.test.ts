/**
 * Checks docs/spec/protocol.md, "Delays between guesses", with the default delays. A real core with its store and its
 * due task runs through generated sequences of guesses, restarts, readmissions, replacements and restores.
 */
import '../seed.ts';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { tenants } from '../../src/node/core/config/tenants.ts';
import { Driver } from '../../src/node/core/member/driver.ts';
import { dueTask } from '../../src/node/core/tasks/due.ts';
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import { DAY_MS, HOUR_MS } from '../../src/protocol/base/durations.ts';
import * as v from '../../src/protocol/exports/schema.ts';
import { afterCount, NEW_COUNTERS } from '../../src/protocol/quorum/counters.ts';
import { perform } from '../../src/protocol/quorum/effects.ts';
import { learn } from '../../src/protocol/quorum/member/catch-up.ts';
import { SAVE_PROGRESS_MS } from '../../src/protocol/quorum/member/cooling-off.ts';
import { handleRequest } from '../../src/protocol/quorum/member/handler.ts';
import { importProof } from '../../src/protocol/quorum/member/restored.ts';
import type { Proof, SlotRecord } from '../../src/protocol/quorum/record.ts';
import { isRefusal } from '../../src/protocol/quorum/requests.ts';
import { raiseSlot } from '../../src/protocol/quorum/resync/merge.ts';
import { accepted } from '../protocol/quorum/bench.ts';
import type { Deal } from '../simulation/cryptography.ts';
import { runs } from '../sweep.ts';
import { OneNode } from './one-node.ts';

const tenant = { name: 't', accountServices: [{ issuer: 'https://login.invalid', audience: 'a' }] };
const { guessDelaysMs } = v.parse(tenants, [tenant])[0]!;
const GUESSES = 10;
/** The count to which a readmission raises a passcode. */
const RAISED = 7;
const DOWNTIME_MS = 120_000;
const SELF = { sequence: 0n, membership: 'full', peersSynced: 2, merged: true } as const;

const delayBeforeMs = (attempt: number): number =>
  guessDelaysMs[Math.min(attempt - 1, guessDelaysMs.length) - 1] ?? 0;

/** One member's life with one passcode. Each guess checks that it comes neither too early nor too late. */
class Scenario {
  readonly #node: OneNode;
  readonly #deal: Deal;
  #driver: Driver;
  /** The slot's proof, as the other members or a snapshot have it. */
  #proof: Proof;
  #readmission = 0;
  #boots = 0;
  /** The number of the last guess, or the count after a readmission. */
  tried = 0;
  /** Whether a readmission has left three guesses, and none of them is used. */
  #isExempt = false;
  /** The time since the last guess. */
  #elapsedMs = 0;
  /** The part of that time which the member must have counted. */
  #creditedMs = 0;
  readonly #disks: SlotRecord[] = [];

  static async begin(): Promise<Scenario> {
    const node = await OneNode.make({ guessDelaysMs });
    const deal = node.bench.deal(1, false, { guesses: GUESSES });
    const activeRegistration = node.bench.activateEverywhere(deal);
    await node.member.ask({ op: 'activate', activeRegistration });
    return new Scenario(node, deal, { activeRegistration });
  }

  private constructor(node: OneNode, deal: Deal, proof: Proof) {
    this.#proof = proof;
    this.#node = node;
    this.#deal = deal;
    this.#driver = node.driver;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#node.close();
  }

  get #slot() {
    return this.#deal.registration.slot;
  }

  /** Asks the member to vote for the next guess, and lets the others certify it. @returns the time left to wait */
  async guess(): Promise<number> {
    const attempt = this.tried + 1;
    const waitMs = await this.ask(attempt);
    const delayMs = this.#isExempt ? 0 : delayBeforeMs(attempt);
    if (waitMs > 0) {
      expect(this.#creditedMs, `guess ${attempt} is due`).toBeLessThan(delayMs);
      return waitMs;
    }
    expect(this.#elapsedMs, `the time before guess ${attempt}`).toBeGreaterThanOrEqual(delayMs);
    this.#proof = { ...this.#proof, attempt: { votes: this.othersVote(attempt) } };
    await this.#driver.run([this.#slot], (member) => learn(member, this.#proof));
    this.tried = attempt;
    this.#isExempt = false;
    this.#elapsedMs = this.#creditedMs = 0;
    return 0;
  }

  /** @returns the time that the member demands before this attempt; 0 if it has voted */
  async ask(attempt: number): Promise<number> {
    const request = this.#request(attempt);
    const reply = await this.#driver.run([this.#slot], (member) => handleRequest(member, request, SELF));
    if (!isRefusal(reply)) return 0;
    expect(reply.refused).toBe('rate-limited');
    return 1000 * Number(reply.evidence?.['secondsLeft']);
  }

  othersVote(attempt: number) {
    const request = this.#request(attempt);
    return this.#node.others.map((other) => accepted(other.handle(request)));
  }

  #request(attempt: number) {
    const { bench, others, element } = this.#node;
    return bench.attempt('attempt-vote', this.#deal, attempt, element(), bench.statuses(this.#deal, others));
  }

  async guessUpTo(attempt: number): Promise<void> {
    while (this.tried < attempt) await this.pass(await this.guess());
  }

  /** Lets time pass while the core runs its due task. */
  async pass(ms: number): Promise<void> {
    const { bench, body } = this.#node;
    const server = { seekLock: async () => undefined, push: async () => undefined };
    const options = { intervalMs: DAY_MS, retryMs: DAY_MS, vary: (same: number) => same };
    const turn = dueTask(body, this.#driver, server, options);
    for (let leftMs = ms; leftMs > 0;) {
      const stepMs = Math.min(leftMs, await turn(new AbortController().signal));
      bench.pass(stepMs);
      leftMs -= stepMs;
    }
    this.#elapsedMs += ms;
    this.#creditedMs += ms;
    this.#disks.push(await this.record());
  }

  record = async (): Promise<SlotRecord> => (await this.#node.store.load(this.#slot))!;
  nextDueMs = () => this.#node.store.nextDueMs();

  restart(): void {
    this.#driver = new Driver(this.#node.body, () => undefined);
    this.#driver.membership = 'full';
  }

  reboot(): void {
    const { bench } = this.#node;
    bench.now = { wallMs: bench.now.wallMs + DOWNTIME_MS, run: `boot ${++this.#boots}`, steadyMs: 0 };
    this.restart();
    this.#elapsedMs += DOWNTIME_MS;
    this.#creditedMs -= 2 * SAVE_PROGRESS_MS;
  }

  setClock(): void {
    this.#node.bench.setClock(30 * DAY_MS);
  }

  /** Puts an earlier row back, which may be that of an earlier guess whose delay was over. */
  async useOldDisk(which: number): Promise<void> {
    const old = this.#disks[which % this.#disks.length];
    if (old === undefined) return;
    await this.#node.store.save(this.#slot, old);
    this.reboot();
    await this.#driver.note(this.#slot);
    this.#creditedMs = 0;
  }

  async countGuessInOtherSlot(): Promise<void> {
    const counters = { ...NEW_COUNTERS, voted: 1, active: 1, tried: 1 };
    await this.#driver.run([NO_ID], () => perform('commit', { slot: NO_ID, counters }));
  }

  /** Removes the saved progress from the row, as release 0.9 stored it, and lets the token lose its counters. */
  async loseProgressAndCounters(): Promise<void> {
    const { guessDelay: _, ...record } = await this.record();
    await this.#node.store.save(this.#slot, record);
    this.#node.loseCounters();
  }

  async readmit(): Promise<void> {
    await this.#node.body.token.counters.readmit(++this.#readmission, false);
    for (const { counters } of this.#node.others)
      counters.set(this.#slot, afterCount(counters.get(this.#slot)!, RAISED));
    this.#isExempt = this.tried <= RAISED;
    this.tried = Math.max(this.tried, RAISED);
    await this.#driver.note(this.#slot);
  }

  /** A spare takes over: it learns the proof, and the count that the others report. */
  async replace(): Promise<void> {
    const skipped = (await this.record()).raised?.skipped ?? 0;
    await this.#beginAnew(learn);
    const position = { voted: 1, active: 1, tried: this.tried };
    const target = { ...position, slot: this.#slot, skipped, supported: position };
    expect(await this.#driver.run([this.#slot], () => raiseSlot(target, this.#readmission))).toBe(true);
    if (this.#readmission > 0) await this.#node.body.token.counters.readmit(this.#readmission, false);
    await this.#driver.note(this.#slot);
  }

  /** A new token imports the proof from a snapshot, and is readmitted. */
  async restore(): Promise<void> {
    await this.#beginAnew(importProof);
    await this.readmit();
  }

  async #beginAnew(take: typeof importProof): Promise<void> {
    this.#node.loseCounters();
    await this.#node.store.save(this.#slot, { place: this.#deal.registration.core.place });
    this.reboot();
    await this.#driver.run([this.#slot], (member) => take(member, this.#proof));
    this.#creditedMs = 0;
  }
}

const EVENTS = ['guess', 'restart', 'reboot', 'setClock', 'readmit', 'replace', 'restore'] as const;
const step = fc.record({
  event: fc.oneof({ arbitrary: fc.constantFrom(...EVENTS), weight: 6 }, { arbitrary: fc.nat(20), weight: 1 }),
  passMs: fc.constantFrom(0, 60_000, HOUR_MS, 13 * HOUR_MS, DAY_MS - DOWNTIME_MS),
  guesses: fc.boolean(),
});

test('no event shortens a delay, and the next guess always comes', () =>
  fc.assert(
    fc.asyncProperty(fc.nat(8), fc.array(step, { minLength: 4, maxLength: 10 }), async (wrong, steps) => {
      await using scenario = await Scenario.begin();
      await scenario.guessUpTo(wrong);
      for (const { event, passMs, guesses } of steps) {
        if (scenario.tried === GUESSES) break;
        await (typeof event === 'number' ? scenario.useOldDisk(event) : scenario[event]());
        await scenario.pass(passMs);
        if (guesses && scenario.tried < GUESSES) await scenario.guess();
      }
    }),
    { numRuns: runs(8, 300) },
  ));

test('a node that reboots every night counts the eighth guess on the second day', async () => {
  await using scenario = await Scenario.begin();
  await scenario.guessUpTo(7);
  for (const _day of [1, 2]) {
    scenario.reboot();
    await scenario.pass(DAY_MS - DOWNTIME_MS);
  }
  expect(await scenario.guess()).toBe(0);
});

test('after a readmission the next guess comes at once, and the last two after a day each, despite further ones', async () => {
  await using scenario = await Scenario.begin();
  await scenario.readmit();
  expect([(await scenario.record()).guessDelay, await scenario.nextDueMs()]).toEqual([undefined, undefined]);
  expect(await scenario.guess()).toBe(0);
  for (const _attempt of [9, 10]) {
    await scenario.readmit();
    expect(await scenario.guess()).toBe(DAY_MS);
    await scenario.pass(DAY_MS);
    expect(await scenario.guess()).toBe(0);
  }
});

test('a member that skips a number waits for its delay too, also across reboots', async () => {
  await using scenario = await Scenario.begin();
  await scenario.readmit();
  for (const attempt of [8, 9]) scenario.othersVote(attempt);
  expect(await scenario.ask(10)).toBe(2 * DAY_MS);
  for (const _day of [1, 2]) {
    await scenario.pass(DAY_MS - DOWNTIME_MS);
    scenario.reboot();
  }
  await scenario.pass(2 * HOUR_MS);
  expect(await scenario.ask(10)).toBe(0);
});

test('the due task leaves a slot alone once its delays are over, and the progress stays', async () => {
  await using scenario = await Scenario.begin();
  await scenario.guessUpTo(4);
  await scenario.pass(7 * HOUR_MS);
  expect(await scenario.nextDueMs()).toBeUndefined();
  scenario.reboot();
  expect(await scenario.guess()).toBe(0);
});

test('a guess in another slot does not shorten the delays of skipped numbers', async () => {
  await using scenario = await Scenario.begin();
  await scenario.pass(3 * DAY_MS);
  await scenario.readmit();
  await scenario.guess();
  await scenario.pass(DAY_MS + HOUR_MS);
  await scenario.countGuessInOtherSlot();
  scenario.othersVote(9);
  expect(await scenario.ask(10)).toBe(DAY_MS - HOUR_MS);
});

test('a delay begins when the token gets a lost count back, however old the process is', async () => {
  await using scenario = await Scenario.begin();
  await scenario.guessUpTo(7);
  scenario.restart();
  await scenario.pass(DAY_MS);
  await scenario.loseProgressAndCounters();
  expect(await scenario.ask(8)).toBe(DAY_MS);
});
