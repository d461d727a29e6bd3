/**
 * Runs a member's protocol machines (quorum/member) with a real token, store and clock. The machines decide on
 * votes and answers. This file prepares the state that they see. It uses a stored registration only if its proof
 * verifies. Loading a slot can also commit to the token: it restores lost counters, and raises the guess count
 * after a readmission (`#refreshed`).
 */

import { isInReserve } from '#hsm/token';
import { fastIsProven } from '#platform/openssl';
import type { Id } from '#protocol/base';
import {
  appendEvent,
  countedEvents,
  DeviceRateLimit,
  type Effect,
  type EffectKind,
  type EventKind,
  historyWithCancellations,
  type Machine,
  type Member,
  type Membership,
  type Moment,
  type ResultOf,
  raiseForReadmission,
  restoreCounters,
  type SlotRecord,
  type SlotState,
  startWaiting,
  withGuessDelay,
  withoutUnlistedAnnouncements,
  withProgress,
} from '#protocol/member';
import { type Counters, withVote } from '#protocol/votes';
import { noticeOf } from '../accounts/notices.ts';
import { type MethodReport, reportMethod } from '../accounts/support.ts';
import { MissingRecords } from '../counters/missing-records.ts';
import { TokenLimits } from '../counters/token-limits.ts';
import { Absence } from '../fleet-snapshots/absence.ts';
import { DeferredRecords } from '../fleet-snapshots/deferred-records.ts';
import { RestoreState } from '../fleet-snapshots/restore-state.ts';
import { verifyAssertion } from '../login/passkey-assertion.ts';
import { PasskeyNonces } from '../login/passkey-nonces.ts';
import type { Notice } from '../store/outbox.ts';
import { momentsOf } from '../time.ts';
import type { MemberDependencies } from './dependencies.ts';
import { type DueAction, nextDueAction } from './due-slots.ts';
import { guessMark } from './guess-mark.ts';
import { LastCounted } from './last-counted.ts';
import { evaluateShare, openShare } from './own-shares.ts';
import { SlotLocks } from './slot-locks.ts';
import { storedRegistrations } from './stored-registration.ts';

const RESCHEDULED_MAX = 10_000;
/** A member that skips numbers waits for the sum of their delays. Four of the longest cover all default delays. */
const DELAYS_REMEMBERED = 4;

/** The counters that one machine has seen, by slot. */
type CountersRead = Map<Id, Counters>;

export class Driver {
  readonly locks = new SlotLocks();
  readonly limits: TokenLimits;
  readonly restore: RestoreState;
  readonly deferred: DeferredRecords;
  readonly absence: Absence;
  readonly missing: MissingRecords;
  /** While the store lacks records, the member does not vote. */
  isHealing = false;
  #membership: Membership = 'none';
  /** Whether enough peers have sent their rollback evidence since this start. tasks/rejoin.ts sets it. */
  merged = false;
  /** The time at which this process found that the token had lost a start. tasks/rejoin.ts sets it. */
  startLostMs: number | undefined;
  /** Whether a successor of this token has started. tasks/rejoin.ts sets it. */
  isReplaced = false;
  /** Whether a resynchronisation is merging the peers' counter lists. tasks/resync.ts sets it. */
  isMergingLists = false;
  /** Slots whose share an earlier token of this member had, and this one lacks. tasks/copies.ts sets it. */
  readonly lostShares = new Map<Id, 'lost-here' | 'lost-by-fleet'>();
  /** The latest readmission that the peers know this token has recorded (tasks/hello.ts). */
  announcedReadmission = 0;
  /** How often each kind of event happened here since this process started, over all accounts. */
  readonly happened = new Map<EventKind, number>();
  readonly #dependencies: MemberDependencies;
  readonly #registration: ReturnType<typeof storedRegistrations>;
  readonly #onDue: (dueMs: number) => void;
  readonly #counted: LastCounted;
  readonly #rateLimit: DeviceRateLimit;
  readonly #nonces: PasskeyNonces;
  readonly #now: () => Moment;
  readonly #began: Moment;
  /** Slots that the store lists as due for a lock, as far as this process knows. */
  readonly #rescheduled = new Set<Id>();

