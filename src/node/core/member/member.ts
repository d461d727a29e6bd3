/**
 * This node as a member. It turns each request of a coordinator or another member into a machine on the slots
 * that the request is about.
 */

import { fail, HoldfastError, type Id } from '#protocol/base';
import { type Fleet, shareIndex } from '#protocol/fleet';
import {
  accountSlots,
  type Cancelled,
  type ChangePage,
  type EventsReply,
  FROM_QUORUM,
  isBehindToken,
  isRefusal,
  type Member,
  type Proof,
  type ProvenRegistration,
  type Refusal,
  type Reply,
  refuse,
  reportEvents,
  type SignedRequest,
  type SlotRecord,
  type StatementRequest,
  type Summary,
} from '#protocol/member';
import { type SlotAddress, slotId } from '#protocol/registration';
import { decodeMessage, type Message, tryVerify } from '#protocol/statements';
import { type Counters, copiesIn, isExhausted, registrationOf } from '#protocol/votes';
import type { CounterLists } from '../counters/counter-lists.ts';
import { refuseWhileClosed } from '../fleet-snapshots/closed.ts';
import { LateRecords } from '../fleet-snapshots/late-records.ts';
import { proofOf } from '../store/row.ts';
import { summaryCovers, summaryOf } from '../store/summary.ts';
import type { MemberDependencies } from './dependencies.ts';
import type { Driver } from './driver.ts';
import { MACHINES, type Machines } from './machines.ts';
import type { Holding, InventoryPage, MemberPort } from './ports.ts';
import { completedProof, newParts, slotsOf } from './proof-diff.ts';
import { verifyAhead } from './verify-ahead.ts';

/**
 * Requests that begin an operation, and that an overloaded member may refuse. A member that refuses one has
 * counted nothing.
 */
const BEGINNING: ReadonlySet<StatementRequest['op']> = new Set([
  'status',
  'poll',
  'register-vote',
  'attempt-vote',
  'nonce',
  'assert',
]);
/**
 * A member refuses new work once calls wait this long for its token. Coordinators admit as much as the fastest
 * quorum can serve (server/overload/admission.ts), so a slower token would otherwise fall ever further behind.
 */
const TOKEN_WAIT_MAX_MS = 2_500;
/** Counters that an inventory reads in one message, so that people's requests reach the token in between. */
const READS_AT_ONCE = 32;
/**
 * The page size of this member's feed while it heals. The feed then only repeats what the peers have sent. They
 * pause after each page with nothing new, so short pages postpone most of that reading until the member votes.
 */
const HEALING_PAGE = 10;

export class MemberService implements MemberPort {
  readonly counters: MemberPort['counters'];
  /** How many requests this member has received (`CorePort.requests`). */
  requests = 0;
  readonly #dependencies: MemberDependencies;
  readonly #driver: Driver;
  readonly #machines: Machines;
  readonly #late: LateRecords;
  readonly #pull: (slot: Id) => Promise<number>;
  readonly #onHello: (hello: Message<'node/hello'>) => void;

  /**
   * @param pull learns what the other members know of a slot, and returns how many answered
   * @param onHello called with the hello of a member that started
   */
  constructor(
    dependencies: MemberDependencies,
    driver: Driver,
    pull: (slot: Id) => Promise<number>,
    onHello: (hello: Message<'node/hello'>) => void,
    lists: CounterLists,
  ) {
    this.counters = (hello, page) => lists.page(hello, page);
    this.#dependencies = dependencies;
    this.#driver = driver;
    this.#machines = dependencies.machines ?? MACHINES;
    this.#late = new LateRecords(dependencies, driver);
    this.#pull = pull;
    this.#onHello = onHello;
  }

