/**
 * Runs a coordinator's conversation (quorum/coordinator) over the network. An error from a member counts as
 * its refusal, and a member that cannot be reached as unreachable. All calls end soon after the conversation.
 */

import { assert, type Clock, HoldfastError, type Id } from '#protocol/base';
import {
  type Arrival,
  type CoordinatorEffect,
  type CoordinatorMachine,
  type MemberRequest,
  type Reply,
  refuse,
  type StatementRequest,
} from '#protocol/member';
import type { MemberPort } from '../../core/member/ports.ts';
import { type Timer, withTimeout } from '../../core/timers.ts';

export interface MemberAccess {
  readonly clock: Clock;
  readonly timer: Timer;
  /** Any member, including this one. */
  at(node: Id, signal: AbortSignal): MemberPort;
  /** As `CorePort.sequences`. */
  sequences(): Promise<ReadonlyMap<Id, bigint>>;
  /** Brings a member up to date with the slot, as far as this node can. */
  sync(node: Id, slot: Id, signal: AbortSignal): Promise<void>;
  /** Learns what the other members know of the slot. @returns how many answered */
  learn(slot: Id, signal: AbortSignal): Promise<number>;
  heard(node: Id): void;
  /** Called if a member gave neither an answer nor a refusal. @param error the reason */
  unreachable(node: Id, error: unknown): void;
}

/**
 * How long a call may continue after the conversation, in milliseconds. Aborting the call would close the
 * connection, and the next call would need a new TLS handshake with both tokens.
 */
const LATE_MS = 1_000;

/** @param stop ends the conversation early; members that have not answered count as unreachable */
export async function runConversation<T>(
  members: MemberAccess,
  machine: CoordinatorMachine<T>,
  stop: AbortSignal,
): Promise<T> {
  const conversation = new Conversation(members, stop);
  try {
    let step = machine.next();
    while (!step.done) step = machine.next(await conversation.perform(step.value));
    return step.value;
  } finally {
    conversation.end();
  }
}

/**
 * The reason for all aborts. It is shared, because a new Error for each conversation costs as much as a
 * message.
 */
const ENDED = new Error('the conversation is over');

class Conversation {
  readonly #members: MemberAccess;
  readonly #stop: AbortSignal;
  readonly #ended = new AbortController();
  #arrivals: Arrival[] = [];
  /** For each member the number of the latest request. */
  readonly #latest = new Map<Id, number>();
  /** Read once, because each read is a call to the core. */
  #sequences: ReadonlyMap<Id, bigint> | undefined;
  #open = 0;
  #over = false;
  #wake: (() => void) | undefined;

  constructor(members: MemberAccess, stop: AbortSignal) {
    this.#members = members;
    this.#stop = stop;
    if (stop.aborted) this.#abort();
    // Use a listener, because AbortSignal.any would keep a reference to every conversation in the long-lived
    // signal.
    stop.addEventListener('abort', this.#abort);
  }

  end(): void {
    this.#over = true;
    if (this.#open === 0) this.#abort();
    else this.#members.timer(LATE_MS, this.#abort);
  }

  readonly #abort = (): void => {
    this.#stop.removeEventListener('abort', this.#abort);
    this.#ended.abort(ENDED);
    this.#wake?.();
  };

  async perform(effect: CoordinatorEffect): Promise<unknown> {
    switch (effect.kind) {
      case 'ask':
        void this.#send(effect.to, effect.ask);
        return;
      case 'pushProof':
        void this.#send(effect.to, effect.ask, effect.slot);
        return;
      case 'next':
        return this.#next(effect.untilMs);
      case 'pullProofs': {
        const { clock, timer } = this.#members;
        return this.#members.learn(
          effect.slot,
          withTimeout(timer, this.#ended.signal, effect.untilMs - clock()),
        );
      }
      case 'clock':
        return this.#members.clock();
      case 'lastSequence':
        this.#sequences ??= await this.#members.sequences();
        return this.#sequences.get(effect.node) ?? 0n;
    }
  }

  async #send(to: Id, request: MemberRequest, behindIn?: Id): Promise<void> {
    assert(request.op !== 'cancel', 'an objection is not put to the members by a conversation');
    const turn = (this.#latest.get(to) ?? 0) + 1;
    this.#latest.set(to, turn);
    this.#arrivals = this.#arrivals.filter(({ from }) => from !== to);
    this.#open += 1;
    const reply = await this.#reply(to, request, behindIn);
    this.#open -= 1;
    // Drop the reply if a later request went to this member. A late vote must not count as the answer to that
    // request.
    if (this.#over || this.#latest.get(to) !== turn) return;
    this.#arrivals.push({ from: to, reply });
    this.#wake?.();
  }

  async #reply(to: Id, request: StatementRequest, behindIn: Id | undefined): Promise<Reply | undefined> {
    try {
      if (behindIn !== undefined) await this.#members.sync(to, behindIn, this.#ended.signal);
      const reply = await this.#members.at(to, this.#ended.signal).ask(request);
      this.#members.heard(to);
      return reply;
    } catch (error) {
      if (error instanceof HoldfastError) return refuse(error.code, error.message, error.evidence);
      if (!this.#ended.signal.aborted) this.#members.unreachable(to, error);
      return undefined;
    }
  }

  async #next(untilMs: number): Promise<{ arrival: Arrival | undefined; now: number }> {
    const { clock } = this.#members;
    if (this.#arrivals.length === 0) await this.#sleep(untilMs - clock());
    return { arrival: this.#arrivals.shift(), now: clock() };
  }

  /** Waits until something arrives, the time is up, or the conversation ends. */
  #sleep(ms: number): Promise<void> {
    if (ms <= 0 || this.#ended.signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const cancelTimer = this.#members.timer(ms, () => this.#wake?.());
      this.#wake = () => {
        this.#wake = undefined;
        cancelTimer();
        resolve();
      };
    });
  }
}
