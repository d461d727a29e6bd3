/**
 * This node as the coordinator of a client. It decides nothing. It asks all members, including this one, and
 * returns what they said. The client verifies and counts.
 */

import { fail, HoldfastError, type Id, LruCache } from '#protocol/base';
import {
  type AttemptOutcome,
  coordinateAttempt,
  coordinateConfirm,
  coordinatePoll,
  coordinateQuorum,
  coordinateStatus,
  eventsMatcher,
  isPoll,
  type QuorumRequest,
} from '#protocol/coordinator';
import {
  type Caller,
  type Cancelled,
  type Confirmed,
  isRefusal,
  type ProvenRegistration,
  type Refusal,
  type Replies,
  refuse,
  type SignedRequest,
  type StatementRequest,
  type Timeouts,
} from '#protocol/member';
import { parseRegistration, type SlotAddress, slotId } from '#protocol/registration';
import { decodeMessage, hash, type Signed } from '#protocol/statements';
import { verifyNodeStatement } from '#protocol/votes';
import type {
  CancelOutcome,
  CoordinatorPort,
  EventsOutcome,
  MemberPort,
  StatusOutcome,
} from '../../core/member/ports.ts';
import { withTimeout } from '../../core/timers.ts';
import { type MemberAccess, runConversation } from './conversation.ts';
import type { ServerDependencies } from './members.ts';

export interface CoordinatorLimits {
  /** Limit for one whole conversation. */
  readonly limitMs: number;
  /** How long to wait for the other members once enough have answered. */
  readonly answerLingerMs: number;
  /** The same for messages that every member should get: a registration, an activation, a confirmation. */
  readonly recordLingerMs: number;
}

export class Coordinator implements CoordinatorPort {
  readonly #dependencies: ServerDependencies;

  readonly #members: MemberAccess;
  readonly #limits: CoordinatorLimits;
  readonly #stop: AbortSignal;
  readonly #memberIds: readonly Id[];
  readonly #firstTries = new FirstTries();

  constructor(
    dependencies: ServerDependencies,

    members: MemberAccess,
    limits: CoordinatorLimits,
    stop: AbortSignal,
  ) {
    this.#dependencies = dependencies;

    this.#members = members;
    this.#limits = limits;
    this.#stop = stop;
    this.#memberIds = dependencies.fleet.nodes.map((node) => node.id);
  }