  /** @param onDue called with the due time when a saved slot needs a background task */
  constructor(dependencies: MemberDependencies, onDue: (dueMs: number) => void) {
    this.#dependencies = dependencies;
    this.limits = new TokenLimits(dependencies.fleet, dependencies.token.counters);
    this.#onDue = onDue;
    this.#now = dependencies.moment ?? momentsOf(dependencies.clock);
    this.#began = this.#now();
    this.restore = new RestoreState(dependencies, this.#now);
    this.deferred = new DeferredRecords(dependencies);
    this.absence = new Absence(dependencies, this);
    this.missing = new MissingRecords(dependencies, () => this.isHealing);
    this.#registration = storedRegistrations(dependencies);
    this.#counted = new LastCounted(
      DELAYS_REMEMBERED * Math.max(dependencies.lockDelayMs, ...dependencies.rulesOf().guessDelaysMs),
      dependencies.monotonicMs,
    );
    this.#rateLimit = new DeviceRateLimit(dependencies.monotonicMs ?? (() => performance.now()));
    this.#nonces = new PasskeyNonces(dependencies.monotonicMs);
  }

  /** Whether this member votes. tasks/rejoin.ts sets it. */
  get membership(): Membership {
    return this.isHealing || (this.#membership === 'full' && this.absence.isReturning)
      ? 'none'
      : this.#membership;
  }

  set membership(membership: Membership) {
    this.#membership = membership;
  }

  /** Whether this spare has finished neither a resynchronisation nor a restore. Load `limits` and `restore` first. */
  get isNewSuccessor(): boolean {
    const { self, chain, token } = this.#dependencies;
    if (chain === undefined || !token.counters.quarantined) return false;
    // Only the last step of its own resynchronisation gives a token a fence against itself.
    return !this.limits.current?.fences.has(self) && !this.restore.isComplete;
  }

  /**
   * Runs one machine while it holds the locks of the slots.
   * @param slots all slots that the machine loads in order to change them
   * @param tenant the tenant whose limits and delays apply
   */
  run<T>(slots: readonly Id[], start: (member: Member) => Machine<T>, tenant?: string): Promise<T> {
    const { fleet, elsewhere = () => [], self, chain, verify, rulesOf, lockDelayMs } = this.#dependencies;
    return this.locks.hold(slots, async () => {
      // The limits concern only slots, so a hello need not wait for them.
      while (slots.length > 0 && !this.limits.isLoaded) await this.limits.load();
      if (slots.length > 0 && !this.restore.isLoaded) await this.restore.load();
      const rules = { lockDelayMs, limits: this.limits.current, ...rulesOf(tenant) };
      const machine = start({
        fleet,
        elsewhere: elsewhere(),
        self,
        chain,
        verify,
        isProven: fastIsProven,
        now: this.#now(),
        began: this.#began,
        restore: this.restore.forMember,
        readmission: {
          recorded: this.#dependencies.token.counters.readmitted,
          announced: this.announcedReadmission,
        },
        ...rules,
      });
      if (slots.length > 1) await this.#prefetch(slots);
      const seen: CountersRead = new Map();
      let step = machine.next();
      while (!step.done) {
        let result: unknown;
        try {
          result = await this.#perform(step.value, seen);
        } catch (error) {
          step = machine.throw(error);
          continue;
        }
        step = machine.next(result);
      }
      return step.value;
    });
  }

  /**
   * Fills the caches with one message to the store and one to the token. Errors are ignored here, because the
   * machine gets them when it loads the slot.
   */
  async #prefetch(slots: readonly Id[]): Promise<void> {
    const { store, token } = this.#dependencies;
    await Promise.allSettled(slots.flatMap((slot) => [store.load(slot), token.counters.read(slot)]));
  }

  /** Loads the record of a slot without the parts whose proof does not verify. */
  async load(slot: Id): Promise<SlotRecord | undefined> {
    const record = await this.#dependencies.store.load(slot);
    if (
      record?.activeRegistration === undefined ||
      this.#registration(slot, record.activeRegistration) !== undefined
    )
      return record;
    const { activeRegistration: _, ...rest } = record;
    return rest;
  }

  /** Returns what a tenant's support staff may see of a slot. */
  async show(slot: Id): Promise<MethodReport | undefined> {
    const [counters, record] = await Promise.all([
      this.#dependencies.token.counters.read(slot),
      this.load(slot),
    ]);
    if (record === undefined) this.missing.meet(slot, counters);
    return (
      record &&
      reportMethod(
        record,
        record.activeRegistration && this.#registration(slot, record.activeRegistration),
        counters,
        this.#now(),
      )
    );
  }

