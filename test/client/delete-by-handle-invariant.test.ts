/**
 * Checks the invariant of docs/integrate/support.md on generated sequences of calls, interruptions and
 * actions of the owner.
 */
import './fast-crypto.ts';
import '../seed.ts';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { connect, generateKey, type Vault } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { PASSCODE, RECOVERY_CODE, SECRETS } from '../../src/protocol/registration/slot.ts';
import { runs } from '../sweep.ts';
import { DAY_MS, NEW_PIN, PIN } from './device.ts';

/** The clock error to test with. Nodes refuse all requests from a clock that is off by much more. */
const MINUTE_MS = 60_000;
const key = generateKey();
const METHODS = [PASSCODE, RECOVERY_CODE, SECRETS];
const ALL: readonly string[] = METHODS.map(({ kind }) => kind);

const ACTS = {
  cancel: (phone: Vault) => phone.cancel(key),
  passcode: (phone: Vault) => phone.store(NEW_PIN, key),
  secret: (phone: Vault) => phone.setSecret(key, 'other', Uint8Array.of(2)),
};

type Act = keyof typeof ACTS;
type Incident = Act | 'lost request' | 'lost reply' | 'second call';

interface Step {
  readonly days: number;
  /** Whether the backend announces. Without a handle, it does so in any case. */
  readonly announces?: boolean;
  readonly before?: Act | undefined;
  /** An incident, and the index of the call's write at which, or just after which, it happens. */
  readonly during?: readonly [Incident, number] | undefined;
}

class Scenario {
  readonly #fleet = new MemoryFleet();
  readonly #clockErrorMs: number;
  #phone!: Vault;
  #handle: string | undefined;
  /** The digests that were active at the latest announcement, and the slots that it covers. */
  #announced = { digests: '', held: ALL };
  /** The slots at the time when the owner first stopped the deletion. */
  #spared: readonly string[] | undefined;
  #hasFinalAnswer = false;
  #isInterrupted = false;

  constructor(clockErrorMs: number) {
    this.#clockErrorMs = clockErrorMs;
  }