  async ask(request: StatementRequest): Promise<Reply> {
    this.requests += 1;
    const tokenWaitMs = Math.round(this.#dependencies.token.waitMs ?? 0);
    if (BEGINNING.has(request.op) && tokenWaitMs > TOKEN_WAIT_MAX_MS)
      return refuse('overloaded', 'too many calls wait for the token', { secondsLeft: 2, tokenWaitMs });
    const { restore } = this.#driver;
    if (!restore.isLoaded) await restore.load();
    const closed = this.#mayBeClosed && (await this.#refuseWhileClosed(request));
    if (closed) return closed;
    if (request.op === 'status') this.#prefetchEvents(request);
    const isLate = request.op === 'activate' && this.#late.isLate(request.activeRegistration, 'client');
    const refusal = isLate ? await this.#late.check(request, 'client') : undefined;
    return refusal ?? this.#answer(request);
  }

  /**
   * Prefetches all slots of the account if this status request begins a client's routine check. The client
   * asks for their events next, so one message to the store serves both requests. Errors are ignored here,
   * because each request gets them when it loads its slots.
   */
  #prefetchEvents({ caller, request }: SignedRequest): void {
    if (tryVerify(() => decodeMessage('client/request', request.bytes))?.generation !== FROM_QUORUM) return;
    void Promise.allSettled(
      accountSlots(caller.place).map((each) => this.#dependencies.store.load(slotId(each))),
    );
  }

  get #mayBeClosed(): boolean {
    const { chain, token } = this.#dependencies;
    if (this.#driver.absence.isReturning) return true;
    return chain !== undefined && (token.counters.quarantined || !this.#driver.deferred.isEmpty);
  }

  async #refuseWhileClosed(request: StatementRequest): Promise<Refusal | undefined> {
    if (request.op === 'hello') return undefined;
    const [slot] = request.op === 'activate' ? [] : this.#slotsOf(request);
    return await refuseWhileClosed(this.#dependencies, this.#driver, slot);
  }

  async #answer(request: StatementRequest): Promise<Reply> {
    const reply = await this.#reply(
      request,
      request.op === 'lock' ? await this.#beforeLock(slotId(request.place)) : 0,
    );
    if (request.op === 'hello' && !isRefusal(reply))
      this.#onHello(decodeMessage('node/hello', request.hello.bytes));
    // Store the attempt's certificate, which a member that was not asked for its answer has not seen yet. If
    // that fails, the acknowledgement still holds, and catch-up tries again.
    if (request.op === 'confirm' && !isRefusal(reply))
      await this.learn({ attempt: { votes: request.confirmed.votes } }).catch((error: unknown) => {
        if (!(error instanceof HoldfastError) || error.code === 'alarm') throw error;
      });
    const lacksRecord =
      request.op === 'register-vote' && isRefusal(reply) && reply.refused === 'unknown-generation';
    // Ask the members themselves and not the coordinator, which could claim that nobody has the record.
    return lacksRecord
      ? this.#reply(request, Math.min(...(await Promise.all(this.#slotsOf(request).map(this.#pull)))))
      : reply;
  }

  #reply(request: StatementRequest, peersSynced: number): Promise<Reply> {
    const { sequence } = this.#dependencies.token.counters;
    const self = { sequence, membership: this.#driver.membership, peersSynced, merged: this.#driver.merged };
    const tenant = 'caller' in request ? request.caller.place.tenant : undefined;
    // A poll changes nothing, so it does not wait for a busy slot.
    const slots = request.op === 'poll' ? [] : this.#slotsOf(request);
    return this.#driver.run(slots, (member) => this.#machines.reply(member, request, self), tenant);
  }