  async #perform(effect: Effect, seen: CountersRead): Promise<ResultOf<EffectKind>> {
    const { token, store } = this.#dependencies;
    switch (effect.kind) {
      case 'load':
        return this.#view(effect.slot, seen);
      case 'commit': {
        if (seen.get(effect.slot)?.active === 0 && effect.counters.active > 0)
          this.#dependencies.slotIndex?.add([effect.slot]);
        const sequence = await token.counters.commit(effect.slot, effect.counters).catch((error: unknown) => {
          this.#counted.doubt(effect.slot, seen.get(effect.slot));
          throw error;
        });
        this.#counted.note(effect.slot, seen.get(effect.slot), effect.counters);
        seen.set(effect.slot, effect.counters);
        return sequence;
      }
      case 'mark':
        return guessMark(effect.slot, effect.element, token.tag);
      case 'save':
        await this.#save(effect, seen);
        return undefined;
      case 'accounts':
        return store.accounts(effect.tenant);
      case 'rateLimit':
        return this.#rateLimit.take(effect.slot, effect.device);
      case 'nonce':
        return this.#nonces.make(effect.account, effect.device);
      case 'spend':
        return this.#nonces.spend(effect.account, effect.device, effect.nonce, effect.element);
      case 'verify':
        return verifyAssertion(effect.credential, effect.assertion, effect.challenge);
      case 'open':
        return openShare(this.#dependencies, effect);
      case 'evaluate': {
        const { registration, element } = effect;
        const copies = this.#dependencies.chain && (await store.load(registration.slot))?.copies;
        return evaluateShare(this.#dependencies, { registration, copies }, element);
      }
      case 'sign':
        return token.sign(effect.bytes);
      case 'history': {
        const record = await store.load(effect.slot);
        if (record === undefined) return [];
        const history = historyWithCancellations(record);
        if (record.place.method.kind !== 'passcode') return history;
        const counters = await token.counters.read(effect.slot);
        return countedEvents({ ...record, history }, counters, token.counters.readmitted > 0);
      }
      case 'peek': {
        const [counters, records] = await Promise.all([
          token.counters.read(effect.slot),
          store.digest(effect.slots),
        ]);
        return { counters, records };
      }
      case 'lastSequence':
        return store.seen(effect.node);
      case 'saveEvidence':
        await store.saw(effect.evidence);
        return undefined;
      case 'memory':
        return store.memory();
    }
  }

  async #view(slot: Id, seen: CountersRead): Promise<SlotState> {
    const { counters: tokenCounters } = this.#dependencies.token;
    const [found, stored] = await Promise.all([tokenCounters.read(slot), this.load(slot)]);
    const { counters, record } =
      stored === undefined ? { counters: found, record: stored } : await this.#refreshed(slot, found, stored);
    seen.set(slot, counters);
    if (stored === undefined) this.missing.meet(slot, counters);
    if (record !== undefined) await this.#rescheduleLock(slot, record, counters);
    this.#counted.resolve(slot, counters);
    return {
      counters,
      record,
      sequence: tokenCounters.sequence,
      membership: this.membership,
      sinceCountedMs: this.#counted.sinceMs(slot),
      hasRoom: tokenCounters.hasRoom,
      isInReserve: isInReserve(tokenCounters),
    };
  }

