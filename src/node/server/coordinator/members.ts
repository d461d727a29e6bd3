/**
 * Access to all members of the fleet, including this one: who answered when, and what they know of a slot.
 */

import { type Clock, HoldfastError, type Id } from '#protocol/base';
import type { coordinateAttempt, coordinateLock } from '#protocol/coordinator';
import type { Fleet } from '#protocol/fleet';
import type { Proof } from '#protocol/member';
import type { Verify } from '#protocol/statements';
import { type LogEvent, messageOf } from '../../core/log.ts';
import type { MemberPort, PeersPort } from '../../core/member/ports.ts';
import type { CorePort } from '../../core/ports.ts';
import { systemTimer, type Timer } from '../../core/timers.ts';
import type { MemberAccess } from './conversation.ts';

export interface ServerDependencies {
  readonly fleet: Fleet;
  readonly self: Id;
  readonly core: CorePort;
  readonly clock: Clock;
  readonly verify: Verify;
  readonly logEvent: LogEvent;
  /** How many calls the token serves at once. By default one. */
  readonly tokenSessions?: number;
  /** A monotonic clock, in milliseconds. By default that of this process. */
  readonly monotonicMs?: () => number;
  /** By default the system's timers. */
  readonly timer?: Timer;
  /** The simulation replaces these, to prove that it detects a broken one. */
  readonly machines?: { coordinateAttempt: typeof coordinateAttempt; coordinateLock: typeof coordinateLock };
}

/** How long to wait for the other members once one has reported what it knows of a slot, in milliseconds. */
const OTHERS_LINGER_MS = 200;

export class FleetMembers implements MemberAccess {
  readonly clock: Clock;
  readonly timer: Timer;
  readonly others: readonly Id[];
  readonly #dependencies: ServerDependencies;
  readonly #peers: PeersPort;

  readonly #heardMs = new Map<Id, number>();
  /** Members that are out of reach, and why. The log gets each only once. */
  readonly #unreachable = new Map<Id, string>();

  constructor(dependencies: ServerDependencies, peers: PeersPort) {
    this.clock = dependencies.clock;
    this.timer = dependencies.timer ?? systemTimer;
    this.others = dependencies.fleet.nodes
      .map((node) => node.id)
      .filter((node) => node !== dependencies.self);
    this.#dependencies = dependencies;
    this.#peers = peers;
  }

  at(node: Id, signal: AbortSignal): MemberPort {
    return node === this.#dependencies.self ? this.#dependencies.core.member : this.#peers.at(node, signal);
  }

  sequences(): Promise<ReadonlyMap<Id, bigint>> {
    return this.#dependencies.core.sequences();
  }

  heard(node: Id): void {
    this.#heardMs.set(node, this.clock());
    this.#unreachable.delete(node);
  }

  heardMs(node: Id): number | undefined {
    return this.#heardMs.get(node);
  }

  /** Returns why a member is unreachable; undefined if it answered the last call. */
  silence(node: Id): string | undefined {
    return this.#unreachable.get(node);
  }

  unreachable(node: Id, error: unknown): void {
    const isNew = !this.#unreachable.has(node);
    const why = messageOf(error);
    this.#unreachable.set(node, why);
    if (isNew) this.#dependencies.logEvent('peer-unreachable', { peer: node, why });
  }

  async sync(node: Id, slot: Id, signal: AbortSignal): Promise<void> {
    if (node === this.#dependencies.self) {
      const calls = this.others.map((other) => this.#learnFrom(other, slot, signal));
      const waitForOthers = () => new Promise<void>((resolve) => void this.timer(OTHERS_LINGER_MS, resolve));
      // A client is waiting. So once one member has answered, wait only briefly for the others, in case one
      // hangs.
      const first = Promise.any(
        calls.map(async (call) => (await call) || Promise.reject(new Error('unreachable'))),
      );
      await Promise.race([Promise.all(calls), first.then(waitForOthers).catch(() => undefined)]);
      return;
    }
    const proof = await this.#dependencies.core.member.proofOf(slot);
    if (proof !== undefined) await this.at(node, signal).teach(proof);
  }

  /**
   * @param dropped called if this member's token has no room for a proof. That peer is not counted, so the core asks again.
   * @returns how many peers answered
   */
  async learn(slot: Id, signal: AbortSignal, dropped?: () => void): Promise<number> {
    const answered = await Promise.all(
      this.others.map((node) => this.#learnFrom(node, slot, signal, dropped)),
    );
    return answered.filter(Boolean).length;
  }

  /** Sends this member's proof of a slot to all others. One that misses it learns it by catch-up. */
  async push(slot: Id, signal: AbortSignal): Promise<void> {
    const send = (node: Id) =>
      this.sync(node, slot, signal).catch((error) => this.#failed(node, slot, error));
    await Promise.all(this.others.map(send));
  }

  async #learnFrom(node: Id, slot: Id, signal: AbortSignal, dropped?: () => void): Promise<boolean> {
    let proof: Proof | undefined;
    try {
      proof = await this.at(node, signal).proofOf(slot);
      this.heard(node);
      if (proof !== undefined) await this.#dependencies.core.member.teach(proof);
      return true;
    } catch (error) {
      // Count `token-full` only if a proof arrived. Otherwise the error came from the peer. (Attack: it
      // answers `token-full`, so that healing never ends.)
      if (proof !== undefined && error instanceof HoldfastError && error.code === 'token-full') dropped?.();
      // If the proof does not verify, the member counts as unreachable too.
      this.#failed(node, slot, error);
      return false;
    }
  }

  #failed(peer: Id, slot: Id, error: unknown): void {
    if (error instanceof HoldfastError)
      this.#dependencies.logEvent('proof-refused', { peer, slot, code: error.code, why: error.message });
    else this.unreachable(peer, error);
  }
}