  async cancel(address: SlotAddress, cancelled: Cancelled): Promise<true | Refusal> {
    const closed =
      this.#mayBeClosed && (await refuseWhileClosed(this.#dependencies, this.#driver, slotId(address)));
    if (closed) return closed;
    const slots = [slotId(address), slotId(cancelled.by)];
    const outcome = await this.#driver.run(slots, (member) =>
      this.#machines.cancel(member, address, cancelled),
    );
    return outcome === false ? refuse('not-found', 'there is nothing to cancel') : outcome;
  }

  async events(request: SignedRequest): Promise<EventsReply> {
    const slot = slotId(request.caller.place);
    const closed = this.#mayBeClosed && (await refuseWhileClosed(this.#dependencies, this.#driver, slot));
    if (closed) fail(closed.refused, closed.message, closed.evidence);
    // Lock the slots only if the account has an announcement. Few accounts have one, and each backup reads
    // the events.
    const { place } = request.caller;
    const slots = accountSlots(place).map(slotId);
    const records = await Promise.all(slots.map((each) => this.#dependencies.store.load(each)));
    const needsLocks = records.some((record) => record?.history?.some(({ kind }) => kind === 'announced'));
    const report = (member: Member) => reportEvents(member, request, needsLocks);
    return this.#driver.run(needsLocks ? slots : [], report, place.tenant);
  }

  async teach(proof: Proof): Promise<void> {
    await this.learn(proof);
  }

  /**
   * @returns whether this member learned something. A valid proof may be older than what it knows already.
   */
  async learn(proof: Proof): Promise<boolean> {
    // Most proofs are stored here already. Taking the slot from the activation saves parsing their registration.
    const [slot] = slotsOf(
      proof,
      ({ activation }) => decodeMessage('unlock/activate', activation.bytes).slot,
    );
    if (slot === undefined) return false;
    const stored = async () => completedProof(await this.#driver.load(slot));
    const { restore, limits, absence } = this.#driver;
    if (!restore.isLoaded) await restore.load();
    while (this.#mayBeClosed && !limits.isLoaded) await limits.load();
    if (absence.isReturning) await this.#late.noteChange(proof);
    const unknown = newParts(await stored(), proof);
    if (unknown === undefined) return false;
    const { activeRegistration } = unknown;
    const isLate = activeRegistration !== undefined && this.#late.isLate(activeRegistration, 'peer');
    if (isLate && (await this.#late.check({ ...unknown, activeRegistration }, 'peer'))) return false;
    if (this.#driver.isHealing) await verifyAhead(this.#dependencies, unknown);
    await this.#driver.run(slotsOf(unknown, this.#slotOf), (member) => this.#machines.learn(member, unknown));
    return newParts(await stored(), unknown) === undefined;
  }

  async proofOf(slot: Id): Promise<Proof | undefined> {
    if (this.#driver.absence.isReturning) return undefined;
    const record = await this.#driver.load(slot);
    return record && proofOf(record);
  }

  async changes(after: number, limit: number, brief = false): Promise<ChangePage> {
    // A member that missed a restore must not spread its records. It sends an empty page and no refusal, which
    // would block a peer that heals. This member needs that peer's list of counters to resynchronise.
    if (this.#driver.absence.isReturning) return { changes: [], next: after, head: after };
    const size = brief && this.#driver.isHealing ? Math.min(limit, HEALING_PAGE) : limit;
    const page = await this.#dependencies.store.changesAfter(after, size, brief);
    if (!brief) return page;
    return {
      ...page,
      changes: page.changes.map((change) => ({
        ...change,
        proof: {},
        summary: change.summary ?? summaryOf(change.proof),
      })),
    };
  }

  /**
   * Returns the slots whose summaries show something that this member may lack. It verifies no signature: an
   * invalid stored proof differs from an honest peer's, so its slot is returned, and `learn` finds the fault.
   */
  async lacking(summaries: ReadonlyMap<Id, Summary>): Promise<readonly Id[]> {
    const { store } = this.#dependencies;
    const lacks = async ([slot, summary]: [Id, Summary]) => {
      const saved = store.savedSummary?.(slot);
      if (saved && summaryCovers(saved, summary)) return [];
      return summaryCovers(summaryOf(completedProof(await store.load(slot))), summary) ? [] : [slot];
    };
    return (await Promise.all([...summaries].map(lacks))).flat();
  }

  async inventory(after: Id | undefined, limit: number): Promise<InventoryPage> {
    const { records, ...rest } = await this.#dependencies.store.recordsAfter(after, limit);
    const { fleet, self, token } = this.#dependencies;
    const read = async ({ slot, record }: (typeof records)[number]) =>
      holdingOf(slot, record, await token.counters.read(slot), fleet, self) ?? [];
    const holdings: Holding[] = [];
    for (let at = 0; at < records.length; at += READS_AT_ONCE)
      holdings.push(...(await Promise.all(records.slice(at, at + READS_AT_ONCE).map(read))).flat());
    return { holdings, ...rest };
  }

  readonly #slotOf = (activeRegistration: ProvenRegistration): Id =>
    registrationOf(activeRegistration, this.#dependencies.fleet).slot;

  #slotsOf(request: StatementRequest): readonly Id[] {
    switch (request.op) {
      case 'activate':
        return [this.#slotOf(request.activeRegistration)];
      case 'confirm':
        return [decodeMessage('unlock/confirm', request.confirmed.confirm.bytes).slot];
      case 'lock':
      case 'poll':
        return [slotId(request.place)];
      case 'hello':
      case 'nonce':
        return [];
      case 'owners':
      case 'register-vote':
        return accountSlots(request.caller.place).map(slotId);
      default:
        return [slotId(request.caller.place)];
    }
  }

  /**
   * Fetches the peers' proofs of a slot before this member votes to lock it, and returns how many answered.
   * They may know a success that it missed, and it accepts no confirmations after its vote. This matters only
   * if the guesses are used up here.
   */
  async #beforeLock(slot: Id): Promise<number> {
    const counters = await this.#dependencies.token.counters.read(slot);
    const record = await this.#driver.load(slot);
    if (record?.activeRegistration === undefined) return 0;
    const { guesses } = registrationOf(record.activeRegistration, this.#dependencies.fleet).core.policy;
    return isExhausted(counters, guesses) ? this.#pull(slot) : 0;
  }
}

/** @returns undefined if the slot has no active registration here, or cannot be read */
function holdingOf(
  slot: Id,
  record: SlotRecord,
  counters: Counters,
  fleet: Fleet,
  self: Id,
): Holding | undefined {
  try {
    if (
      isBehindToken(
        counters,
        record,
        record.activeRegistration && registrationOf(record.activeRegistration, fleet),
      )
    )
      return { slot, generation: counters.active, share: 'missing', copies: [] };
    return record.activeRegistration && readHolding(slot, record, record.activeRegistration, fleet, self);
  } catch (error) {
    if (error instanceof HoldfastError) return undefined;
    throw error;
  }
}

function readHolding(
  slot: Id,
  record: SlotRecord,
  activeRegistration: ProvenRegistration,
  fleet: Fleet,
  self: Id,
): Holding {
  const { generation, digest, core, shares } = registrationOf(activeRegistration, fleet);
  if (core.tombstone) return { slot, generation, share: core.credential.length > 0 ? 'moved' : 'deleted' };
  if (record.erased) return { slot, generation, share: 'erased' };
  const own = shares[shareIndex(fleet, self) - 1];
  const ack = record.activationAck && decodeMessage('node/activation-ack', record.activationAck.bytes);
  const held = own !== undefined && !('hash' in own) && ack?.digest === digest && ack.opened;
  const stored = copiesIn(record.copies).filter(
    ({ node, recipient, to }) => !fleet.successors.isWithdrawn(node, recipient, to),
  );
  const copies = fleet.nodes.map(({ id }, i) => {
    const recipients = stored.filter(({ node }) => node === id).map(({ recipient }) => recipient);
    return shares[i] === undefined || 'hash' in shares[i] ? 0 : Math.max(0, ...recipients);
  });
  return { slot, generation, share: held ? 'held' : 'missing', ...(stored.length > 0 && { copies }) };
}