  /**
   * Saves the slot as due for a lock if its guesses are used up, once per slot and process. A rolled-back
   * disk may not list it as due, and then nobody would collect the votes for the lock.
   */
  async #rescheduleLock(slot: Id, record: SlotRecord, counters: Counters): Promise<void> {
    if (this.#rescheduled.has(slot) || this.#dueAction(slot, record, counters)?.what !== 'lock') return;
    if (this.#rescheduled.size >= RESCHEDULED_MAX) this.#rescheduled.clear();
    this.#rescheduled.add(slot);
    await this.#store(slot, record, counters);
  }

  /**
   * Updates a slot before it is read. Restores counters that the token lost, raises the guess count after a
   * readmission, advances the waiting times and the delay between guesses, and drops announcements that the history no longer shows.
   */
  async #refreshed(
    slot: Id,
    inToken: Counters,
    stored: SlotRecord,
  ): Promise<{ counters: Counters; record: SlotRecord }> {
    const { token } = this.#dependencies;
    const found = withVote(inToken, stored);
    const noted = withProgress(withoutUnlistedAnnouncements(stored), this.#now());
    const current = noted.activeRegistration && this.#registration(slot, noted.activeRegistration);
    const recalled = current ? restoreCounters(this.#dependencies, found, noted, current) : found;
    // A resynchronisation takes the raised counts from the others.
    const resyncs = this.#dependencies.resync || this.absence.isReturning;
    const readmitted = resyncs && token.counters.quarantined ? 0 : token.counters.readmitted;
    const applied = this.limits.appliedReadmission >= readmitted ? inToken : undefined;
    const raised = current && raiseForReadmission(readmitted, recalled, noted, current, applied);
    const counters = raised?.counters ?? recalled;
    if (recalled !== found) this.#counted.note(slot, found, recalled);
    // Write to the token first, so that the raised count holds whatever happens to the disk.
    if (counters !== found) await token.counters.commit(slot, counters);
    const record = this.#withGuessDelay(slot, raised?.record ?? noted, counters);
    if (record !== stored) await this.#store(slot, record, counters);
    return { counters, record };
  }

  async #save({ slot, record, event }: Effect & { kind: 'save' }, seen: CountersRead): Promise<void> {
    if (event !== undefined) this.happened.set(event.kind, (this.happened.get(event.kind) ?? 0) + 1);
    const before = (await this.#dependencies.store.load(slot))?.history ?? [];
    const history = event ? appendEvent(before, event, this.#dependencies.clock(), record) : before;
    const core = record.activeRegistration && this.#registration(slot, record.activeRegistration)?.core;
    const isDeleted = core?.tombstone;
    const forgetting = event !== undefined && isDeleted && { grace: startWaiting(this.#now()) };
    const { tenant } = record.place;
    const needsNotice = event !== undefined && this.#dependencies.getsNotices?.(tenant) === true;
    const notice = needsNotice
      ? { tenant, text: noticeOf(slot, record, event, this.#dependencies.clock(), core) }
      : undefined;
    const counters = seen.get(slot);
    const saved = { ...record, ...forgetting, ...(history.length > 0 && { history }) };
    await this.#store(slot, this.#withGuessDelay(slot, saved, counters), counters, notice);
  }

  /** @param counters must be in the token already, or the delay would begin before its guess */
  #withGuessDelay(slot: Id, record: SlotRecord, counters: Counters | undefined): SlotRecord {
    const registration = record.activeRegistration && this.#registration(slot, record.activeRegistration);
    if (registration === undefined || counters === undefined) return record;
    const { guessDelaysMs } = this.#dependencies.rulesOf(record.place.tenant);
    return withGuessDelay({ guessDelaysMs, counters, record, registration }, this.#now());
  }

  async #store(slot: Id, record: SlotRecord, counters: Counters | undefined, notice?: Notice): Promise<void> {
    const dueMs = this.#dueAction(slot, record, counters)?.atMs;
    await this.#dependencies.store.save(slot, record, dueMs, notice);
    if (dueMs !== undefined) this.#onDue(dueMs);
  }

  /**
   * Stores the progress of a slot's waiting times, as every read of the slot does.
   * @returns whether the slot exists here
   */
  async note(slot: Id): Promise<boolean> {
    const { record } = await this.locks.hold([slot], () => this.#view(slot, new Map()));
    return record !== undefined;
  }

  /** Deletes the history of a deleted slot once it was shown long enough. @returns whether it did */
  forget(slot: Id): Promise<boolean> {
    return this.locks.hold([slot], async () => {
      const { record, counters } = await this.#view(slot, new Map());
      if (record === undefined || this.#dueAction(slot, record, counters)?.what !== 'forget') return false;
      const { history: _, grace: __, ...rest } = record;
      await this.#store(slot, rest, counters);
      return true;
    });
  }

  /** Returns what the slot needs from the background tasks now. */
  async dueAction(slot: Id): Promise<DueAction | undefined> {
    const [counters, record] = await Promise.all([
      this.#dependencies.token.counters.read(slot),
      this.load(slot),
    ]);
    return record && this.#dueAction(slot, record, counters);
  }

  #dueAction(slot: Id, record: SlotRecord, counters: Counters | undefined): DueAction | undefined {
    const { lockDelayMs, rulesOf } = this.#dependencies;
    const { coolingOff, guessDelaysMs } = rulesOf(record.place?.tenant);
    const current = record.activeRegistration && this.#registration(slot, record.activeRegistration);
    return nextDueAction(record, current, counters, {
      now: this.#now(),
      lockDelayMs,
      guessDelaysMs,
      waitMaxMs: coolingOff.maxSeconds * 1000,
      expiryMs: coolingOff.expirySeconds * 1000,
    });
  }
}