  async status(request: SignedRequest): Promise<StatusOutcome> {
    if (isPoll(request)) return this.#poll(request);
    const slot = slotId(request.caller.place);
    const { fleet, verify, self } = this.#dependencies;
    this.#firstTries.expect(request.caller);
    let record = await this.#dependencies.core.member.proofOf(slot);
    const machine = coordinateStatus(
      fleet,
      verify,
      request,
      record,
      this.#timeouts(this.#limits.answerLingerMs),
      self,
    );
    const replies = await runConversation(this.#members, machine, this.#stop);
    const own = this.#generation(record?.activeRegistration);
    // The members may know a later generation that this one missed. The client needs its registration to
    // continue.
    if (replies.said.some(({ signed }) => this.#saysLater(signed, own))) {
      await this.#members.sync(self, slot, this.#signal());
      record = await this.#dependencies.core.member.proofOf(slot);
    }
    const { activeRegistration, lock, copies } = record ?? {};
    // Only successors can have been restored. Errors are ignored: the others' statuses are still useful if
    // the token of this core is unavailable.
    const hasSuccessor = replies.said.some(({ signed }) => signed.chain !== undefined);
    const restored = hasSuccessor && (await this.#dependencies.core.restored().catch(() => undefined));
    const hasNotice = restored && request.caller.place.method.kind === 'passcode';
    const imported = hasNotice && (await this.#dependencies.core.imported().catch(() => undefined));
    return {
      ...replies,
      ...(activeRegistration && { activeRegistration }),
      ...(lock && { lock }),
      ...(copies && { copies }),
      ...(restored && { restored }),
      ...(imported && { imported }),
    };
  }

  /** Waits for slow members as long as `events` does, because a poll stands in for their events. */
  #poll(request: SignedRequest): Promise<Replies> {
    const { fleet, verify } = this.#dependencies;
    const machine = coordinatePoll(fleet, verify, request, this.#timeouts(this.#limits.recordLingerMs));
    return runConversation(this.#members, machine, this.#stop);
  }

  register(request: Omit<StatementRequest & { op: 'register-vote' }, 'op'>): Promise<Replies> {
    return this.#gather(
      { ...request, op: 'register-vote' },
      slotId(request.caller.place),
      this.#limits.recordLingerMs,
    );
  }

  async activate(
    activeRegistration: ProvenRegistration,
    address: SlotAddress,
    copies?: readonly Signed[],
  ): Promise<Replies> {
    mustBeOf(address, parseRegistration(activeRegistration.registration, this.#dependencies.fleet).slot);
    return this.#gather(
      { op: 'activate', activeRegistration, ...(copies && { copies }) },
      undefined,
      this.#limits.recordLingerMs,
    );
  }

  async attempt(request: Omit<StatementRequest & { op: 'attempt-vote' }, 'op'>): Promise<AttemptOutcome> {
    const { fleet, verify, machines = { coordinateAttempt } } = this.#dependencies;
    const { attempt } = decodeMessage('client/request', request.request.bytes);
    const machine = machines.coordinateAttempt(
      fleet,
      verify,
      { ...request, op: 'attempt-vote' },
      this.#timeouts(this.#limits.answerLingerMs),
      this.#firstTries.take(request.caller, attempt, request.element),
    );
    return runConversation(this.#members, machine, this.#stop);
  }

  async confirm(confirmed: Confirmed, address: SlotAddress): Promise<Replies> {
    const { slot } = decodeMessage('unlock/confirm', confirmed.confirm.bytes);
    mustBeOf(address, slot);
    const { fleet, verify } = this.#dependencies;
    const machine = coordinateConfirm(fleet, verify, confirmed, this.#timeouts(this.#limits.recordLingerMs));
    return runConversation(this.#members, machine, this.#stop);
  }

  async cancel(address: SlotAddress, cancelled: Cancelled): Promise<CancelOutcome> {
    // Members do not sign that they have stored a cancellation. A client that wants to be sure reads the
    // events (client/cancel.ts).
    const { done, refused } = await this.#everyone(
      (member) => member.cancel(address, cancelled),
      () => true,
    );
    return { storedBy: done.map(({ node }) => node), refused };
  }

  async events(request: SignedRequest): Promise<EventsOutcome> {
    const { fleet, verify } = this.#dependencies;
    const isAnswer = eventsMatcher(request, fleet, verify);
    const { done, refused } = await this.#everyone((member) => member.events(request), isAnswer);
    return { reports: done.map(({ node, outcome }) => ({ node, ...outcome })), refused };
  }

  wait(request: SignedRequest): Promise<Replies> {
    return this.#gather({ ...request, op: 'wait' }, undefined, this.#limits.answerLingerMs);
  }

  owners(request: SignedRequest): Promise<Replies> {
    return this.#gather({ ...request, op: 'owners' }, undefined, this.#limits.answerLingerMs);
  }

  nonce(request: SignedRequest): Promise<Replies> {
    return this.#gather({ ...request, op: 'nonce' }, undefined, this.#limits.answerLingerMs);
  }

  assert(request: Omit<StatementRequest & { op: 'assert' }, 'op'>): Promise<Replies> {
    return this.#gather(
      { ...request, op: 'assert' },
      slotId(request.caller.place),
      this.#limits.answerLingerMs,
    );
  }

  #gather(request: QuorumRequest, slot: Id | undefined, lingerMs: number): Promise<Replies> {
    const { fleet, verify } = this.#dependencies;
    return runConversation(
      this.#members,
      coordinateQuorum(fleet, verify, request, this.#timeouts(lingerMs), slot),
      this.#stop,
    );
  }

  #timeouts(lingerMs: number): Timeouts {
    return { startMs: this.#dependencies.clock(), lingerMs, limitMs: this.#limits.limitMs };
  }

  #signal(): AbortSignal {
    return withTimeout(this.#members.timer, this.#stop, this.#limits.limitMs);
  }

  /**
   * Asks all members directly, for operations whose answer is not a single signed statement. Leaves out
   * members that cannot be reached, and those that answer much later than a quorum, so that one that hangs
   * does not delay the person. Their calls continue, because aborting them would close the connections.
   */
  async #everyone<T extends object | true>(
    request: (member: MemberPort) => Promise<T | Refusal>,
    counts: (outcome: T, from: Id) => boolean,
  ): Promise<{ done: { node: Id; outcome: T }[]; refused: { node: Id; refusal: Refusal }[] }> {
    const signal = this.#signal();
    const done: { node: Id; outcome: T }[] = [];
    const refused: { node: Id; refusal: Refusal }[] = [];
    const enough = Promise.withResolvers<void>();
    let counted = 0;
    const askMember = async (node: Id): Promise<void> => {
      try {
        const outcome = await request(this.#members.at(node, signal));
        this.#members.heard(node);
        if (outcome !== true && isRefusal(outcome)) {
          refused.push({ node, refusal: outcome });
          return;
        }
        done.push({ node, outcome: outcome as T });
        if (counts(outcome as T, node)) counted += 1;
        if (counted === this.#dependencies.fleet.quorum)
          this.#members.timer(this.#limits.recordLingerMs, enough.resolve);
      } catch (error) {
        if (error instanceof HoldfastError)
          refused.push({ node, refusal: refuse(error.code, error.message, error.evidence) });
        else this.#members.unreachable(node, error);
      }
    };
    await Promise.race([Promise.all(this.#memberIds.map(askMember)), enough.promise]);
    return { done: [...done], refused: [...refused] };
  }

  /**
   * Whether a member signed a later generation than ours. False for an invalid statement, because one faulty
   * member must not keep the client from hearing the others.
   */
  #saysLater(signed: Signed, own: number): boolean {
    const { fleet, verify } = this.#dependencies;
    try {
      const { generation } = decodeMessage('node/status', signed.bytes);
      return (
        generation > own &&
        verifyNodeStatement('node/status', signed, fleet, verify).generation === generation
      );
    } catch (error) {
      if (error instanceof HoldfastError) return false;
      throw error;
    }
  }

  #generation(activeRegistration: ProvenRegistration | undefined): number {
    return activeRegistration === undefined
      ? 0
      : decodeMessage('unlock/activate', activeRegistration.activation.bytes).generation;
  }
}

/**
 * Refuses statements about another account than the one that the access token names. They are self-authenticating,
 * but every node must verify them. (Attack: somebody with one login sends other people's statements through
 * all nodes again and again.)
 * @throws `pass-refused`
 */
function mustBeOf(address: SlotAddress, slot: Id): void {
  if (slotId(address) !== slot)
    fail('pass-refused', 'the access token is for another account or recovery method');
}

// Tells a client's first try of an attempt from a repeat. A client asks its coordinator for the status, and
// then sends the attempt. If that brings too few right answers, it sends the same attempt to other nodes,
// without a status. If in doubt, an attempt counts as a repeat, which costs only work.

const REMEMBERED_MAX = 4096;

export class FirstTries {
  /** By client key: devices that got a status here, and have sent no attempt since. */
  readonly #expected = new LruCache<string, true>(REMEMBERED_MAX);
  /**
   * Attempts that were coordinated here. (Attack: a lying node replays the client's status request to the
   * others, so that they never ask more than t members.)
   */
  readonly #seen = new LruCache<string, true>(REMEMBERED_MAX);

  expect({ clientKeyId }: Caller): void {
    this.#expected.keep(clientKeyId, true);
  }

  /** Notes an attempt. @returns whether it is a first try */
  take({ clientKeyId }: Caller, attempt: number, element: Uint8Array): boolean {
    const name = `${attempt} ${hash(element)}`;
    const isFirst = this.#expected.find(clientKeyId) === true && this.#seen.find(name) === undefined;
    this.#expected.drop(clientKeyId);
    this.#seen.keep(name, true);
    return isFirst;
  }
}
