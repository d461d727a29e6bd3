/**
 * Serves a client's request with in-memory nodes, using the real coordinator (protocol/quorum/coordinator). A node
 * that is up answers immediately, and one that is down never answers.
 */

import type { PublicOperation, RequestOf } from '#protocol/api';
import { HoldfastError, type Id, propertiesOf } from '#protocol/base';
import {
  coordinateAttempt,
  coordinateConfirm,
  coordinateLock,
  coordinatePoll,
  coordinateQuorum,
  coordinateStatus,
  isPoll,
  type QuorumRequest,
} from '#protocol/coordinator';
import {
  type Arrival,
  type Caller,
  type CoordinatorMachine,
  cancel,
  erase,
  isRefusal,
  learn,
  learnLock,
  type Machine,
  type Member,
  type Refusal,
  type Replies,
  refuse,
  reportEvents,
  type StatementRequest,
} from '#protocol/member';
import { parseRegistration, slotId } from '#protocol/registration';
import type { MemoryNode } from './node.ts';

export type PublicRequest = {
  [Op in PublicOperation]: { readonly op: Op } & RequestOf<Op>;
}[PublicOperation];

const TIMEOUTS = { startMs: 0, lingerMs: 1, limitMs: 1 };

function refusing<T>(work: () => T): T | Refusal {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code === 'alarm') throw error;
    return refuse(error.code, error.message, error.evidence);
  }
}

export class Coordinator {
  readonly #self: MemoryNode;
  readonly #up: readonly MemoryNode[];

  constructor(self: MemoryNode, nodes: readonly MemoryNode[]) {
    this.#self = self;
    this.#up = nodes.filter(({ isUp }) => isUp);
  }

  serve(body: PublicRequest, caller: Caller): Replies {
    const { fleet, verify, now } = this.#self.member;
    switch (body.op) {
      case 'status': {
        const request = { ...body, caller };
        if (isPoll(request))
          return this.#converse(coordinatePoll(fleet, verify, request, { ...TIMEOUTS, startMs: now.wallMs }));
        const record = this.#self.records.get(slotId(caller.place));
        const { activeRegistration, lock } = record ?? {};
        const replies = this.#converse(
          coordinateStatus(fleet, verify, request, record, TIMEOUTS, this.#self.id),
        );
        return { ...replies, ...(activeRegistration && { activeRegistration }), ...(lock && { lock }) };
      }
      case 'register': {
        const registration = parseRegistration(body.registration, fleet);
        return this.#gather({ ...body, op: 'register-vote', caller, registration });
      }
      case 'attempt': {
        const request = { shown: [], ...body, op: 'attempt-vote', caller } as const;
        return this.#converse(coordinateAttempt(fleet, verify, request, TIMEOUTS));
      }
      case 'confirm':
        return this.#converse(coordinateConfirm(fleet, verify, body.confirmed, TIMEOUTS));
      case 'cancel': {
        const { refused } = this.#everyone((member) => cancel(member, caller.place, body.cancelled));
        return { said: [], refused };
      }
      case 'events': {
        const { done, refused } = this.#everyone((member) => reportEvents(member, { ...body, caller }));
        const feeds = { events: done.map(({ node, got }) => ({ node, events: got.events })) };
        return { said: done.map(({ node, got }) => ({ node, signed: got.signed })), refused, ...feeds };
      }
      default:
        return this.#gather({ ...body, caller } as QuorumRequest);
    }
  }

  /** Copies all records from the other nodes that are up. Real nodes take seconds for that. */
  catchUp(): void {
    const self = this.#self;
    for (const other of this.#up.filter((node) => node !== self))
      for (const record of other.records.values()) refusing(() => self.run(learn(self.member, record)));
  }

  /** Locks the passcodes whose guesses are used up, and erases their shares after the grace time. */
  doWhatIsDue(): void {
    const self = this.#self;
    const { fleet, verify } = self.member;
    for (const [slot, { place, lock }] of [...self.records]) {
      const { tried = 0, cleared = 0 } = self.counters.get(slot) ?? {};
      if (lock !== undefined) self.run(erase(self.member, place));
      else if (place.method.kind === 'passcode' && tried > cleared) {
        const votes = this.#converse(coordinateLock(fleet, verify, place, TIMEOUTS));
        if (votes !== undefined) self.run(learnLock(self.member, votes));
      }
    }
  }

  #gather(request: QuorumRequest): Replies {
    const { fleet, verify } = this.#self.member;
    return this.#converse(coordinateQuorum(fleet, verify, request, TIMEOUTS));
  }

  /** Runs an operation on every node, for operations whose answer is not a single statement. */
  #everyone<T>(start: (member: Member) => Machine<T | Refusal>) {
    const done: { node: Id; got: T }[] = [];
    const refused: Replies['refused'][number][] = [];
    for (const one of this.#up) {
      const got = refusing(() => one.run(start(one.member)));
      if (isRefusal(propertiesOf(got))) refused.push({ node: one.id, refusal: got as Refusal });
      else done.push({ node: one.id, got: got as T });
    }
    return { done, refused };
  }

  #converse<T>(machine: CoordinatorMachine<T>): T {
    let arrivals: Arrival[] = [];
    const ask = (to: Id, request: StatementRequest) => {
      const node = this.#up.find(({ id }) => id === to);
      const reply = node && refusing(() => node.handle(request, this.#up.length - 1));
      // A late vote must not count as the answer to the next request.
      arrivals = [...arrivals.filter(({ from }) => from !== to), { from: to, reply }];
    };
    let step = machine.next();
    while (!step.done) {
      const effect = step.value;
      if (effect.kind === 'ask' || effect.kind === 'pushProof')
        ask(effect.to, effect.ask as StatementRequest);
      const results = {
        ask: undefined,
        pushProof: undefined,
        next: { arrival: effect.kind === 'next' ? arrivals.shift() : undefined, now: 0 },
        pullProofs: this.#up.length - 1,
        clock: 0,
        lastSequence: 0n,
      };
      step = machine.next(results[effect.kind]);
    }
    return step.value;
  }
}