  async run(steps: readonly Step[]): Promise<void> {
    this.#phone = await this.#fleet.connect('dana');
    await this.#phone.store(PIN, key);
    await this.#phone.addRecoveryCode(key);
    await this.#phone.setSecret(key, 'seed', Uint8Array.of(1));
    for (const step of steps) await this.#take(step);
    await this.#take({ days: 0 });
    const last = await this.#take({ days: 7 });
    const unopposed = this.#announced.held.length > 0 ? /done/ : /nothing/;
    expect(last).toMatch(this.#spared ? /cancelled|changed/ : unopposed);
  }

  async #take({ days, announces = false, before, during }: Step): Promise<string | undefined> {
    this.#fleet.advance(Math.round(days * DAY_MS));
    if (before !== undefined) await this.#act(before);
    this.#isInterrupted = false;
    return this.#call(announces, during).catch((error) => {
      if (!this.#isInterrupted || error.code !== 'no-quorum') throw error;
      return undefined;
    });
  }

  /** Makes one call of the backend, from a new process. */
  async #call(announces: boolean, during?: Step['during']): Promise<string> {
    const options = this.#fleet.optionsFor('dana');
    const clock = () => this.#fleet.nowMs + this.#clockErrorMs;
    const { account } = await connect({ ...options, clock, fetch: this.#fetchWith(during) });
    const isNew = (announces || this.#handle === undefined) && (await this.#beginIfChanged());
    const wasFinal = this.#hasFinalAnswer;
    const state =
      announces || this.#handle === undefined
        ? await account.announceDeletion('request')
        : await account.finishDeletion(this.#handle);
    if ('handle' in state) this.#handle = String(state.handle);
    this.#hasFinalAnswer ||= state.kind !== 'waiting';

    const held = await this.#held();
    if (wasFinal) expect(state.kind).not.toBe('waiting');
    if (isNew && this.#announced.held.length > 0)
      expect(state).toMatchObject({ kind: 'waiting', secondsLeft: (7 * DAY_MS) / 1000 });
    if (state.kind === 'done' || state.kind === 'nothing')
      expect([held, this.#spared]).toEqual([[], undefined]);
    else if (state.kind === 'waiting') expect(held).toEqual(this.#announced.held);
    else expect(held).toEqual(expect.arrayContaining([...this.#spared!, 'secrets']));
    return state.kind;
  }

  /**
   * Starts over if the account has changed. An announcement is then a new deletion, to which the invariant
   * applies anew.
   */
  async #beginIfChanged(): Promise<boolean> {
    const slots = await Promise.all(METHODS.map((method) => clientOf(this.#phone).status(method)));
    const digests = slots.map(({ registration }) => registration?.digest).join();
    if (digests === this.#announced.digests) return false;
    this.#announced = { digests, held: await this.#held() };
    this.#handle = undefined;
    this.#spared = undefined;
    this.#hasFinalAnswer = false;
    return true;
  }

  #fetchWith(during: Step['during']): ReturnType<MemoryFleet['optionsFor']>['fetch'] {
    const { fetch } = this.#fleet.optionsFor('dana');
    let writes = 0;
    return async (url, init) => {
      const isWrite = /register$|activate$/.test(url);
      const incident = isWrite && writes++ === during?.[1] ? during[0] : undefined;
      this.#isInterrupted ||= incident === 'lost request';
      if (this.#isInterrupted) throw new TypeError('offline');
      const response = await fetch(url, init);
      this.#isInterrupted = incident === 'lost reply';
      if (this.#isInterrupted) throw new TypeError('offline');
      if (incident === 'second call') await this.#call(false);
      else if (incident !== undefined) await this.#act(incident as Act);
      return response;
    };
  }

  /**
   * Performs an action of the owner. The invariant promises nothing if it comes before the announcement has
   * ended, or too late.
   */
  async #act(act: Act): Promise<void> {
    const client = clientOf(this.#phone);
    const held = await this.#held();
    const slots = await Promise.all(METHODS.map((method) => client.status(method)));
    const hasVotes = slots.map(({ reports }) => reports.some(({ voted, generation }) => voted > generation));
    const isTooLate = !held.includes('secrets') || (hasVotes.at(-1) && this.#spared === undefined);
    if (isTooLate) expect(held.filter((kind) => kind !== 'secrets')).toEqual([]);
    if (this.#handle === undefined || isTooLate) return;
    if (act === 'secret' && !held.includes('passcode')) return;
    // Nodes take no vote back, so a slot with votes is as good as deleted.
    this.#spared ??= held.filter((kind) => !hasVotes[ALL.indexOf(kind)]);
    await ACTS[act](this.#phone).catch((error) => {
      if (!hasVotes.includes(true)) throw error;
    });
  }

  async #held(): Promise<string[]> {
    const held = await Promise.all(METHODS.map((method) => clientOf(this.#phone).registration(method)));
    return ALL.filter((_, position) => held[position] !== undefined);
  }
}

const act = fc.constantFrom<Act>('cancel', 'passcode', 'secret');
const incident = fc.oneof(act, fc.constantFrom<Incident>('lost request', 'lost reply', 'second call'));
const step = fc.record({
  days: fc.constantFrom(0, 3, 4, 7 - MINUTE_MS / 2 / DAY_MS, 7),
  announces: fc.boolean(),
  before: fc.oneof({ arbitrary: fc.constant(undefined), weight: 4 }, { arbitrary: act, weight: 1 }),
  during: fc.option(fc.tuple(incident, fc.nat(5)), { nil: undefined }),
});

const SCENARIOS: Readonly<Record<string, readonly Step[]>> = {
  'an interrupted announcement is repeated after the waiting time': [
    { days: 0, during: ['lost reply', 0] },
    { days: 7 },
  ],
  'an interrupted announcement is repeated days later': [
    { days: 0, during: ['lost reply', 1] },
    { days: 3 },
    { days: 4 },
  ],
  'the owner cancels while the slots go': [{ days: 0 }, { days: 7, during: ['cancel', 1] }],
  'the owner sets a passcode just after the old one went': [
    { days: 0 },
    { days: 7, during: ['passcode', 3] },
  ],
  'a new passcode overtakes the votes for its deletion': [{ days: 0 }, { days: 7, during: ['passcode', 2] }],
  'the announcement is repeated after a change': [
    { days: 0 },
    { days: 3, before: 'passcode' },
    { days: 4, announces: true },
  ],
};

test.each(Object.entries(SCENARIOS))('a deletion by handle keeps its invariant: %s', (_, steps) =>
  new Scenario(0).run(steps),
);

test('finishDeletion deletes the secrets only with the result done, and never changes a final result, under any fault', () =>
  fc.assert(
    fc.property(
      fc.constantFrom(0, -MINUTE_MS, MINUTE_MS),
      fc.array(step, { minLength: 2, maxLength: 4 }),
      (clockErrorMs, steps) => new Scenario(clockErrorMs).run(steps),
    ),
    { numRuns: runs(6, 100) },
  ));
